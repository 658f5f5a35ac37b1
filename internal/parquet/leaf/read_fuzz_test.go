package leaf

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

var fuzzLimits = Limits{MaxPageBytes: 1 << 16, MaxRows: 1 << 10, RunBytes: 1 << 8}

// fuzzedBytes is the most that a buffer of values may have within fuzzLimits.
const fuzzedBytes = 4 << 20

// FuzzReadRows reads some rows of damaged files. Bit i of selection chooses row i, and the bits repeat. Invariant 1.
// Invariant 2. Invariant 5.
func FuzzReadRows(f *testing.F) {
	ways := selectiveWriters()
	for _, name := range slices.Sorted(maps.Keys(ways)) {
		data := oddFile(f, 30, 0.3, ways[name]...)
		for _, form := range forms {
			f.Add(data, uint64(0xf0f3_0001_4c65_8d3a), uint8(form), uint8(4*form), form%2 == 0)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, selection uint64, form, callRows uint8, located bool) {
		file, err := Open(bytes.NewReader(data), int64(len(data)), fuzzLimits)
		if err != nil {
			known(t, err)
			return
		}
		mem := boundedAllocator{arrowtest.Allocator(t), t}
		read := selectiveRead{form: forms[int(form)%len(forms)], located: located, callRows: []int{1 + int(callRows)}}
		for group := range file.RowGroups() {
			read.rows = nil
			for row := range file.GroupRows(group) {
				if selection>>(row%64)&1 == 1 {
					read.rows = append(read.rows, row)
				}
			}
			for _, node := range file.Leaves {
				checkDamagedRead(t, file, group, node, read, mem)
			}
		}
	})
}

// TestDamagedPagesOfSelectedRows flips bytes in each chunk, which the fuzzer would take long to find among all bytes of
// a file. Invariant 1. Invariant 2. Invariant 5.
func TestDamagedPagesOfSelectedRows(t *testing.T) {
	ways := selectiveWriters()
	for number, name := range slices.Sorted(maps.Keys(ways)) {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(allcases.Seed(), uint64(number)))
			mem := boundedAllocator{arrowtest.Allocator(t), t}
			good := oddFile(t, 100, 0.3, ways[name]...)
			whole, chunks := firstChunks(t, good)
			for _, chunk := range chunks {
				for range allcases.Share(40, 1000) {
					bad := bytes.Clone(good)
					bad[chunk.Offset+random.Int64N(chunk.Bytes)] ^= 1 << random.IntN(8)
					f, err := Open(bytes.NewReader(bad), int64(len(bad)), fuzzLimits)
					if err != nil {
						t.Fatal(err)
					}
					read := drawRead(random, forms[random.IntN(len(forms))], whole.GroupRows(0))
					checkDamagedRead(t, f, 0, f.Leaves[chunk.Node.Leaf], read, mem)
				}
			}
		})
	}
}

// checkDamagedRead compares a read of some rows with a whole one, if both succeed.
func checkDamagedRead(t *testing.T, f *File, group int, node *Node, read selectiveRead, mem memory.Allocator) {
	failed := func(err error) bool {
		if err != nil && !errors.Is(err, ErrIndex) {
			known(t, err)
		}
		return err != nil
	}
	chunks, err := f.Chunks(group, node)
	if failed(err) {
		return
	}
	got, err := read.run(f, chunks[0], mem)
	if failed(err) {
		return
	}
	all, err := readOurs(f, group, node.Leaf, 1<<10, mem)
	if failed(err) {
		return
	}
	// A read that jumps can't notice that the pages in between differ from the index.
	if read.located && failed(checkWholeIndex(f, chunks[0], mem)) {
		return
	}
	// Damage can move the end of a row to a page without the dictionary. A read of codes stops before that page.
	if read.form == Codes && node.Rep > 0 {
		return
	}
	if want := read.expected(all); !slices.Equal(got, want) {
		t.Errorf("row group %d, %s, %v: got %v, want %v", group, node, read, got, want)
	}
}

// checkWholeIndex reads all pages of a located chunk.
func checkWholeIndex(f *File, chunk Chunk, mem memory.Allocator) error {
	read := selectiveRead{form: Levels, located: true, callRows: []int{1 << 10}}
	for row := range f.GroupRows(chunk.Group) {
		read.rows = append(read.rows, row)
	}
	_, err := read.run(f, chunk, mem)
	return err
}

// A boundedAllocator fails the test if a buffer has more than fuzzedBytes.
type boundedAllocator struct {
	memory.Allocator
	t *testing.T
}

func (b boundedAllocator) check(size int) {
	if size > fuzzedBytes {
		b.t.Fatalf("a buffer of %d bytes", size)
	}
}

func (b boundedAllocator) Allocate(size int) []byte {
	b.check(size)
	return b.Allocator.Allocate(size)
}

func (b boundedAllocator) Reallocate(size int, old []byte) []byte {
	b.check(size)
	return b.Allocator.Reallocate(size, old)
}
