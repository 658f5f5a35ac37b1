package table

import (
	"fmt"
	"iter"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/rows"
)

// rowIDs returns the row ids of the newest version, by the column id.
func (s stock) rowIDs() map[string]int64 {
	s.t.Helper()
	s.newest()
	snapshot := must(s.Snapshot(s.t.Context()))
	defer snapshot.Close()
	table := must(datafile.NewStored(snapshot.Protocol, snapshot.Metadata))
	ids := map[string]int64{}
	for add, err := range snapshot.Adds(s.t.Context()) {
		s.ok(nil, err)
		o := datafile.ReadOptions{Columns: []string{"id"}, Tracking: true}
		for r, err := range table.Read(s.t.Context(), rows.Source{Table: s.Store()}, add, o) {
			s.ok(nil, err)
			for i := range int(r.NumRows()) {
				ids[r.Column(0).ValueStr(i)] = r.IDs.Value(i)
			}
		}
	}
	return ids
}

func TestRowsKeepTheIDsThatTheyGetDuringACall(t *testing.T) {
	ctx := t.Context()
	set := deltaskip.Set(struct{ V int64 }{9})
	transact := func(o deltaskip.ChangeOptions) func(stock) error {
		return func(s stock) error {
			return errorOf(s.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
				return errorOf(tx.Update(ctx, "id = 3", set))
			}))
		}
	}
	var nothing iter.Seq2[arrow.RecordBatch, error] = func(func(arrow.RecordBatch, error) bool) {}
	calls := map[string]func(stock) error{
		"Upsert":     func(s stock) error { return errorOf(s.Upsert(ctx, s.batch(stockRow(3, 9)), "id")) },
		"Update":     func(s stock) error { return errorOf(s.Update(ctx, "id = 3", set)) },
		"UpdateExpr": func(s stock) error { return errorOf(s.UpdateExpr(ctx, "id = 3", deltaskip.Assign("v = 9"))) },
		"Delete":     func(s stock) error { return errorOf(s.Delete(ctx, "id = 0")) },
		"Compact":    func(s stock) error { return errorOf(s.Compact(ctx, deltaskip.CompactOptions{})) },
		"Transact":   transact(deltaskip.ChangeOptions{}),
		"OwnVersion": transact(deltaskip.ChangeOptions{OwnVersion: true}),
		"Overwrite": func(s stock) error {
			return errorOf(s.Overwrite(ctx, deltaskip.OverwriteOptions{Where: "id = 0", AllowEmpty: true}, nothing))
		},
		"ChangeType": func(s stock) error {
			o := deltaskip.TypeOptions{Rewrite: true, Using: "v + 1"}
			return errorOf(s.ChangeType(ctx, "v", arrow.PrimitiveTypes.Int64, o))
		},
	}
	for name, call := range calls {
		for _, given := range []properties{
			{}, {vectorsOn: "true"}, {vectorsOn: "true", "deltaskip.keys": "id"},
			{"delta.feature.rowTracking": "supported"}, {conflict.SharedVersionsProperty: "true"},
		} {
			t.Run(fmt.Sprint(name, given), func(t *testing.T) {
				s, other, race := racing(t, deltaskip.Definition{Properties: given})
				s.add(stockRow(0, 0), stockRow(3, 0))
				s.add(stockRow(6, 0), stockRow(9, 0))
				var before map[string]int64
				race(1, func() {
					other.ok(other.SetProperties(ctx, properties{"delta.enableRowTracking": "true"}))
					before = other.rowIDs()
				})
				s.ok(nil, call(s))
				after := s.rowIDs()
				for id, rowID := range after {
					if rowID != before[id] || len(after) < 3 {
						t.Fatalf("the row ids were %v, and are %v", before, after)
					}
				}
				if tags := s.history()[0].Info.Tags(); tags["delta.rowTracking.preserved"] == "false" {
					t.Error(tags)
				}
			})
		}
	}
}
