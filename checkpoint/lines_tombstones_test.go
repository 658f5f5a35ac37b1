package checkpoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// briefly describes tombstones up to the first error.
func briefly(removes iter.Seq2[*action.Remove, error]) (all []string) {
	for r, err := range removes {
		if err != nil {
			return append(all, "error")
		}
		text := r.Path + " " + r.DeletionVector.UniqueID()
		if r.DeletionTimestamp != nil {
			text += fmt.Sprint(" ", *r.DeletionTimestamp)
		}
		all = append(all, text)
	}
	return all
}

// upToError collects tombstones. nil stands for an error.
func upToError(removes iter.Seq2[*action.Remove, error]) (all []*action.Remove) {
	for r, err := range removes {
		if err != nil {
			return append(all, nil)
		}
		all = append(all, r)
	}
	return all
}

func checkBriefRemoves(t *testing.T, brief, whole iter.Seq2[*action.Remove, error]) {
	t.Helper()
	if got, want := briefly(brief), briefly(whole); !slices.Equal(got, want) {
		t.Errorf("brief tombstones:\n got %q\nwant %q", got, want)
	}
}

func TestRemovesFromColumnsAgreeWithTheParser(t *testing.T) {
	str := arrow.BinaryTypes.String
	long := arrow.PrimitiveTypes.Int64
	vector := group("storageType", str, "pathOrInlineDv", str, "offset", arrow.PrimitiveTypes.Int32)
	noOffset := group("storageType", str, "pathOrInlineDv", str)
	tests := []struct {
		field string
		typ   arrow.DataType
		value string
	}{
		{"deletionTimestamp", long, `-5`},
		{"deletionTimestamp", arrow.PrimitiveTypes.Int32, `5`},
		{"deletionTimestamp", arrow.PrimitiveTypes.Float64, `5.5`},
		{"deletionTimestamp", str, `"soon"`},
		{"deletionTimestamp", group("a", long), `{"a":1}`},
		{"deletionVector", vector, `{"storageType":"u","pathOrInlineDv":"x","offset":3}`},
		{"deletionVector", vector, `{"storageType":"i","pathOrInlineDv":"x"}`},
		{"deletionVector", vector, `{"storageType":"u","pathOrInlineDv":"x","offset":-1}`},
		{"deletionVector", vector, `{"storageType":"u"}`},
		{"deletionVector", vector, `{}`},
		{"deletionVector", noOffset, `{"storageType":"p","pathOrInlineDv":"x"}`},
		{"deletionVector", group("other", str), `{"other":"x"}`},
		{"deletionVector", str, `"x"`},
		{"tags", arrow.MapOf(str, str), `[{"key":"a","value":"b"}]`},
		{"partitionValues", arrow.MapOf(str, str), `[{"key":"a","value":null},{"key":"b","value":""}]`},
		{"partitionValues", arrow.MapOf(str, str), `[]`},
		{"dataChange", arrow.FixedWidthTypes.Boolean, `false`},
		{"extendedFileMetadata", arrow.FixedWidthTypes.Boolean, `false`},
		{"size", long, `1`},
		{"baseRowId", long, `2`},
		{"defaultRowCommitVersion", long, `3`},
		{"stats", str, `"{}"`},
		{"stats", arrow.BinaryTypes.Binary, `"/w=="`},
		{"unknown", arrow.ListOf(long), `[1,2]`},
	}
	for _, tt := range tests {
		t.Run(tt.value, func(t *testing.T) {
			columns := group("add", group("path", str), "remove", group("path", str, tt.field, tt.typ))
			rows := fmt.Sprintf(`[{"add":{"path":"1.parquet"}}, {"remove":{"path":"2.parquet"}},
				{"remove":{"path":"7.parquet",%q:%s}}, {"add":{"path":"3.parquet"}},
				{"remove":{"path":"4.parquet",%[1]q:%[2]s}}, {"remove":{"path":"../5.parquet"}}]`, tt.field, tt.value)
			c := opened(t, storeWith(t, parquetFile(t, columns, rows)))
			parsed := func(yield func(*action.Remove, error) bool) {
				for line, err := range c.Removes(t.Context(), endsInSeven) {
					var a action.Action
					if err == nil {
						a, err = action.Parse(line)
					}
					remove, _ := a.(*action.Remove)
					if !yield(remove, err) {
						return
					}
				}
			}
			checkBriefRemoves(t, c.BriefRemoves(t.Context(), endsInSeven), parsed)
			if diff := cmp.Diff(upToError(parsed), upToError(c.ParsedRemoves(t.Context(), endsInSeven))); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// withTombstones returns a table whose checkpoint has nothing but tombstones, and the size of that checkpoint.
func withTombstones(t *testing.T, n int, o checkpoint.WriteOptions) (*growingTable, int64) {
	rnd := rand.New(rand.NewPCG(1, 1))
	g := newGrowingTable(t, rnd, 1)
	var removes []action.Action
	for i := range int64(n) {
		var path []byte
		for range 64 {
			path = fmt.Appendf(path, "%x", rnd.Uint64())
		}
		removes = append(removes, &action.Remove{Path: string(path), DeletionTimestamp: &i})
	}
	g.commit(removes...)
	last, err := g.checkpoint(g.store, o)
	if err != nil {
		t.Fatal(err)
	}
	return g, last.SizeInBytes
}

func TestBriefRemovesGoOnAfterDamage(t *testing.T) {
	g, _ := withTombstones(t, 30, checkpoint.WriteOptions{RowGroupRows: 10})
	parquettest.DamageActions(t, g.store, topLevel(t, g.store), 0, "remove.deletionTimestamp")
	checkBriefRemoves(t, snapshot(t, g.store).BriefRemoves(t.Context()), snapshot(t, g.plain).Removes(t.Context()))
}

func TestClassicCheckpointReadsTombstonesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := checkpoint.WriteOptions{RowGroupRows: 50}
		g, size := withTombstones(t, 4000, o)
		g.add(1)
		remote := storetest.Distant(g.store)
		state, err := snapshot(t, remote).StateSinceCheckpoint(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		trips, sent := remote.Trips(func() { _, err = checkpoint.Write(t.Context(), g.store, state, o) })
		var read int64
		for _, r := range sent {
			read += r.Bytes
		}
		if err != nil || read > size || trips > 3 {
			t.Errorf("%d bytes were read of %d, in %d round trips: %v", read, size, trips, err)
		}
	})
}

func countLines(lines iter.Seq2[[]byte, error]) (n int, err error) {
	for line, err := range lines {
		if err == nil {
			_, err = action.Parse(line)
		}
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func TestCheckedLiveActionsFindDamageInTheSchemaOfTombstones(t *testing.T) {
	const tombstones = 3
	g, size := withTombstones(t, tombstones, checkpoint.WriteOptions{})
	sound := opened(t, g.store)
	all, _ := countLines(sound.CheckedActions(t.Context()))
	if live, err := countLines(sound.CheckedLiveActions(t.Context())); err != nil || live != all-tombstones {
		t.Errorf("%d of %d actions are live: %v", live, all, err)
	}
	file, _, err := g.store.Get(t.Context(), topLevel(t, g.store), size)
	if err != nil {
		t.Fatal(err)
	}
	from := bytes.Index(file, []byte("remove"))
	for i := range bytes.Index(file[from:], []byte("partitionValues")) {
		damaged := bytes.Clone(file)
		damaged[from+i] ^= 2
		store := storeWith(t, damaged)
		c, err := checkpoint.Open(t.Context(), store, topLevels(t, store), checkpoint.Options{})
		if err != nil {
			continue
		}
		_, want := countLines(c.CheckedActions(t.Context()))
		if _, err := countLines(c.CheckedLiveActions(t.Context())); err == nil && want != nil {
			t.Errorf("byte %d: no error, want %v", i, want)
		}
		c.Close()
	}
}

func TestTombstoneOutsideTheTableIsNotCopied(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 1)
	state, err := snapshot(t, g.store).State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	state.Removes = func(yield func(*action.Remove, error) bool) { yield(&action.Remove{Path: "../1.parquet"}, nil) }
	if _, err := checkpoint.Write(t.Context(), g.store, state, checkpoint.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	g.add(1)
	if _, err := g.checkpoint(g.store, checkpoint.WriteOptions{}); !errors.Is(err, checkpoint.ErrCorrupt) {
		t.Errorf("got %v, want a corrupt checkpoint", err)
	}
}
