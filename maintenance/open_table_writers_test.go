package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
)

// slowWriters write their files, call meanwhile, and then commit.
var slowWriters = map[string]func(ctx context.Context, s shop, meanwhile func()) error{
	"own files": func(ctx context.Context, s shop, meanwhile func()) error {
		txn := s.ownFiles(4)
		meanwhile()
		return errorOf(s.Commit(ctx, txn))
	},
	"stream": func(ctx context.Context, s shop, meanwhile func()) error {
		o := deltaskip.AppendOptions{Files: deltaskip.FileOptions{FileBytes: 1}}
		return errorOf(s.AppendStream(ctx, o, streamOf(meanwhile, 4)))
	},
	"overwrite": func(ctx context.Context, s shop, meanwhile func()) error {
		o := deltaskip.OverwriteOptions{Files: deltaskip.FileOptions{FileBytes: 1}}
		return errorOf(s.Overwrite(ctx, o, streamOf(meanwhile, 4)))
	},
	// Its only new file is one of deletion vectors, which has no time in the log.
	"large transaction": func(ctx context.Context, s shop, meanwhile func()) error {
		return errorOf(s.Transact(ctx, func(tx *deltaskip.Tx) error {
			before := len(s.files())
			_, err := tx.Delete(ctx, "id > 1000")
			if len(s.files()) > before {
				meanwhile()
			}
			return err
		}))
	},
}

// Invariant 5.
func TestSlowWritersBesideAnotherEnginesVacuum(t *testing.T) {
	// A story calls sweep where the files are deleted. after runs once the writer has ended.
	type story struct {
		retention string
		meanwhile func(admin, service shop, sweep func())
		after     func(sweep func())
	}
	unlogged := func(wait time.Duration) func(shop, shop, func()) {
		return func(_, _ shop, sweep func()) {
			time.Sleep(wait)
			sweep()
		}
	}
	stories := map[string]story{
		"unlogged, by the retention":     {retention: "1 hour", meanwhile: unlogged(61 * time.Minute)},
		"unlogged, by a short retention": {retention: "10 minutes", meanwhile: unlogged(11 * time.Minute)},
		"unlogged, told to keep an hour": {retention: "7 days", meanwhile: unlogged(61 * time.Minute)},
		"in a pause of the same table": {retention: "7 days", meanwhile: func(_, service shop, sweep func()) {
			_ = service.Pause(context.Background(), func(context.Context) error {
				sweep()
				return nil
			})
		}},
		"among commits that are skipped": {retention: "7 days", meanwhile: func(admin, service shop, sweep func()) {
			time.Sleep(time.Second)
			sweep()
			admin.logVacuum("END", 0)
			for range 40 {
				admin.add(5)
			}
			if err := service.Refresh(context.Background()); err != nil {
				service.t.Error(err)
			}
		}},
		"still running": {retention: "7 days", after: func(sweep func()) { sweep() },
			meanwhile: func(admin, _ shop, _ func()) {
				time.Sleep(time.Second)
				admin.logVacuum("START", 0)
			},
		},
	}
	many := make([]int64, 20_000)
	for i := range many {
		many[i] = int64(10 + i)
	}
	for kind, write := range slowWriters {
		for name, story := range stories {
			t.Run(fmt.Sprintf("%s/%s", kind, name), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					admin := newShop(t, "delta.deletedFileRetentionDuration", story.retention,
						"delta.enableDeletionVectors", "true")
					if kind == "large transaction" {
						admin.add(many...)
					}
					service := admin.process(deltaskip.Options{}, nil)
					committed := admin.files()
					sweep := func() { admin.deleteAllBut(committed) }
					err := write(t.Context(), service, func() {
						synctest.Wait()
						story.meanwhile(admin, service, sweep)
					})
					if story.after != nil {
						story.after(sweep)
					}
					if !errors.Is(err, deltaskip.ErrFilesGone) && !errors.Is(err, deltaskip.ErrConflict) {
						t.Errorf("the writer returned %v", err)
					}
					admin.expect(deltaskip.Where("id < 5"), 1, 2, 3)
				})
			})
		}
	}
}

func TestRunningVacuumRefusesOnlyOldFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		admin := newShop(t)
		restore := deltaskip.RestoreOptions{Version: new(admin.Head().Version)}
		must(admin.Delete(t.Context(), "true"))
		time.Sleep(2 * time.Hour)
		young := admin.ownFiles(4)
		time.Sleep(time.Minute)
		admin.logVacuum("START", time.Hour)
		must(admin.Commit(t.Context(), young))
		if _, err := admin.Restore(t.Context(), restore); !errors.Is(err, deltaskip.ErrFilesGone) {
			t.Errorf("the restore during the VACUUM returned %v", err)
		}
		admin.logVacuum("END", time.Hour)
		must(admin.Restore(t.Context(), restore))
		admin.expect(deltaskip.Query{}, 1, 2, 3)
	})
}

// Invariant 6.
func TestFilesThatResembleThoseOfTheTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const id = "0f8fad5b-d9cb-469f-a165-70867728950e"
		own := []string{
			"_change_data/p=1/cdc-00000-" + id + ".c000.snappy.parquet",
			"deletion_vector_" + id + ".bin",
		}
		foreign := []string{ // this table has no random prefixes
			"_change_data/notes.txt", "backup/deletion_vector_" + id + ".bin", "v1/deletion_vector_" + id + ".bin",
		}
		s := newShop(t)
		for _, name := range slices.Concat(own, foreign) {
			if err := s.Store().Put(t.Context(), name, nil); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(day)
		unused := must(s.UnusedFiles(t.Context()))
		if len(unused.Files) != len(own) || len(unused.Foreign) > 0 || !slices.Equal(namesOf(unused.Kept), foreign) {
			t.Errorf("of %v, these are foreign: %q; %v are kept", unused.Files, unused.Foreign, unused.Kept)
		}
	})
}
