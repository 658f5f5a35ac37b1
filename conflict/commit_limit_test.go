package conflict

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

func TestSharedLimitEvictsTheListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tableOf(t, listing("", ""), table())
		c := newCommitter(t, store, CommitOptions{})
		c.join(budget.NewShared(-1, 0))
		for range 2 {
			files, err := c.checker.since(t.Context(), -1)
			synctest.Wait()
			if kept := len(c.checker.listed.commits); err != nil || len(files) != 1 || kept > 0 {
				t.Errorf("listed %d commits, and kept %d: %v", len(files), kept, err)
			}
		}
	})
}

func TestEvictionHidesNoRestoreFromACollector(t *testing.T) {
	store := newTable(t)
	c := newCommitter(t, store, CommitOptions{})
	for _, name := range []string{"a", "b"} {
		mustCommit(t, c, readTxn(t, store), add(name))
	}
	header := offerfile.Header{TableID: c.Head().Metadata.ID, ReadVersion: 1, ReadTxnID: "of a commit that is gone"}
	offered := &offerfile.Txn{Header: header}
	for _, want := range []string{"restored", "evicted"} {
		if _, err := c.contenderOf(offered, c.Head(), ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %q", err, want)
		}
		c.tail.evict(maxRemembered)
	}
}
