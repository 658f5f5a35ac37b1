package faults

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	spark      = "Apache-Spark/4.1.0 Delta-Lake/4.4.0"
	databricks = "Databricks-Runtime/17.3"
	kernel     = "Kernel-4.5.0/DeltaSink"
	standalone = "flink-engine/1.16.1 Delta-Standalone/3.3.3"
	trustSpark = "deltaskip.trustSpark"
)

// overwriting are the names of the engines that may overwrite commits.
var overwriting = []string{spark, databricks, kernel, standalone}

func (w *world) version() int64 {
	return must(deltalog.Open(w.files, deltalog.Options{}).Head(ctx)).Version
}

// commitBy returns an empty commit in the name of an engine.
func commitBy(engine string) []byte {
	const info = `{"commitInfo":{"timestamp":%d,"operation":"WRITE","isBlindAppend":true,"engineInfo":%q}}` + "\n"
	return fmt.Appendf(nil, info, time.Now().UnixMilli(), engine)
}

// commitAs writes such a commit as the next version.
func (w *world) commitAs(engine string) {
	if err := w.files.PutIfAbsent(ctx, deltalog.CommitName(w.version()+1), commitBy(engine)); err != nil {
		panic(err)
	}
}

// A write fails exactly if Spark has committed lately, may overwrite commits in the store, and isn't trusted. Reads
// always work, and so does the change that trusts Spark.
func TestAWriteBesideSpark(t *testing.T) {
	engines := rapid.SampledFrom(slices.Concat(overwriting, []string{"delta-rs:py-1.8.0", "Trino"}))
	rapid.Check(t, func(t *rapid.T) {
		w, route := drawWorld(t), drawRoute(t)
		w.overwritten = w.overwritten || rapid.Bool().Draw(t, "like S3, more often")
		engine := engines.Draw(t, "engine")
		opensFirst := rapid.Bool().Draw(t, "the writer is open before")
		later := rapid.SampledFrom([]int{0, 1, 5, 60}).Draw(t, "later versions")
		age := rapid.SampledFrom([]time.Duration{0, time.Hour, 7 * day, 9 * day}).Draw(t, "age")
		rapid.SyncTest(t, func(t *rapid.T) {
			w.create(1)
			var writer writer
			if opensFirst {
				writer = routes[route](w.connect())
				if err := writer.write(2, noWork); err != nil {
					t.Fatal(err)
				}
			}
			w.commitAs(engine)
			w.append(idsFrom(100, later)...)
			time.Sleep(age)
			if !opensFirst {
				writer = routes[route](w.connect())
			}
			defer writer.close()

			overwrites := slices.Contains(overwriting, engine)
			refused := w.overwritten && overwrites && age < 8*day
			version := w.version()
			err := writer.write(3, noWork)
			if !refused {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			namesRemedy := errors.Is(err, conflict.ErrSpark) && strings.Contains(err.Error(), trustSpark)
			if !namesRemedy || w.version() != version {
				t.Fatalf("got %v, and version %d after %d", err, w.version(), version)
			}
			if rapid.Bool().Draw(t, "Spark stays away") {
				time.Sleep(9 * day)
			} else {
				w.readAndTrust(t)
			}
			err = writer.write(3, noWork)
			if errors.Is(err, conflict.MetadataChanged) { // as after any change of properties
				err = writer.write(3, noWork)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	})
}

func (w *world) readAndTrust(t *rapid.T) {
	table := must(deltaskip.Open(ctx, w.connect(), quiet))
	defer table.Close()
	if n, err := table.Count(ctx, deltaskip.Where("id = 1")); n != 1 || err != nil {
		t.Fatalf("counted %d rows: %v", n, err)
	}
	if _, err := table.SetProperties(ctx, map[string]string{trustSpark: "true"}); err != nil {
		t.Fatal(err)
	}
}

// Only the table that the folder has now decides, whatever the writer has seen in the one before it.
func TestSparkAndARecreatedTable(t *testing.T) {
	for _, inNewTable := range []bool{false, true} {
		t.Run(fmt.Sprint("Spark in the new table=", inNewTable), func(t *testing.T) {
			eachRoute(t, func(t *testing.T, w *world, route string) {
				w.overwritten = true
				w.append(idsFrom(100, 6)...)
				if !inNewTable {
					w.commitAs(spark)
				}
				writer := routes[route](w.connect())
				defer writer.close()
				if err := writer.write(1, noWork); errors.Is(err, conflict.ErrSpark) == inNewTable {
					t.Fatalf("in the old table: %v", err)
				}
				time.Sleep(w.window())
				w.drop(0)
				w.create()
				if inNewTable {
					w.commitAs(spark)
				}
				w.append(200)
				time.Sleep(w.window())
				err := writer.write(2, noWork)
				if errors.Is(err, conflict.ErrCleanedUp) {
					err = writer.write(2, noWork)
				}
				if inNewTable && !errors.Is(err, conflict.ErrSpark) || !inNewTable && err != nil {
					t.Errorf("in the new table: %v", err)
				}
			})
		})
	}
}

func TestALargeCommitBySparkCounts(t *testing.T) {
	someRoutes(t, 3, func(t *testing.T, w *world, route string) {
		w.overwritten = true
		w.commitAs(spark)
		name := deltalog.CommitName(w.version())
		text := w.contents()[name]
		for i := range 3 {
			const add = `{"add":{"path":"%d","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true,` +
				`"stats":"{\"numRecords\":1,\"minValues\":{\"id\":99},\"maxValues\":{\"id\":99},` +
				`\"nullCount\":{\"id\":0}}","tags":{"padding":%q}}}` + "\n"
			text = fmt.Appendf(text, add, i, strings.Repeat("x", 1<<19))
		}
		if err := w.files.Put(ctx, name, text); err != nil {
			t.Fatal(err)
		}
		w.append(idsFrom(100, 20)...)
		writer := routes[route](w.connect())
		defer writer.close()
		if err := writer.write(1, noWork); !errors.Is(err, conflict.ErrSpark) {
			t.Errorf("got %v", err)
		}
	})
}

// The trust is about today's writers. An old version can neither give it nor take it.
func TestARestoreKeepsTheTrustInSpark(t *testing.T) {
	for then, now := range map[string]string{"true": "false", "false": "true"} {
		w := &world{files: &storetest.Mem{}, overwritten: true, properties: map[string]string{trustSpark: then}}
		w.create(1, 2)
		table := must(deltaskip.Open(ctx, w.connect(), quiet))
		defer table.Close()
		must(table.SetProperties(ctx, map[string]string{trustSpark: now}))
		w.commitAs(spark)
		_, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))})
		trust := table.Head().Metadata.Configuration[trustSpark]
		if trust != now || errors.Is(err, conflict.ErrSpark) != (now == "false") || now == "true" && err != nil {
			t.Errorf("with the trust %s: the restore returned %v, and the trust is %s", now, err, trust)
		}
	}
}
