package cachedlog

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/predicate"
)

// inWorld runs f on a table with some form of checkpoints, and a folder that has room.
func inWorld(t *testing.T, f form, tags tagging, play func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, f, tags)
		defer w.restart()
		play(w)
	})
}

// A large commit is kept under the ETag of a response, and its reader knows only that of the listing.
func TestDamageLeavesTheCacheWhateverTheListedETag(t *testing.T) {
	inWorld(t, classic, otherTags, func(w *world) {
		w.store.drop(".parquet", "_last_checkpoint")
		w.store.next = &fault{suffix: "0.json", place: 0.5}
		if _, err := w.askSnapshot(conflict.Read{SQL: "id = 7"}); err == nil {
			w.Fatal("the damage wasn't noticed")
		}
		if _, err := w.askSnapshot(conflict.Read{SQL: "id = 7"}); err != nil {
			w.Error(err)
		}
	})
}

func TestAWrittenCheckpointLeavesTheCacheWhateverTheListedETag(t *testing.T) {
	inWorld(t, classic, otherTags, func(w *world) {
		w.commit()
		succeed(w.briefly(func(log *deltalog.Log) error {
			_, err := maintenance.Checkpoint(w.ctx, log, maintenance.CheckpointOptions{})
			return err
		}))
		downloads := func() int {
			w.store.parquetBytes = 0
			must(w.askSnapshot(conflict.Read{SQL: "id = 7"}))
			return w.store.parquetBytes
		}
		if n := downloads(); n > 0 {
			w.Errorf("%d bytes of the written checkpoint are downloaded", n)
		}
		store := w.cached()
		defer store.Close()
		for e, err := range store.List(w.ctx, deltalog.Dir, "") {
			succeed(err)
			caching.Forget(store, e)
		}
		if downloads() == 0 {
			w.Error("the checkpoint is still in the cache")
		}
	})
}

// A deletion relies on what the store has, however warm the cache is.
func TestACleanupReadsTheCheckpointFromTheStore(t *testing.T) {
	inWorld(t, classic, sameTags, func(w *world) {
		for range 2 {
			w.store.parquetBytes = 0
			succeed(w.briefly(func(log *deltalog.Log) error {
				o := maintenance.LogOptions{DryRun: true, Now: time.Now().AddDate(100, 0, 0)}
				_, err := maintenance.CleanLog(w.ctx, log, o)
				return err
			}))
			if w.store.parquetBytes == 0 {
				w.Error("the checkpoint wasn't downloaded")
			}
		}
	})
}

// A snapshot may keep the files of its checkpoint open for hours, and have nothing older to fall back on.
func TestAnOpenCheckpointSurvivesSeveralDamagedResponses(t *testing.T) {
	inWorld(t, classic, sameTags, func(w *world) {
		w.store.drop("0.json")
		store := w.cached()
		defer store.Close()
		s := must(deltalog.Open(store, deltalog.Options{}).Snapshot(w.ctx, deltalog.SnapshotOptions{}))
		defer s.Close()
		ask := func(id int) error {
			read := conflict.Read{SQL: fmt.Sprint("id = ", id)}
			for _, err := range conflict.ListFiles(w.ctx, s, predicate.Env{}, read) {
				if err != nil {
					return err
				}
			}
			return nil
		}
		const places = 16
		for i := range places {
			w.deleteFolder()
			w.store.with(func() { w.store.next = &fault{suffix: ".parquet", place: float64(i) / places} })
			w.Log(ask(i * 300))
			if err := ask(i * 300); err != nil {
				w.Error(err)
			}
		}
		if w.store.damaged < 2 {
			w.Errorf("%d responses were damaged", w.store.damaged)
		}
	})
}
