package datafile

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// FuzzRead reads damaged files. They give rows or an error, and never a panic.
func FuzzRead(f *testing.F) {
	table := tableOf(f,
		"a:int,s:struct<x:string,l:array<struct<y:double>>>,m:map<string,array<int>>,d:decimal(20,2),t:timestamp,"+
			"l:array<int>", nil, nil)
	store := &storetest.Mem{}
	for _, text := range []string{
		`[{"a": 1, "s": {"x": "b", "l": [{"y": 1}, null, {"y": null}]}, "m": [{"key": "k", "value": [1, 2]}, {"key": ` +
			`"", "value": []}], "d": "1.25", "t": "2026-01-01T00:00:00Z"}, {"a": null}]`,
		`[{"s": {"l": []}}, {"s": null, "m": []}, {"s": {"l": null}, "m": [{"key": "k", "value": null}]}]`,
	} {
		adds, err := table.Write(f.Context(), store, Options{}, seq(batchOf(f, table.ArrowSchema(), text)))
		if err != nil {
			f.Fatal(err)
		}
		data, _, err := store.Get(f.Context(), adds[0].Path, 1<<20)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	for _, createdBy := range []string{"parquet-mr version 1.15.2", "parquet-rs version 39.0.0"} {
		f.Add(pairs(f, table, createdBy).data) // its pages have no checksums
	}
	// These have the first, a middle and the last row of pages of pairs.
	some := []*deletionvector.Vector{
		nil, deletionvector.Of(0), deletionvector.Of(79), deletionvector.Of(120, 130), deletionvector.Of(pairRows - 1),
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		store := &storetest.Mem{}
		if err := store.Put(t.Context(), "x.parquet", data); err != nil {
			t.Fatal(err)
		}
		for _, among := range some {
			source := rows.Source{Table: store, MaxPageBytes: 1 << 20, MaxRows: 1 << 16}
			for _, err := range table.Read(t.Context(), source, &action.Add{Path: "x.parquet"},
				ReadOptions{Among: among}) {
				if err != nil && strings.Contains(err.Error(), "panic: ") {
					t.Error(err)
				}
			}
		}
	})
}
