package table

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An overwritableMem is a store in which Spark may overwrite commits.
type overwritableMem struct{ *storetest.Mem }

func (overwritableMem) SparkOverwrites() bool { return true }

func TestStoredTrustInSparkAndMarkOfTheCommitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type row struct {
			ID   int64
			Note string
		}
		ctx := t.Context()
		store := overwritableMem{storedTable(t, "78bfc3b8/trusted")}
		checkRows := func(want ...string) {
			t.Helper()
			if got := contents(t, store); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		checkRows("1 a", "3 c")

		deletion := must(deltalog.Open(store, deltalog.Options{}).Commit(ctx, 4)).Info
		if deletion.EngineInfo() != "shop/1.0" || !strays.IsExact(deletion) {
			t.Errorf("the delete of %s isn't known as one of this library", deletion.EngineInfo())
		}
		time.Sleep(time.Until(time.UnixMilli(*deletion.Timestamp()).Add(time.Hour))) // Spark's commit is recent

		table := openQuiet(t, store, deltaskip.Options{})
		if last := must(table.LastBatch(ctx, "stream")); last == nil || last.Version != 7 {
			t.Errorf("last batch: %v", last)
		}
		must(deltaskip.UpsertRows(ctx, table, []row{{3, "again"}, {4, "back"}}, "id"))
		checkRows("1 a", "3 again", "4 back")

		must(table.UnsetProperties(ctx, "deltaskip.trustSpark"))
		other := openQuiet(t, store, deltaskip.Options{})
		if _, err := other.Delete(ctx, "id = 1"); !errors.Is(err, conflict.ErrSpark) {
			t.Errorf("without the property: %v", err)
		}
	})
}
