package table

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
)

// The tests in this file need testdata/engines.py, like those in engines_test.go.

var (
	sparkTrials   = flag.Int("trials", 1, "how often other engines run each statement beside busy writers")
	sparkInterval = flag.String("interval", "1s", "the least time between the versions of these writers")
)

func TestEnginesReadChangedTypes(t *testing.T) {
	f, ctx := newForeign(t, deltaskip.Definition{PartitionBy: []string{"part"}}), t.Context()
	f.add(stockRow(0, 5), stockRow(1, 6))
	f.ok(f.ChangeType(ctx, "s.a", arrow.PrimitiveTypes.Int32, deltaskip.TypeOptions{Rewrite: true, Using: "s.a + 1"}))
	f.ok(f.AddColumnWith(ctx, arrow.Field{Name: "n", Type: arrow.PrimitiveTypes.Int16, Nullable: true}, "7"))
	rows, err := f.ask("delta-rs", f.dir)
	f.ok(nil, err)
	f.expect(sorted(rows), f.rows()...)
	f.ok(f.ChangeType(ctx, "s.a", arrow.PrimitiveTypes.Int64, deltaskip.TypeOptions{}))
	f.ok(f.ChangeType(ctx, "n", arrow.PrimitiveTypes.Int32, deltaskip.TypeOptions{}))
	f.add(`{"id":2,"n":70000,"s":{"a":5000000000}}`)
	f.expect(sorted(f.spark("SELECT * FROM {t}")), f.rows()...)
}

func TestEnginesCommitBesideBusyWriters(t *testing.T) {
	f := newForeign(t, deltaskip.Definition{
		PartitionBy: []string{"part"}, Properties: properties{conflict.IntervalProperty: *sparkInterval},
	})
	f.add(`{"id":0,"part":"spark"}`)
	var over atomic.Bool
	var writers sync.WaitGroup
	defer writers.Wait()
	defer over.Store(true)
	for range 4 {
		table := must(deltaskip.Open(t.Context(), folderStore(t, f.dir), deltaskip.Options{}))
		row := f.batch(`{"id":1,"part":"ours"}`)
		writers.Go(func() {
			defer table.Close()
			for !over.Load() {
				if _, err := table.Append(t.Context(), row); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	timed := func(what string, run func()) {
		began, version := time.Now(), f.newest().Version
		run()
		t.Logf("%v, %d versions: %s", time.Since(began).Round(time.Second/10), f.newest().Version-version, what)
	}
	for trial := range *sparkTrials {
		for _, sql := range []string{
			"INSERT INTO {t} (id, part) VALUES (2, 'spark')",
			"OPTIMIZE {t} WHERE part = 'spark'",
			"DELETE FROM {t} WHERE part = 'spark' AND id = 2",
			fmt.Sprintf("ALTER TABLE {t} SET TBLPROPERTIES ('trial' = '%d')", trial),
		} {
			timed(sql, func() { f.spark("%s", sql) })
		}
		timed("delta-rs appends", func() { f.ok(f.ask("delta-rs-append", f.dir)) })
		timed("a DELETE of all our rows, in a pause", func() {
			f.ok(nil, f.Pause(t.Context(), func(context.Context) error {
				f.spark("DELETE FROM {t} WHERE id = 1")
				f.counts("id = 1", 0)
				return nil
			}))
		})
	}
}
