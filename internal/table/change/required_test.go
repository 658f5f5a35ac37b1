package change_test

import (
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/private"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An automatic compaction may commit before the change for which a version is required.
func TestRequiredVersionOutlastsOwnCompaction(t *testing.T) {
	ctx := t.Context()
	store := &storetest.Mem{}
	table := identityTable(t, store, 1, 1, deltaskip.Definition{})
	for k := range int64(2) {
		if _, err := table.Append(ctx, keyed(t, k)); err != nil {
			t.Fatal(err)
		}
	}
	version := table.Head().Version
	if err := private.Of(table).RequireVersion(version); err != nil {
		t.Fatal(err)
	}
	if _, err := table.Compact(ctx, deltaskip.CompactOptions{}); err != nil || table.Head().Version != version+1 {
		t.Fatalf("compaction: version %d, %v", table.Head().Version, err)
	}
	other, err := deltaskip.Open(ctx, store, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := other.Append(ctx, keyed(t, 2)); err != nil {
		t.Fatal(err)
	}
	if _, err := table.Delete(ctx, "k = 0"); !errors.As(err, new(*live.VersionError)) {
		t.Errorf("a delete after the commit of another writer returned %v", err)
	}
}
