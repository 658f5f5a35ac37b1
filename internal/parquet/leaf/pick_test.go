package leaf

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/klauspost/compress/snappy"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// A pageForm says how the pages of a pickable are written.
type pageForm struct {
	fragment   int // bytes that Snappy compresses by themselves; 0 means no compression
	physical   Physical
	dictionary bool
	nulls      bool
	unchecked  bool
}

// A pickable is a chunk of two pages, and the values of its rows.
type pickable struct {
	pageForm
	data   []byte
	chunk  Chunk
	values [][]byte // nil for NULL
	marks  Bookmarks
}

func newPickable(rnd *rand.Rand, form pageForm, pageBytes int) *pickable {
	p := &pickable{pageForm: form, chunk: Chunk{Node: &Node{Physical: form.physical}}}
	var plain, levels, indexes []byte
	for number := uint32(0); len(plain) < pageBytes; number++ {
		for form.nulls && rnd.IntN(3) == 0 {
			levels = append(levels, 1<<1, byte(rnd.IntN(2)))
			p.values = append(p.values, nil)
		}
		value := binary.LittleEndian.AppendUint64(nil, rnd.Uint64N(1e6))
		if form.physical == ByteArray {
			value = fmt.Appendf(nil, `{"id":%d,"name":"%x"}`, rnd.IntN(1e6), rnd.Uint64())
			value = bytes.Repeat(value, rnd.IntN(4)+rnd.IntN(3000)/2999*4000) // a few span several fragments
			plain = binary.LittleEndian.AppendUint32(plain, uint32(len(value)))
		}
		plain = append(plain, value...)
		levels = append(levels, 1<<1, 2)
		indexes = binary.LittleEndian.AppendUint32(append(indexes, 1<<1), number)
		p.values = append(p.values, value)
	}
	body, encoding := plain, EncodingPlain
	if form.dictionary {
		p.appendPage(DictionaryPage, EncodingPlain, len(indexes)/5, plain)
		body, encoding = append([]byte{32}, indexes...), EncodingRLEDictionary
	}
	if form.nulls {
		p.chunk.Node.Def = 2
		body = slices.Concat(binary.LittleEndian.AppendUint32(nil, uint32(len(levels))), levels, body)
	}
	for range 2 {
		at := p.appendPage(DataPage, encoding, len(p.values), body)
		p.chunk.pages = append(p.chunk.pages, location{First: p.chunk.Entries, Rows: int64(len(p.values)), at: at})
		p.chunk.Entries += int64(len(p.values))
	}
	p.values = slices.Repeat(p.values, 2)
	p.marks.Attach(nil, &p.chunk)
	return p
}

func (p *pickable) appendPage(kind PageKind, encoding Encoding, entries int, body []byte) ahead.Range {
	stored := body
	if p.fragment > 0 {
		p.chunk.codec = CodecSnappy
		stored = binary.AppendUvarint(nil, uint64(len(body)))
		for fragment := range slices.Chunk(body, p.fragment) {
			block := snappy.Encode(nil, fragment)
			_, header := binary.Uvarint(block)
			stored = append(stored, block[header:]...)
		}
	}
	fields := func(numbers ...int) {
		for _, n := range numbers {
			p.data = binary.AppendVarint(append(p.data, 0x15), int64(n))
		}
	}
	fields(int(kind), len(body), len(stored))
	next := map[PageKind]byte{DataPage: 0x2c, DictionaryPage: 0x4c}[kind] // begins field 5 or 7
	if !p.unchecked {
		fields(int(int32(crc32.ChecksumIEEE(stored))))
		next -= 0x10
	}
	p.data = append(p.data, next)
	fields(entries, int(encoding), int(EncodingRLE))
	p.data = slices.Concat(p.data, []byte{0, 0}, stored)
	at := ahead.Range{Offset: p.chunk.Bytes, Bytes: int64(len(p.data)) - p.chunk.Bytes}
	p.chunk.Bytes += at.Bytes
	p.chunk.uncompressed += int64(len(body))
	return at
}

// pick returns the values of rows, or nil if they need a Column.
func (p *pickable) pick(mem memory.Allocator, data []byte, rows ...int64) (values [][]byte, _ error) {
	f := &File{r: bytes.NewReader(data), lim: Limits{}.withDefaults()}
	c, err := f.Pick(&p.chunk, rows, mem)
	if c == nil {
		return nil, err
	}
	defer c.Close()
	var e Entries
	defer e.Release()
	values = make([][]byte, len(rows))
	for i := range rows {
		if err := c.Read(&e, Selection{Entries: 1}); err != nil {
			return nil, err
		}
		if e.Values() > 0 {
			values[i] = bytes.Clone(e.Bytes(0))
		}
	}
	return values, nil
}

// check fails the test if picked rows are wrong. It reports whether they were picked.
func (p *pickable) check(t *testing.T, data []byte, rows ...int64) bool {
	t.Helper()
	got, err := p.pick(arrowtest.Allocator(t), data, rows...)
	if err != nil {
		t.Error(err)
	}
	for i, value := range got {
		if want := p.values[rows[i]]; !bytes.Equal(value, want) || (value == nil) != (want == nil) {
			t.Errorf("row %d is %.40q, want %.40q", rows[i], value, want)
		}
	}
	return got != nil
}

func (p *pickable) randomRows(rnd *rand.Rand) (rows []int64) {
	for range 1 << rnd.IntN(4) {
		rows = append(rows, rnd.Int64N(p.chunk.Entries))
	}
	slices.Sort(rows)
	return slices.Compact(rows)
}

func TestPickFindsTheValuesOfRows(t *testing.T) {
	for i := range 32 {
		form := pageForm{
			fragment:   []int{0, 64 << 10, 128 << 10, 1 << 30}[i%4],
			physical:   []Physical{ByteArray, Int64}[i/4%2],
			dictionary: i/8%2 == 1,
			nulls:      i/16 == 1,
		}
		t.Run(fmt.Sprintf("%+v", form), func(t *testing.T) {
			p := newPickable(rand.New(rand.NewPCG(uint64(i), 1)), form, 400<<10)
			if i%3 == 0 {
				p.chunk.Forget()
			}
			var readers sync.WaitGroup
			defer readers.Wait()
			for seed := range uint64(2) {
				readers.Go(func() {
					rnd := rand.New(rand.NewPCG(seed, uint64(i)))
					for range 10 {
						if rows := p.randomRows(rnd); !p.check(t, p.data, rows...) && form.fragment <= 64<<10 {
							t.Errorf("rows %v weren't picked", rows)
						}
					}
				})
			}
		})
	}
}

// Invariant 3.
func TestBookmarksLimitWhatIsReadAndChecked(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for _, form := range []pageForm{
		{fragment: 64 << 10, physical: ByteArray},
		{fragment: 64 << 10, physical: Int64},
		{physical: ByteArray, nulls: true},
	} {
		p := newPickable(rnd, form, 1<<20)
		page := p.chunk.pages[0]
		p.check(t, p.data, page.Rows/2)
		p.check(t, p.data, page.Rows-1)
		var rows []int64 // by the numbers of their values
		for row, value := range p.values[:page.Rows] {
			if value != nil {
				rows = append(rows, int64(row))
			}
		}
		var counter ValueCounter
		for _, mark := range p.chunk.marks.get(0).marks {
			for _, row := range rows[max(int(mark.value)-2, 0):min(int(mark.value)+1, len(rows))] {
				part := p.chunk.PickedRanges(nil, row, &counter)[0]
				only := make([]byte, len(p.data))
				copy(only[part.Offset:][:part.Bytes], p.data[part.Offset:])
				if !p.check(t, only, row) || part.Bytes > page.at.Bytes/2 {
					t.Errorf("%+v: row %d needs more than %d of %d bytes", form, row, part.Bytes, page.at.Bytes)
				}
				only[part.Offset+rnd.Int64N(part.Bytes)] ^= 1
				if p.check(t, only, row) {
					t.Errorf("%+v: row %d was picked from a damaged part", form, row)
				}
			}
		}
		if p.marks.Bytes() == 0 {
			t.Error("the bookmarks count no memory")
		}
	}
}

func TestValueCounterContinuesWithinAPage(t *testing.T) {
	// Two runs of ten levels each.
	valuesFirst := &markedPage{defs: newHybrid([]byte{10 << 1, 1, 10 << 1, 0}, 1)}
	nullsFirst := &markedPage{defs: newHybrid([]byte{10 << 1, 0, 10 << 1, 1}, 1)}
	var counter ValueCounter
	check := func(page *markedPage, entry, want int) {
		t.Helper()
		if got := counter.before(page, entry, 1); got != want {
			t.Errorf("%d values before entry %d, want %d", got, entry, want)
		}
	}
	check(valuesFirst, 4, 4)
	check(valuesFirst, 15, 10)
	check(valuesFirst, 3, 3)
	check(nullsFirst, 12, 2)
	clear(nullsFirst.defs.buf) // a count from the start would now fail
	check(nullsFirst, 12, 2)
	check(nullsFirst, 19, 9)
}

// Invariants 1 and 2.
func FuzzPick(f *testing.F) {
	for seed := range 200 {
		f.Add(uint64(seed), uint32(seed%40+seed/160*seed*997), byte(1<<(seed%7)))
	}
	f.Fuzz(func(t *testing.T, seed uint64, at uint32, flipped byte) {
		rnd := rand.New(rand.NewPCG(seed, 3))
		p := newPickable(rnd, pageForm{
			fragment:   rnd.IntN(3) << 16,
			physical:   []Physical{ByteArray, Int64}[rnd.IntN(2)],
			dictionary: rnd.IntN(2) == 0,
			nulls:      rnd.IntN(2) == 0,
			unchecked:  true,
		}, 1000<<rnd.IntN(9))
		if rnd.IntN(2) == 0 {
			p.chunk.Forget()
		}
		for range 4 { // the bookmarks of either file meet the other
			p.data[at%uint32(len(p.data))] ^= flipped
			if _, err := p.pick(arrowtest.Allocator(t), p.data, p.randomRows(rnd)...); err != nil {
				known(t, err)
			}
		}
	})
}
