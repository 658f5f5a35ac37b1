package scan_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

// The hits of package rows come from the same reader as scans, so they are tested on the same tables. This test upholds
// invariants 1 to 4 of package rows, and 1 to 3 of package filter.
func TestHitsInRandomTablesEqualTheScalarEvaluator(t *testing.T) {
	eachRandomTable(t, 2, allcases.Share(6, 300), func(t *testing.T, table *randomTable) {
		var reads []conjunction
		for range predicatesPerTable {
			read := table.drawConjunction(t)
			for ordered := range read.permutations() {
				checkHits(t, table, ordered)
			}
			reads = append(reads, read)
		}
		for first := range len(reads) - 1 {
			checkHits(t, table, reads[first:]...)
		}
	})
}

// checkHits searches each file of a table for the rows of some reads.
func checkHits(t *testing.T, table *randomTable, reads ...conjunction) {
	var bound []*predicate.Predicate
	for _, read := range reads {
		bound = append(bound, bind(t, table.schema, read.String()))
	}
	matcher, err := rows.Compile(bound, rows.Options{Allocator: arrowtest.Allocator(t)})
	must(t, err)
	for number, f := range table.files {
		file := &rows.File{Data: bytes.NewReader(f.data), PartitionValues: f.partition, Deleted: f.deleted}
		if oneIn(table.random, 4) {
			file.Among = drawVector(table.random, f.rows)
		}
		var got []rows.Hit
		_, err := matcher.EachHit(t.Context(), file, func(hit rows.Hit) error {
			got = append(got, hit)
			return nil
		})
		want, failure := expectHits(table, number, file.Among, reads)
		if !slices.Equal(got, want) {
			t.Fatalf("file %d, %q: %s; %.300v", number, reads, firstDifference(got, want), err)
		}
		if !sameFailure(err, failure) {
			t.Fatalf("file %d, %q: got the error %.300v, want %.300v", number, reads, err, failure)
		}
	}
}

// expectHits returns the hits in a file before the first row that fails, and the error of that row.
func expectHits(table *randomTable, file int, among *deletionvector.Vector, reads []conjunction) ([]rows.Hit, error) {
	f := table.files[file]
	var hits []rows.Hit
	for row := range int64(f.rows) {
		if f.deleted.Contains(row) || among != nil && !among.Contains(row) {
			continue
		}
		for number, read := range reads {
			o := read.outcome(file, int(row))
			if o.match || o.opaque() {
				hits = append(hits, rows.Hit{Row: row, Read: number, Unsure: o.opaque()})
				break
			}
			if o.failure != nil {
				return hits, fmt.Errorf("row %d: %w", row, o.failure)
			}
		}
	}
	return hits, nil
}

func sameFailure(got, want error) bool {
	if got == nil || want == nil {
		return got == want
	}
	return strings.HasSuffix(got.Error(), want.Error())
}

func firstDifference(got, want []rows.Hit) string {
	for len(got) > 0 && len(want) > 0 && got[0] == want[0] {
		got, want = got[1:], want[1:]
	}
	return fmt.Sprintf("the first hit that differs is %+v, want %+v", got[:min(1, len(got))], want[:min(1, len(want))])
}
