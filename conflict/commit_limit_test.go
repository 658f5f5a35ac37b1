package conflict

import (
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/internal/engine/budget"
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
