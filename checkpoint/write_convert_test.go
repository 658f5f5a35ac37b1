package checkpoint_test

import (
	"bytes"
	"context"
	"encoding/json"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// fileOf writes the files of a state as a checkpoint of testTable, and returns its bytes.
func fileOf(t *testing.T, state checkpoint.State, o checkpoint.WriteOptions) []byte {
	t.Helper()
	state.Protocol = &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}
	state.Table, state.Metadata = testTable(t)
	store := &storetest.Mem{}
	if _, err := checkpoint.Write(t.Context(), store, &state, o); err != nil {
		t.Fatal(err)
	}
	data, _, err := store.Get(t.Context(), topLevel(t, store), 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func endsInSeven(path, _ []byte) bool { return bytes.HasSuffix(path, []byte("7.parquet")) }

func TestConvertingEqualsWritingTheActions(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 1500)
	forms := []checkpoint.StatsForm{checkpoint.StatsAsJSON, checkpoint.StatsAsStruct, checkpoint.StatsAsBoth}
	for _, form := range forms {
		own := fileOf(t, checkpoint.State{Adds: each(adds)}, checkpoint.WriteOptions{Stats: form})
		previous := opened(t, byArrow(t, storeWith(t, own), 1200))
		var live []*action.Add
		for _, line := range collect(t, previous.Adds(t.Context(), endsInSeven)) {
			a, err := action.Parse(line)
			if err != nil {
				t.Fatal(err)
			}
			live = append(live, a.(*action.Add))
		}
		want := fileOf(t, checkpoint.State{Adds: each(live)}, checkpoint.WriteOptions{})
		got := fileOf(t, checkpoint.State{Previous: previous, Seen: endsInSeven}, checkpoint.WriteOptions{})
		if !bytes.Equal(got, want) {
			t.Errorf("form %d: the converted checkpoint differs", form)
		}
	}
}

func TestOddStatisticsLeaveNoValuesInTheStruct(t *testing.T) {
	tests := []struct{ text, want string }{
		{` { "minValues" : { "i\u0064" : 1 } , "x" : [{}] } `, `{"minValues":{"id":1}}`},
		{`{"numRecords":1,"minValues":{"id":1}} x`, ``},
		{`{"numRecords":1,"minValues":{"id":1`, ``},
		{`{"numRecords":1,"numRecords":1}`, ``},
		{`[1]`, ``},
		{`{"minValues":{"id":1,"d":1,"d":2},"maxValues":{"id":2}}`, `{"maxValues":{"id":2}}`},
		{`{"minValues":7,"maxValues":{"id":{"id":1},"s":1,"d":"1"}}`, `{"maxValues":{}}`},
		{`{"numRecords":2,"nullCount":{"id":2}}`, `{"numRecords":2,"nullCount":{"id":2}}`},
		{`{"numRecords":2,"minValues":{"id":1,"id":1},"nullCount":{"id":2}}`, `{"numRecords":2,"nullCount":{}}`},
	}
	var adds []*action.Add
	for _, tt := range tests {
		adds = append(adds, &action.Add{Path: "a", Stats: tt.text})
	}
	c, _, _ := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct})
	lines := collect(t, c.Adds(t.Context(), nil))
	for i, tt := range tests {
		var got struct{ Add struct{ Stats string } }
		if err := json.Unmarshal(lines[i], &got); err != nil || got.Add.Stats != tt.want {
			t.Errorf("%s became %s, want %s: %v", tt.text, got.Add.Stats, tt.want, err)
		}
	}
}

// A meteredStore counts the bytes that are read from its files, which are near.
type meteredStore struct {
	logstore.Store
	bytes atomic.Int64
}

type meteredFile struct {
	logstore.File
	bytes *atomic.Int64
}

func (s *meteredStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Store.Open(ctx, name)
	return meteredFile{f, &s.bytes}, err
}

func (f meteredFile) Near() bool { return true }

func (f meteredFile) ReadAt(p []byte, offset int64) (int, error) {
	f.bytes.Add(int64(len(p)))
	return f.File.ReadAt(p, offset)
}

func TestChangedRowGroupsAreReadOnce(t *testing.T) {
	adds := testAdds(rand.New(rand.NewPCG(1, 2)), 3000)
	own := fileOf(t, checkpoint.State{Adds: each(adds)}, checkpoint.WriteOptions{})
	store := &meteredStore{Store: storeWith(t, own)}
	fileOf(t, checkpoint.State{Previous: opened(t, store), Seen: endsInSeven}, checkpoint.WriteOptions{})
	if read := store.bytes.Load(); read > int64(len(own))*6/5 { // paths are also read to find the obsolete rows
		t.Errorf("%d bytes were read from a file of %d", read, len(own))
	}
}
