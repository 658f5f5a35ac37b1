package recompute

import (
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/table/private"
)

func TestCountIsCorrectedUnlessRowIDsOverlap(t *testing.T) {
	undercount := func(f fixture, version int64) { f.edit(version, `("numRecords":)10`, "${1}9") }
	followsUndercount := func(f fixture) { f.edit(2, `("baseRowId":)10`, "${1}9") }
	remove := func(f fixture, where string) {
		_, err := f.open().Delete(f.Context(), where)
		f.check(err)
	}
	for _, tt := range []struct {
		name    string
		spoil   func(fixture)
		refused bool
	}{
		{name: "count too high", spoil: func(f fixture) { f.edit(1, `("numRecords":)10`, "${1}11") }},
		{name: "just enough ids before the next file", spoil: func(f fixture) { undercount(f, 1) }},
		{name: "just enough ids up to the mark", spoil: func(f fixture) { undercount(f, 2) }},
		{name: "no count", spoil: func(f fixture) { f.dropStatistics(1) }},
		{name: "no count, and more ids than rows", spoil: func(f fixture) {
			f.dropStatistics(1)
			f.edit(2, `("baseRowId":)10`, "${1}11")
		}},
		{name: "no count, and too few ids", refused: true, spoil: func(f fixture) {
			f.dropStatistics(1)
			followsUndercount(f)
		}},
		{name: "next file has no count", refused: true, spoil: func(f fixture) {
			undercount(f, 1)
			followsUndercount(f)
			f.edit(2, `(rowIdHighWaterMark":)19`, "${1}9")
			f.dropStatistics(2)
			remove(f, "id >= 20")
		}},
		{name: "own tombstone", spoil: func(f fixture) {
			remove(f, "id = 10")
			f.edit(3, `("add".*"numRecords":)10`, "${1}9")
		}},
		{name: "next file", refused: true, spoil: func(f fixture) {
			undercount(f, 1)
			followsUndercount(f)
		}},
		{name: "next file has the same first id", refused: true, spoil: func(f fixture) {
			f.edit(1, `("numRecords":)10`, "${1}0")
			f.edit(2, `("baseRowId":)10`, "${1}0")
		}},
		{name: "next file is removed", refused: true, spoil: func(f fixture) {
			undercount(f, 1)
			followsUndercount(f)
			remove(f, "id >= 20")
		}},
		{name: "next file has left no trace", refused: true, spoil: func(f fixture) {
			undercount(f, 1)
			f.edit(2, `\{"add".*\n`, "")
		}},
		{name: "beyond the mark", refused: true, spoil: func(f fixture) {
			undercount(f, 2)
			f.edit(2, `(rowIdHighWaterMark":)19`, "${1}18")
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture(t, 2, properties(vectors, rowTracking))
			tt.spoil(f)
			if !tt.refused {
				f.repair(1)
				f.checkSound()
				return
			}
			result := f.repair(0)
			for _, err := range result.Refused {
				if !strings.Contains(err.Error(), "overlap") {
					t.Error(err)
				}
			}
			if len(result.Refused) != 1 || result.Commits != 0 {
				t.Errorf("%+v", result)
			}
		})
	}
}

// A file that gets its ids after it was read has as many as its false count.
func TestFileThatGetsRowIDsMeanwhileIsLeft(t *testing.T) {
	for _, at := range moments {
		f := newFixture(t, 2, deltaskip.Definition{Features: []string{"rowTracking"}})
		f.edit(1, `("numRecords":)10`, "${1}9")
		f.edit(1, `,"baseRowId":0,"defaultRowCommitVersion":1`, "")
		result, err := f.repairBeside(at, func() {
			table := f.open()
			txn, err := table.Begin(t.Context())
			f.check(err)
			txn.CommitInfo = operation.Info("ROW TRACKING BACKFILL", nil, nil)
			unnumbered := slices.DeleteFunc(f.adds(), func(a *action.Add) bool { return a.BaseRowID != nil })
			_, _, err = private.Of(table).CommitAgain(t.Context(), txn, unnumbered)
			f.check(err)
		})
		if err != nil || result.Repaired != 0 || result.Left != 1 {
			t.Errorf("%s: %+v, %v", at, result, err)
		}
	}
}
