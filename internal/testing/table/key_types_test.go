package table

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

type keyedRow[K any] struct {
	ID      K
	Balance int64
}

// Statistics have no usable bounds for these types.
func TestKeysWithoutStatisticsCostOneFileAndOnePage(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	t.Run("binary", func(t *testing.T) {
		key := func(n int) []byte { return binary.BigEndian.AppendUint64(make([]byte, 8), uint64(n)) }
		checkCostOfKeys(t, arrow.Field{Type: arrow.BinaryTypes.Binary}, key, key)
	})
	t.Run("char", func(t *testing.T) {
		char := arrow.MetadataFrom(map[string]string{"__CHAR_VARCHAR_TYPE_STRING": "char(12)"})
		key := func(n int) string { return fmt.Sprintf("%08d", n) }
		padded := func(n int) string { return key(n) + strings.Repeat(" ", n%7) }
		checkCostOfKeys(t, arrow.Field{Type: arrow.BinaryTypes.String, Metadata: char}, key, padded)
	})
}

// checkCostOfKeys sorts rows into several files. asked returns a key that equals the stored one.
func checkCostOfKeys[K any](t *testing.T, id arrow.Field, stored, asked func(n int) K) {
	const count = 200_000
	id.Name, id.Nullable = "id", true
	columns := arrow.NewSchema([]arrow.Field{id, {Name: "balance", Type: arrow.PrimitiveTypes.Int64}}, nil)
	properties := map[string]string{"deltaskip.keys": "id", "delta.enableDeletionVectors": "true"}
	near := &storetest.Mem{}
	d := deltaskip.Definition{Properties: properties}
	writer := must(deltaskip.Create(t.Context(), near, columns, d, deltaskip.Options{NoMaintenance: true}))
	defer writer.Close()
	balanceOf := func(n int) int64 { return int64(rand.NewPCG(uint64(n), 1).Uint64()) }
	var rows []keyedRow[K]
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(count) {
		rows = append(rows, keyedRow[K]{stored(n), balanceOf(n)})
	}
	must(deltaskip.AppendRows(t.Context(), writer, rows))
	sorted := must(writer.Compact(t.Context(), deltaskip.CompactOptions{TargetBytes: 400 << 10}))
	if sorted.FilesAdded < 4 {
		t.Fatal(sorted)
	}

	var all []struct{ ID K }
	for n := range count {
		all = append(all, struct{ ID K }{asked(n)})
	}
	synctest.Test(t, func(t *testing.T) {
		for _, n := range []int{0, 77_777, count - 1} {
			store := storetest.Distant(near)
			table := openQuiet(t, store, deltaskip.Options{MaxCacheBytes: 64 << 20})
			_, sent := store.Trips(func() {
				found, _, err := balances(t.Context(), table, deltaskip.Query{}, all[n:n+1])
				if err != nil || len(found) != 1 || found[0] != balanceOf(n) {
					t.Errorf("row %d has the balances %v: %v", n, found, err)
				}
			})
			files := map[string]bool{}
			for _, r := range sent {
				if strings.HasSuffix(r.Name, ".parquet") {
					files[r.Name] = true
				}
			}
			if _, bytes := reads(sent); len(files) != 1 || bytes > 160<<10 {
				t.Errorf("row %d takes %d bytes of %d files", n, bytes, len(files))
			}
		}
	})

	// The bounds of a file that is written again from copied row groups must hold too.
	must(writer.SetProperties(t.Context(), map[string]string{"delta.enableDeletionVectors": "false"}))
	must(writer.Delete(t.Context(), fmt.Sprint("balance = ", balanceOf(77_777))))
	keys := must(records.Batch(all))
	defer keys.Release()
	if result := must(writer.DeleteKeys(t.Context(), keys)); result.RowsDeleted != count-1 {
		t.Errorf("all keys delete %d rows", result.RowsDeleted)
	}
}
