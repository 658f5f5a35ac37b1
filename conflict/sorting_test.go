package conflict

import (
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
)

func TestSortingMustFitItsTransaction(t *testing.T) {
	for _, tt := range []struct {
		change func(*Transaction, *Sorting)
		says   string // empty if the sorting is right
	}{
		{func(*Transaction, *Sorting) {}, ""},
		{func(_ *Transaction, s *Sorting) { s.Locate = nil }, "needs"},
		{func(_ *Transaction, s *Sorting) { s.Deleted = s.Deleted[:1] }, "needs"},
		{func(_ *Transaction, s *Sorting) { s.Deleted = nil }, "differ in their rows"},
		{func(_ *Transaction, s *Sorting) { s.Files[0] = "old" }, "as a new file"},
		{func(_ *Transaction, s *Sorting) { s.Sources[0].Path = "other" }, "as a removed file"},
		{func(txn *Transaction, _ *Sorting) { txn.Metadata.Configuration = nil }, "no deletion vectors"},
		{func(txn *Transaction, s *Sorting) { txn.Sortings = append(txn.Sortings, *s) }, "twice"},
	} {
		txn := &Transaction{
			Protocol: &action.Protocol{
				MinReaderVersion: 3, MinWriterVersion: 7,
				ReaderFeatures: []string{"deletionVectors"}, WriterFeatures: []string{"deletionVectors"},
			},
			Metadata: &action.Metadata{Configuration: map[string]string{propDeletionVectors: "true"}},
			Actions: []action.Action{
				&action.Remove{Path: "old"},
				&action.Add{Path: "low", Stats: `{"numRecords":2}`},
				&action.Add{Path: "high", Stats: `{"numRecords":2}`},
			},
			Sortings: []Sorting{{
				Sources: []CompactionSource{{Path: "old", NumRecords: 3}}, Files: []string{"low", "high"},
				Deleted: []*deletionvector.Vector{nil, deletionvector.Of(1)},
				Locate: func(string, *deletionvector.Vector) ([]*deletionvector.Vector, error) {
					return nil, errors.ErrUnsupported
				},
			}},
		}
		tt.change(txn, &txn.Sortings[0])
		candidate, err := (&Checker{}).newCandidate(txn)
		if tt.says != "" {
			if !errors.Is(err, ErrTransaction) || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("got %v, want %s", err, tt.says)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		result := candidate.result(nil)
		if high := result.Actions[3].(*action.Add); deletedRows(high.DeletionVector) != 1 || len(result.Files) != 1 {
			t.Errorf("the deleted row isn't committed: %+v", result)
		}
		// Releases without sortings must see no record, because it would claim that the rows kept their order.
		if record, err := CompactionOf(candidate.info); record != nil || err != nil || !hasSortings(candidate.info) {
			t.Errorf("the commit has the record %v: %v", record, err)
		}
	}
}

func TestMarksFollowASortingOnlyIfItLocatesThem(t *testing.T) {
	type vectors = []*deletionvector.Vector
	of := deletionvector.Of
	for _, tt := range []struct {
		name    string
		located vectors
		want    string
	}{
		{"the row", vectors{of(1)}, "clear"},
		{"no row", vectors{of()}, string(FileRemoved)},
		{"two rows", vectors{of(1, 2)}, string(FileRemoved)},
		{"a row of a file that it lacks", vectors{of(), of(1)}, string(FileRemoved)},
		{"a row that is deleted already", vectors{of(0)}, string(SameRows)},
	} {
		r := newRowTable(t)
		f, sorted := r.file("f", 1, 2), r.file("sorted", 3, 2, 1)
		r.begin(f)
		sorting := r.compactionTxn(infoOf("CLUSTER"), gone(f), sorted)
		sorting.Sortings = []Sorting{{
			Sources: compacted(sorted, f).Sources, Files: []string{sorted.Path}, Deleted: vectors{of(0)},
			Locate: func(string, *deletionvector.Vector) (vectors, error) { return tt.located, nil },
		}}
		c := checker(t, deltalog.Open(r.store, deltalog.Options{}), compacting)
		result, err := c.Check(t.Context(), sorting, Newest)
		if err != nil {
			t.Fatal(err)
		}
		r.apply(result)
		txn := r.txn("DELETE", []string{"id > 100"}, marking(f, r.without(f, 1))...)
		if got := outcomeOf(c.Check(t.Context(), txn, Newest)); got != tt.want {
			t.Errorf("it locates %s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
