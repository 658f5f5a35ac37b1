package keys

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

func TestEachFormOfIndexHasItsSizeAndFindsTheSameRows(t *testing.T) {
	const n = 10_000
	integer := func(i int) digest { return digestOf(binary.LittleEndian.AppendUint64(nil, uint64(i))) }
	pair := func(a, b int) digest {
		return digestOf(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, uint64(a)), uint32(b)))
	}
	for _, tt := range []struct {
		name        string
		bytesPerRow int64
		key         func(row int) digest
	}{
		{"one key", 8, func(int) digest { return integer(7) }},
		{"ascending with repeats", 8, func(i int) digest { return integer(5 + i/3) }},
		{"shuffled", 14, func(i int) digest { return integer(i * 7919 % n) }},
		{"negative", 14, func(i int) digest { return integer(i - n/2) }},
		{"a late NULL, which isn't 0", 23, func(i int) digest {
			if i == n-1 {
				return digest{kind: nullKey}
			}
			return integer(i)
		}},
		{"ascending pairs", 17, func(i int) digest { return pair(i/7, i%7) }},
		{"ascending pairs with long runs", 23, func(i int) digest { return pair(i/100, i%100) }},
		{"equal heads", 23, func(i int) digest { return digestOf(fmt.Append(nil, "customer", i)) }},
		{"ascending, but of another length", 8, func(i int) digest {
			return digestOf(binary.LittleEndian.AppendUint32(nil, uint32(i)))
		}},
	} {
		file, digests := newIndex(n), make([]digest, n)
		for row := range digests {
			digests[row] = tt.key(row)
		}
		if bytes := file.add(digests[:n/3]).add(digests[n/3:]).finish().Bytes(); bytes > n*tt.bytesPerRow+32 {
			t.Errorf("%s: %d bytes", tt.name, bytes)
		}
		for _, size := range []int{0, 1, 100, 2 * n} { // the smaller side is looked up in the larger
			var keys []digest
			numbers := map[digest]int32{}
			for i := range size {
				for _, d := range []digest{integer(i), digests[i*31%n]}[:2-size/(2*n)] {
					if _, ok := numbers[d]; !ok && d.kind != nullKey {
						numbers[d], keys = int32(len(keys)), append(keys, d)
					}
				}
			}
			var want []Match
			for row, d := range digests {
				if key, ok := numbers[d]; ok {
					want = append(want, Match{int64(row), key})
				}
			}
			if got, certain := file.join(newIndex(len(keys)).add(keys).finish()); !certain || !slices.Equal(got, want) {
				t.Errorf("%s, %d keys: %d matches, want %d", tt.name, len(keys), len(got), len(want))
			}
		}
	}
}

func TestOneSearchIndexesALimitedNumberOfRows(t *testing.T) {
	s := NewSearch(NewSet(nil, 0), SearchOptions{Cache: filecache.New(budget.New(0, 0).Rows)})
	for i, want := range []int{0, 0, 1, 1} {
		if got := s.searchesBeforeIndex(maxEagerRows / 2); got != want {
			t.Errorf("file %d is indexed after %d searches, want %d", i, got, want)
		}
	}
}

func TestFirstSearchIndexesLess(t *testing.T) {
	disk, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	for _, tt := range []struct {
		store logstore.Store
		keys  int
		want  int64
	}{{disk, 1, 0}, {disk, 100, 0}, {&storetest.Mem{}, 1, maxEagerRows}, {&storetest.Mem{}, 100, maxFirstEagerRows}} {
		s := &Search{set: &Set{len: tt.keys}}
		s.o = SearchOptions{Source: rows.Source{Table: tt.store}, Cache: filecache.New(budget.New(0, 0).Rows)}
		if first, second := s.mostEagerRows(), s.mostEagerRows(); first != tt.want || second != maxEagerRows {
			t.Errorf("%T, %d keys: %d and then %d rows, want %d at first", tt.store, tt.keys, first, second, tt.want)
		}
	}
}

func TestDifferentKeysHaveDifferentDigests(t *testing.T) {
	const uuid = "0a1b2c3d-0000-4000-8000-00000000000f"
	packed, _ := packUUID([]byte(uuid))
	seen := map[digest]string{}
	keys := []string{"", "\x00", "a", "a\x00", uuid, strings.ToUpper(uuid), string(packed[:]), uuid[:34], uuid + "00"}
	for i := range uuid {
		keys = append(keys, uuid[:i]+"g"+uuid[i+1:])
	}
	for _, key := range keys {
		d := digestOf([]byte(key))
		if other, ok := seen[d]; ok {
			t.Errorf("%q and %q have one digest", key, other)
		}
		seen[d] = key
	}
	if digestOf([]byte(uuid)).kind != uuidKey {
		t.Error("a UUID is hashed")
	}
	if digestOf([]byte(uuid[:34])).kind != hashedKey {
		t.Error("the beginning of a UUID is packed")
	}
}

func TestOneHashedKeyMakesAJoinUncertain(t *testing.T) {
	short := digestOf([]byte("short"))
	hashed := digestOf([]byte(strings.Repeat("long ", 20)))
	for _, digests := range [][]digest{{short, hashed}, {hashed, short}} {
		x := newIndex(len(digests)).add(digests).finish()
		if matches, certain := x.join(x); certain || len(matches) != len(digests) {
			t.Errorf("%v has the matches %v, certain: %t", digests, matches, certain)
		}
	}
}

// TestEqualHashesAreNoMatch plants a collision: in the index, every row has the hash of the long key.
func TestEqualHashesAreNoMatch(t *testing.T) {
	const longText, name = 7, "00000000-0000-4000-8000-000000000000.parquet"
	mem := arrowtest.Allocator(t)
	column, keys := arrayOf(mem, arrow.BinaryTypes.String, []int{1, longText, 2}),
		arrayOf(mem, arrow.BinaryTypes.String, []int{longText})
	defer releaseAll([]arrow.Array{column, keys})
	data := writeParquet(t, []arrow.Field{{Name: "id", Type: column.DataType(), Nullable: true}}, []arrow.Array{column})
	contents, store := make([]byte, data.Len()), &storetest.Mem{}
	if _, err := data.ReadAt(contents, 0); err != nil {
		t.Fatal(err)
	}
	if err := store.Put(t.Context(), name, contents); err != nil {
		t.Fatal(err)
	}
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"id","type":"string","nullable":true,"metadata":{}}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	s, _ := searchFor(t, table, []string{"id"}, []arrow.Array{keys}, mem)
	s = NewSearch(s.set, SearchOptions{
		Schema: table, Source: rows.Source{Table: store}, Cache: filecache.New(budget.New(0, 0).Rows),
	})
	s.o.Cache.BuildIndex(t.Context(), name, s.variant, 0, 0, func() any {
		return newIndex(3).add(slices.Repeat([]digest{digestOf([]byte(someTexts[longText]))}, 3)).finish()
	})
	// The second file claims to have fewer rows than it has. Its index has all of them.
	for _, add := range []*action.Add{{Path: name}, {Path: name, Stats: `{"numRecords":1}`}} {
		if got, _, err := s.Live(t.Context(), add); err != nil || !slices.Equal(got, []Match{{Row: 1}}) {
			t.Errorf("%v, %v", got, err)
		}
		s.o.Cache.Clear()
	}
}
