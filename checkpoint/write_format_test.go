package checkpoint_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestCheckpointsFollowTheTablesProperties(t *testing.T) {
	const asJSON, asStruct = "delta.checkpoint.writeStatsAsJson", "delta.checkpoint.writeStatsAsStruct"
	const codec, version = "delta.parquet.compression.codec", "delta.parquet.format.version"
	type form struct {
		text, typed, pagesV2 bool
		codec                compress.Compression
	}
	for _, tt := range []struct {
		configuration map[string]string
		want          form
	}{
		{nil, form{text: true, typed: true, codec: compress.Codecs.Snappy}},
		{map[string]string{asStruct: "FALSE", codec: "lzo"}, form{text: true, codec: compress.Codecs.Snappy}},
		{map[string]string{asJSON: "false", codec: "zstd", version: "2.12.0"},
			form{typed: true, pagesV2: true, codec: compress.Codecs.Zstd}},
	} {
		g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 5)
		g.metadata.Configuration = tt.configuration
		g.commit(g.metadata)
		g.add(5)
		last, err := g.checkpoint(g.store, checkpoint.WriteOptions{})
		if err != nil {
			t.Fatal(err)
		}
		data, _, err := g.store.Get(t.Context(), topLevel(t, g.store), last.SizeInBytes)
		if err != nil {
			t.Fatal(err)
		}
		r, err := file.NewParquetReader(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		has := func(column string) bool { return r.MetaData().Schema.ColumnIndexByName(column) >= 0 }
		chunk, _ := r.MetaData().RowGroup(1).ColumnChunk(0)
		pages, err := r.RowGroup(1).GetColumnPageReader(0)
		if err != nil || !pages.Next() {
			t.Fatal(err)
		}
		_, v2 := pages.Page().(*file.DataPageV2)
		if got := (form{
			has("add.stats"), has("add.stats_parsed.numRecords"), v2, chunk.Compression(),
		}); got != tt.want {
			t.Errorf("%v: got %+v, want %+v", tt.configuration, got, tt.want)
		}
	}
}

func TestLastCheckpointNamesAV2Checkpoint(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 1)
	g.add(1)
	if _, err := g.checkpoint(g.store, checkpoint.WriteOptions{V2: true, Now: time.UnixMilli(1234)}); err != nil {
		t.Fatal(err)
	}
	name := topLevel(t, g.store)
	top, _, _ := g.store.Get(t.Context(), name, 1<<20)
	hint, _, _ := g.store.Get(t.Context(), "_delta_log/_last_checkpoint", 1<<20)
	want := fmt.Sprintf(`"v2Checkpoint":{"path":%q,"sizeInBytes":%d,"modificationTime":1234}`,
		path.Base(name), len(top))
	if last, err := checkpoint.ParseLastCheckpoint(hint); err != nil || !strings.Contains(string(hint), want) ||
		!bytes.Equal(last.Append(nil), hint) {
		t.Errorf("_last_checkpoint is %s, want %s in it: %v", hint, want, err)
	}
}

// If Spark writes the same checkpoint at the same time, some parts are Spark's and some are ours.
func TestPartsAreThoseOfSpark(t *testing.T) {
	// From Spark 4.1: SELECT pmod(hash(path), 7) + 1. The actions without a path hash like NULL, to part 1.
	want := map[string]int{"a": 4, "ab": 4, "abc": 7, "abcd": 1, "part-00000.parquet": 1, "p=é/ü": 2, "x=1/日本": 3}
	table, m := testTable(t)
	state := &checkpoint.State{
		Protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, Metadata: m, Table: table,
	}
	var adds []*action.Add
	for name := range want {
		adds = append(adds, &action.Add{Path: name})
	}
	state.Adds = each(adds)
	store := &storetest.Mem{}
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{Parts: 7}); err != nil {
		t.Fatal(err)
	}
	found := 0
	for i, name := range topLevels(t, store) {
		alone := fmt.Sprintf("part-%d.parquet", i+1) // under its own name, a part can't be opened without the others
		data, _, _ := store.Get(t.Context(), name, 1<<20)
		if err := store.PutIfAbsent(t.Context(), alone, data); err != nil {
			t.Fatal(err)
		}
		c, err := checkpoint.Open(t.Context(), store, []string{alone}, checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for line := range c.Adds(t.Context(), nil) {
			a, err := action.Parse(line)
			if found++; err != nil || want[a.(*action.Add).Path] != i+1 {
				t.Errorf("part %d has %s: %v", i+1, line, err)
			}
		}
		for line := range c.Actions(t.Context()) {
			if found++; i != 0 {
				t.Errorf("part %d has %s", i+1, line)
			}
		}
	}
	if found != len(want)+2 {
		t.Errorf("found %d actions", found)
	}
	features := []string{"v2Checkpoint"}
	state.Protocol = &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{Parts: 7}); err == nil {
		t.Error("a table with the feature v2Checkpoint got a checkpoint in parts")
	}
}
