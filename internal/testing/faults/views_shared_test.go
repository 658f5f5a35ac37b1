package faults

import (
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

// A checkpoint reads the recent commits again, long before the table would.
func TestTableLearnsOfAnOverwriteFromItsMaintenance(t *testing.T) {
	inStores(t, "table", func(t *testing.T, store logstore.Store) {
		o := deltaskip.Options{NoChecksums: true, OnError: func(err error) { t.Log(err) }}
		table := must(deltaskip.Open(t.Context(), store, o))
		defer table.Close()
		must(table.SetProperties(t.Context(), map[string]string{"delta.checkpointInterval": "4"}))
		overwrite(t, store, 2, 20)
		upsert(t, table, 3)
		overwrite(t, store, 2, 500)
		upsert(t, table, 4)
		time.Sleep(time.Second)
		wantIDs(t, table, 3, 4, 500)
	})
}

func TestCreateWatchesTheCommitsOfAnExistingTable(t *testing.T) {
	inStores(t, "table", func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		other := open(t, store)
		must(other.SetProperties(ctx, map[string]string{"lost": "true"}))
		upsert(t, other, 2)
		o := deltaskip.Options{NoMaintenance: true, OnError: func(err error) { t.Log(err) }}
		table := must(deltaskip.CreateFor[row](ctx, store, deltaskip.Definition{}, o))
		defer table.Close()
		overwrite(t, store, 1, 50)
		time.Sleep(noticed)
		check(table.Refresh(ctx))
		if table.Head().Metadata.Enabled("lost") {
			t.Error("the table has a property that no commit has")
		}
	})
}
