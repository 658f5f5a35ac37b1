package cachedlog

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

// selectAnew selects files in a new process, and returns how many bytes of the checkpoint that downloads.
func (w *world) selectAnew(store logstore.Store, cacheDir string) (downloaded int) {
	table := must(deltaskip.Open(w.ctx, store, deltaskip.Options{CacheDir: cacheDir, NoMaintenance: true}))
	defer table.Close()
	w.store.with(func() { w.store.parquetBytes = 0 }) // the table's id is unknown until it is open
	_, _, err := table.BeginWhere(w.ctx, deltaskip.Read{SQL: "id = 7"})
	succeed(err)
	w.store.with(func() { downloaded = w.store.parquetBytes })
	return downloaded
}

func TestCacheDirCoversTheLog(t *testing.T) {
	for _, f := range []form{classic, inParts, v2} {
		inWorld(t, f, sameTags, func(w *world) {
			cold := w.selectAnew(w.distant(), w.dir)
			if warm := w.selectAnew(w.distant(), w.dir); cold == 0 || warm > 0 {
				w.Errorf("%s: %d bytes are downloaded at first, and %d after a restart", f, cold, warm)
			}
		})
	}
}

func TestCacheDirLeavesTheLogToTheStoresOwnCache(t *testing.T) {
	inWorld(t, classic, sameTags, func(w *world) {
		store := w.cached()
		defer store.Close()
		second := filepath.Join(w.TempDir(), "second")
		w.selectAnew(store, second)
		if warm := w.selectAnew(store, second); warm > 0 {
			w.Errorf("%d bytes are downloaded after a restart", warm)
		}
		if kept := must(os.ReadDir(second)); len(kept) > 0 {
			w.Errorf("the second folder has %v", kept)
		}
	})
}
