package faults

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A directory gives such files a new ETag at each poll.
func TestTimesInWholeSecondsContradictNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		store := must(logstore.OpenLocal(dir))
		t.Cleanup(func() { store.Close() })
		upsert(t, open(t, create(t, store)), 1)
		second := time.Now().Truncate(time.Second)
		for _, name := range must(filepath.Glob(filepath.Join(dir, deltalog.Dir, "0*"))) {
			check(os.Chtimes(name, second, second))
		}
		wantRemoval(t, store)
	})
}

func wantRemoval(t *testing.T, store logstore.Store) {
	t.Helper()
	g := openCommitter(t, store)
	if _, err := g.Commit(t.Context(), removalWhere(t, g.Index(), "ID = 1")); err != nil {
		t.Error(err)
	}
}
