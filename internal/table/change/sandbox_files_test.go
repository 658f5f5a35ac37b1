package change_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// inFiles makes a transaction write files from its first change on.
var inFiles = deltaskip.ChangeOptions{OwnVersion: true}

// Long transactions select among their own files, and combine them. Invariant 8.
func TestLongTransactionsKeepTheirRows(t *testing.T) {
	const writes = 90
	for name, way := range ways {
		for seed, partitions := range [][]string{nil, {"k"}} {
			if !allcases.Wanted() && (name == "vectors") == (partitions == nil) {
				continue
			}
			t.Run(fmt.Sprint(name, partitions), func(t *testing.T) {
				store := strictStore{&storetest.Mem{}}
				changeData := fmt.Sprint(partitions == nil) // changesOf reads no partition values
				d := with(way, "delta.enableChangeDataFeed", changeData, "delta.enableRowTracking", "true")
				d.PartitionBy = partitions
				table := create(t, store, d)
				m := &txModel{t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), rows: map[int64]row{}}
				// The bounds of each file include all later keys.
				var lowest int64
				upsertAround := func(ctx context.Context, tx *deltaskip.Tx) error {
					lowest--
					around := []row{{lowest, 1, 0}, {1000 - lowest, 1, 0}}
					if m.random.IntN(4) == 0 {
						around = append(around, row{lowest + 1 + m.random.Int64N(-lowest), 1, 9})
					}
					around = append(around, m.newRow(1))
					_, err := tx.Upsert(ctx, m.put(around...), "id")
					return err
				}
				mostlyUpserts := func(ctx context.Context, tx *deltaskip.Tx) error {
					if m.random.IntN(15) == 0 {
						return m.write(ctx, tx)
					}
					return upsertAround(ctx, tx)
				}
				if result := m.transact(store, table, inFiles, writes, upsertAround); result.FilesAdded > writes/3 {
					t.Errorf("%d upserts left %d files", writes, result.FilesAdded)
				}
				m.transact(store, table, inFiles, writes, mostlyUpserts)
				checkFiles(t, store)
			})
		}
	}
}

func TestLookupsOfATransactionMakeItsAppendsCombineFiles(t *testing.T) {
	const calls = 100
	table := create(t, &storetest.Mem{}, ways["vectors"])
	result, err := table.TransactWith(t.Context(), inFiles, func(tx *deltaskip.Tx) error {
		for i := range int64(calls) {
			if found := scanned(t, tx, deltaskip.Where("id = ?", i)); len(found) > 0 {
				return fmt.Errorf("row %d isn't written yet, and was found: %v", i, found)
			}
			if err := tx.Append(t.Context(), batchOf(row{i, 0, 0}, row{i + calls, 0, 0})); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || result.RowsInserted != 2*calls || result.FilesAdded > calls/4 {
		t.Errorf("%+v, %v", result, err)
	}
}

// The change that combines files may have a column that the transaction then refuses.
func TestCombinedFilesHaveOnlyTheColumnsOfTheTable(t *testing.T) {
	ctx := t.Context()
	table := create(t, &storetest.Mem{}, ways["vectors"])
	result, err := table.TransactWith(ctx, inFiles, func(tx *deltaskip.Tx) error {
		for i := range int64(20) {
			if err := tx.Append(ctx, batchOf(row{i, 0, 0})); err != nil {
				return err
			}
		}
		scanned(t, tx, deltaskip.Query{})
		wider := parse(t, `[{"id":99,"k":0,"x":0,"extra":1}]`, "id", bigint, "k", bigint, "x", bigint, "extra", bigint)
		o := deltaskip.UpsertOptions{Keys: []string{"id"}, AddColumns: true}
		if _, err := tx.UpsertWith(ctx, o, wider); err == nil {
			t.Error("a transaction has added a column")
		}
		return nil
	})
	if err != nil || result.RowsInserted != 20 {
		t.Fatalf("%+v, %v", result, err)
	}
	for add, err := range result.Committed.Written.Adds() {
		if err != nil || strings.Contains(add.Stats, "extra") {
			t.Errorf("%+v, %v", add, err)
		}
	}
}

func TestUpsertsOfATransactionSearchFewOfItsFiles(t *testing.T) {
	const calls = 300
	farApart := func(i int64) []row { return []row{{i, 0, 0}, {i + calls, 0, 0}} }
	const partitions = 30
	inTurns := func(i int64) []row { return []row{{i, i % partitions, 0}, {i + calls, i % partitions, 0}} }
	for _, c := range []struct {
		name       string
		partitions []string
		key        []string
		rows       func(call int64) []row
		perCall    int // files that are searched
	}{
		{"ascending keys", nil, []string{"id"}, func(i int64) []row { return []row{{i, 0, 0}} }, 0},
		{"a partition each", []string{"k"}, []string{"k", "id"}, func(i int64) []row { return []row{{0, i, 0}} }, 0},
		{"overlapping keys", nil, []string{"id"}, farApart, 20},
		{"overlapping keys in many partitions", []string{"k"}, []string{"id"}, inTurns, partitions + 20},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := with(ways["vectors"])
			d.PartitionBy = c.partitions
			table := create(t, &storetest.Mem{}, d)
			result, err := table.TransactWith(t.Context(), inFiles, func(tx *deltaskip.Tx) error {
				for i := range int64(calls) {
					if _, err := tx.Upsert(t.Context(), batchOf(c.rows(i)...), c.key...); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil || result.RowsInserted != int64(calls*len(c.rows(0))) {
				t.Fatalf("%+v, %v", result, err)
			}
			if result.FilesSearched > calls*c.perCall {
				t.Errorf("%d upserts searched %d files", calls, result.FilesSearched)
			}
		})
	}
}
