package encoder

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

const (
	// maxPageRows keeps the page index useful for columns whose values take little space.
	maxPageRows = 20 << 10
	// maxPageBytes keeps the sizes of a page within the 32 bits of its header, even if compression expands it.
	maxPageBytes = 1536 << 20
)

// A page is a data page. The Writer fills it, then encode runs, and after done is closed the page is read-only.
type page struct {
	group  *rowGroup
	chunk  *chunk
	column *leafColumn
	*buffers
	entries, rows int
	last          bool // the last page of its chunk
	full          bool // its section has ended
	raw           int  // rawBytes when the page was full

	turn   <-chan struct{} // closed when the previous page no longer needs the chunk; nil if there is no need to wait
	passed chan struct{}   // the next page's turn; nil unless the page is encoded in a goroutine
	done   chan struct{}

	encoded
	encoding leaf.Encoding
	nulls    int // entries without a value
	bounds   bounds
	growth   int // bytes by which the page enlarged the dictionary in the file
	memory   int // the same for the chunk's memory
	err      error
}

// encoded is a page as the file has it.
type encoded struct {
	bytes        []byte // with the header
	uncompressed int    // size with the header
}

// buffers hold the entries of a page until it is encoded.
type buffers struct {
	values
	def []uint8 // empty if all entries have a value
	rep []uint8
}

func (b *buffers) memory() int { return b.values.memory() + cap(b.def) + cap(b.rep) }

// numberBuffers and stringBuffers pool the buffers of full pages. The first page of a column grows its own, so that
// many small files take little memory.
var (
	numberBuffers freelist.Pool[buffers]
	stringBuffers freelist.Pool[buffers]
)

// maxPooledBytes is the maximum size of buffers that are reused.
const maxPooledBytes = 4 << 20

func (c *leafColumn) pool() *freelist.Pool[buffers] {
	if c.asBytes() {
		return &stringBuffers
	}
	return &numberBuffers
}

// rawBytes returns the size of the values in PLAIN encoding, plus a bit for each level.
func (p *page) rawBytes() int { return p.plainBytes(p.column) + (len(p.def)+len(p.rep))/8 }

// scratch is the memory for encoding one page.
type scratch struct {
	indexes          []uint32
	distinct         []int
	body, compressed []byte    // before and after compression
	scattered        scattered // the end of body
	compressor
}

var scratches freelist.Pool[scratch]

// Cores limits the pages that some writers encode at once, because each page then has a scratch. nil means no limit.
type Cores chan struct{}

// NewCores returns a limit under which the scratches take about the given memory.
func NewCores(bytes int64) Cores {
	const (
		scratchBytes = 1 << 20 // with the state of a codec
		least        = 4
	)
	return make(Cores, min(max(bytes/scratchBytes, least), maxRunningPages))
}

// encode encodes the page and releases its buffers. The last page of a chunk also completes the chunk.
func (p *page) encode(o *Options, cores Cores) {
	defer catch(&p.err)
	c := p.column
	p.nulls, p.bounds = p.entries-p.count(), boundsOfNumbers(p.numbers, c)
	if p.turn != nil {
		<-p.turn
	}
	if cores != nil { // from here on the page waits for no other, so each holder of a core makes progress
		cores <- struct{}{}
		defer func() { <-cores }()
	}
	s := scratches.Get() // only now, because many pages may wait
	width, indexed := p.useChunk(s, o)
	if c.asBytes() && indexed {
		p.bounds = boundsOfStrings(&p.values, s.distinct, c)
	} else if c.asBytes() {
		p.bounds = boundsOfStrings(&p.values, nil, c)
	}
	p.chunk.widen(&p.bounds, c)
	p.bounds.shorten(c)

	body := s.body[:0]
	if c.rep > 0 {
		body = p.appendLevels(body, p.rep, c.rep, o)
	}
	repBytes := len(body)
	if c.def > 0 {
		for i, d := range p.def {
			p.def[i] = min(d, c.def) // undecided entries have a value
		}
		body = p.appendLevels(body, p.def, c.def, o)
	}
	levelBytes := len(body)
	if indexed {
		p.encoding = o.indexEncoding()
		body = appendHybrid(append(body, byte(width)), s.indexes, width)
	} else {
		p.encoding = c.Encoding
		body = p.appendEncoded(body, c.Encoding, c)
	}
	s.body = body
	s.scattered = scattered{}
	if p.encoding == leaf.EncodingPlain {
		s.scattered = scatteredIn(p.numbers, c)
	}
	if o.PagesV2 {
		p.encoded, p.err = p.encodeV2(s, repBytes, levelBytes)
	} else {
		p.encoded, p.err = p.encodeV1(s)
	}
	if p.last && p.err == nil {
		p.err = p.chunk.complete(s, o)
	}

	if b := p.buffers; b.memory() <= maxPooledBytes {
		scratches.Put(s)
		if !p.last || b.memory() >= o.PageBytes {
			b.truncate(0)
			b.def, b.rep = b.def[:0], b.rep[:0]
			c.pool().Put(b)
		}
	}
	p.buffers = nil
}

// useChunk does the work that the pages of a chunk have to do in order: it adds the values to the dictionary and to the
// Bloom filter. If the page uses the dictionary, s has its indexes, each of width bits.
func (p *page) useChunk(s *scratch, o *Options) (width uint, indexed bool) {
	if p.passed != nil {
		defer close(p.passed)
	}
	k, c := p.chunk, p.column
	size, memory := k.dictionary.plainBytes(c), k.memory()
	if c.Bloom != (BloomFilter{}) {
		k.hashes = appendHashes(k.hashes, &p.values, c)
	}
	if c.Dictionary != NoDictionary && !k.gaveUp {
		indexed = k.dictionary.index(p, s, o.DictionaryBytes)
		k.gaveUp, k.indexed = !indexed, k.indexed || indexed
	}
	p.growth, p.memory = k.dictionary.plainBytes(c)-size, k.memory()-memory
	return k.dictionary.width(), indexed
}

// appendLevels appends levels up to most. If levels is empty, all entries have the level most.
func (p *page) appendLevels(dst []byte, levels []uint8, most uint8, o *Options) []byte {
	start, width := len(dst), uint(bits.Len8(most))
	if !o.PagesV2 {
		dst = append(dst, 0, 0, 0, 0)
	}
	if len(levels) == 0 {
		dst = appendRun(dst, uint32(most), p.entries, width)
	} else if bytes.Equal(levels[1:], levels[:len(levels)-1]) { // all are the same
		dst = appendRun(dst, uint32(levels[0]), p.entries, width)
	} else {
		dst = appendHybrid(dst, levels, width)
	}
	if !o.PagesV2 {
		putLength(dst, start)
	}
	return dst
}

func (p *page) encodeV1(s *scratch) (encoded, error) {
	return s.seal(leaf.DataPage, p.column, 0, func(t *thrift) {
		t.begin(5)
		t.i32(1, p.entries)
		t.i32(2, int(p.encoding))
		t.i32(3, int(leaf.EncodingRLE))
		t.i32(4, int(leaf.EncodingRLE))
		t.end()
	})
}

func (p *page) encodeV2(s *scratch, repBytes, levelBytes int) (encoded, error) {
	return s.seal(leaf.DataPageV2, p.column, levelBytes, func(t *thrift) {
		t.begin(8)
		t.i32(1, p.entries)
		t.i32(2, p.nulls)
		t.i32(3, p.rows)
		t.i32(4, int(p.encoding))
		t.i32(5, levelBytes-repBytes)
		t.i32(6, repBytes)
		t.bool(7, p.column.Codec != leaf.CodecUncompressed && len(s.body) > levelBytes) // is_compressed
		t.end()
	})
}

// seal compresses s.body except for its first keep bytes, and puts parquet.thrift's PageHeader in front. describe
// writes the part of the header that depends on the kind of page.
func (s *scratch) seal(kind leaf.PageKind, c *leafColumn, keep int, describe func(*thrift)) (_ encoded, err error) {
	stored := s.body
	if c.Codec != leaf.CodecUncompressed && len(s.body) > keep {
		stored = append(s.compressed[:0], s.body[:keep]...)
		if s.scattered.count > 0 && c.Codec == leaf.CodecZstd && c.Level == nil {
			stored = s.appendFrame(stored, s.body[keep:], s.scattered)
		} else if stored, err = s.compress(stored, s.body[keep:], c.Codec, c.level()); err != nil {
			return encoded{}, fmt.Errorf("compressing column %s: %w", c.path, err)
		}
		s.compressed = stored
	}
	t := thrift{buf: make([]byte, 0, 64)}
	t.i32(1, int(kind))
	t.i32(2, len(s.body))
	t.i32(3, len(stored))
	t.i32(4, int(int32(crc32.ChecksumIEEE(stored))))
	describe(&t)
	header := t.finish()
	return encoded{bytes: slices.Concat(header, stored), uncompressed: len(header) + len(s.body)}, nil
}

// indexEncoding returns the encoding of pages that use the dictionary.
func (o *Options) indexEncoding() leaf.Encoding {
	if o.Version1 {
		return leaf.EncodingPlainDictionary
	}
	return leaf.EncodingRLEDictionary
}

// dictionaryEncoding returns the encoding of the dictionary itself.
func (o *Options) dictionaryEncoding() leaf.Encoding {
	if o.Version1 {
		return leaf.EncodingPlainDictionary
	}
	return leaf.EncodingPlain
}

// A chunk is a leaf column in one row group.
type chunk struct {
	column *leafColumn
	pages  []*page

	// Only the page whose turn it is uses the following fields.
	dictionary dictionary
	indexed    bool // a page uses the dictionary
	gaveUp     bool // no further page uses it
	hashes     []uint64

	mu     sync.Mutex // protects bounds while pages are being encoded
	bounds bounds     // exact, unlike those of the pages

	// The last page sets these.
	dictionaryPage encoded
	bloomFilter    []byte
}

// widen makes the bounds of the chunk include those of a page.
func (k *chunk) widen(b *bounds, c *leafColumn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.bounds.merge(b, c)
}

// open returns the page that is being filled, or nil.
func (k *chunk) open() *page {
	if n := len(k.pages); n > 0 && !k.pages[n-1].last {
		return k.pages[n-1]
	}
	return nil
}

func (k *chunk) memory() int { return k.dictionary.memory() + 8*cap(k.hashes) }

// complete encodes the dictionary and the Bloom filter.
func (k *chunk) complete(s *scratch, o *Options) (err error) {
	c, d := k.column, &k.dictionary
	if c.Bloom != (BloomFilter{}) {
		k.bloomFilter = c.Bloom.encode(k.hashes)
	}
	if k.indexed {
		d.complete(c)
		s.body = d.appendPlain(s.body[:0], c)
		s.scattered = scatteredIn(d.numbers, c)
		k.dictionaryPage, err = s.seal(leaf.DictionaryPage, c, 0, func(t *thrift) {
			t.begin(7)
			t.i32(1, d.count())
			t.i32(2, int(o.dictionaryEncoding()))
			t.end()
		})
	}
	k.dictionary, k.hashes = dictionary{}, nil
	return err
}

// catch turns a panic into an error. Arrays whose offsets or lengths don't fit their buffers cause panics.
func catch(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("invalid Arrow array: %v", r)
	}
}
