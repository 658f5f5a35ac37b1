package change_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Later writes of a transaction rewrite, patch and remove the files of earlier ones.
func TestTransactionCountsOnlyTheFilesOfItsCommit(t *testing.T) {
	const rows = 150_000 // an update patches a file of this size
	ctx := t.Context()
	for seed := range allcases.Share[uint64](3, 9) {
		way := []string{"rewriting", "rewriting", "vectors"}[seed%3]
		random := rand.New(rand.NewPCG(seed, 1))
		store := &storetest.Mem{}
		table := create(t, store, ways[way])
		old := make([]row, rows)
		for id := range old {
			old[id] = row{int64(id), random.Int64(), random.Int64N(1 << 60)}
		}
		appendRows(t, table, old...)

		touched := map[int64]bool{} // the old rows that are deleted or replaced
		o := deltaskip.ChangeOptions{OwnVersion: true}
		if seed%2 == 1 {
			o.Files.FileBytes = 1 << 20 // so a rewrite has several files
		}
		result, err := table.TransactWith(ctx, o, func(tx *deltaskip.Tx) (err error) {
			for step := int64(0); step < 6 && err == nil; step++ {
				id := random.Int64N(3) * (rows/2 - 2)
				switch random.IntN(5) {
				case 0:
					id += random.Int64N(2)
					_, err = tx.Delete(ctx, "id = ?", id)
				case 1:
					_, err = tx.Upsert(ctx, batchOf(row{id, 0, 0}), "id")
				case 2:
					id = rows + step
					err = tx.Append(ctx, batchOf(row{id, 0, 0}, row{-id, 0, 0}))
					if err == nil {
						_, err = tx.Delete(ctx, "id = ?", id)
					}
				default:
					id += random.Int64N(2)
					_, err = tx.UpdateExpr(ctx, "id = ?", deltaskip.Assign("x = x + 1"), id)
				}
				if id < rows {
					touched[id] = true
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}

		var written, copied int64
		for add, err := range commitOf(t, store, result.Version).Adds() {
			if err != nil {
				t.Fatal(err)
			}
			n, _ := colstats.Statistics(add.Stats).NumRecords()
			if isMarked := way == "vectors" && n == rows; !isMarked {
				written += n
			}
		}
		rewritten := 0
		if way == "rewriting" {
			copied = rows - int64(len(touched))
			rewritten = 1
		}
		if result.RowsCopied != copied || result.FilesRewritten != rewritten || result.FilesRemoved != 0 {
			t.Errorf("seed %d: %+v, want %d copied rows", seed, result, copied)
		}
		checkMetrics(t, store, result.Version, map[string]string{
			"numOutputRows": fmt.Sprint(written), "numTargetRowsCopied": fmt.Sprint(copied),
		})
	}
}

func TestTransactionCountsNoFileThatItHasRemovedAgain(t *testing.T) {
	ctx := t.Context()
	store := &storetest.Mem{}
	table := create(t, store, with(ways["rewriting"], "delta.enableChangeDataFeed", "true"))
	appendRows(t, table, row{1, 1, 1}, row{2, 2, 2})
	o := deltaskip.ChangeOptions{OwnVersion: true}
	result, err := table.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
		if _, err := tx.Delete(ctx, "id = 1"); err != nil {
			return err
		}
		_, err := tx.Delete(ctx, "id = 2")
		return err
	})
	if err != nil || result.RowsCopied != 0 || result.FilesRewritten != 0 || result.FilesRemoved != 1 {
		t.Fatalf("%+v, %v", result, err)
	}
	checkMetrics(t, store, 2, map[string]string{"numOutputRows": "0", "numTargetRowsCopied": "0"})
	checkChangeData(t, changesOf(t, store, 2), []row{{1, 1, 1}, {2, 2, 2}}, nil)

	_, err = table.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
		if err := tx.Append(ctx, batchOf(row{3, 3, 3}, row{4, 4, 4})); err != nil {
			return err
		}
		_, err := tx.Delete(ctx, "id = 3")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	checkMetrics(t, store, 3, map[string]string{"numFiles": "1", "numOutputRows": "1"})
}
