package objects

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// one is a backend with a single object. It counts requests.
type one struct {
	Backend
	data  []byte
	reads atomic.Int64
}

func (*one) Traits() Traits { return Traits{ReadsEarly: true} }

func (o *one) Stat(_ context.Context, key string) (logstore.Entry, error) {
	return logstore.Entry{Name: key, Size: int64(len(o.data)), ETag: "e"}, nil
}

func (o *one) Read(_ context.Context, _ string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error) {
	if etag != "e" {
		panic("a range of another object may be read")
	}
	o.reads.Add(1)
	return io.NopCloser(bytes.NewReader(o.data[offset : offset+n])), logstore.Entry{}, nil
}

func openOne(t *testing.T, size int) (*one, logstore.File) {
	o := &one{data: make([]byte, size)}
	r := rand.New(rand.NewPCG(1, uint64(size)))
	for i := range o.data {
		o.data[i] = byte(r.Uint32())
	}
	f, err := (&Folder{backend: o, prefix: "t/"}).Open(context.Background(), "x")
	if err != nil {
		t.Fatal(err)
	}
	return o, f
}

func TestRangesAreTheObjects(t *testing.T) {
	for _, size := range []int{0, 1, 1000, readAhead - 1, readAhead, readAhead + 1, maxCachedBytes + 3*readAhead} {
		o, f := openOne(t, size)
		r := rand.New(rand.NewPCG(2, uint64(size)))
		for range 200 {
			offset, n := r.Int64N(int64(size)+10), r.IntN(1<<(1+r.IntN(23)))
			want := make([]byte, n)
			wantN, wantErr := bytes.NewReader(o.data).ReadAt(want, offset)
			got := make([]byte, n)
			if gotN, err := f.ReadAt(got, offset); gotN != wantN || err != wantErr && n > 0 ||
				!bytes.Equal(got[:gotN], want[:wantN]) {
				t.Fatalf("size %d: %d bytes from %d: got %d, %v, want %d, %v",
					size, n, offset, gotN, err, wantN, wantErr)
			}
		}
	}
}

// Reading a parquet footer takes three short reads from the end, and small columns are adjacent. Either must take only
// one request.
func TestShortReadsShareRequests(t *testing.T) {
	o, f := openOne(t, 10<<20)
	size := f.Size()
	p := make([]byte, 100<<10)
	for _, r := range []struct {
		offset int64
		n      int
	}{{size - 8, 8}, {size - 8 - 5000, 5000}, {size - 20000, 12000}} {
		if _, err := f.ReadAt(p[:r.n], r.offset); err != nil {
			t.Fatal(err)
		}
	}
	if n := o.reads.Load(); n != 1 {
		t.Errorf("%d requests for a footer", n)
	}
	for i := range int64(5) {
		if _, err := f.ReadAt(p, i*int64(len(p))); err != nil {
			t.Fatal(err)
		}
	}
	if n := o.reads.Load(); n != 2 {
		t.Errorf("%d requests for a footer and five chunks", n)
	}
}

// breaking is a backend whose first responses break off halfway. left is the number of such responses.
type breaking struct {
	*one
	left int
}

func (b *breaking) Read(
	ctx context.Context, key string, offset, n int64, _ string,
) (io.ReadCloser, logstore.Entry, error) {
	if n < 0 {
		n = int64(len(b.data))
	}
	body, _, err := b.one.Read(ctx, key, offset, n, "e")
	if b.left > 0 {
		b.left--
		body = io.NopCloser(io.MultiReader(io.LimitReader(body, n/2), iotest.ErrReader(io.ErrUnexpectedEOF)))
	}
	return body, logstore.Entry{Name: key, Size: int64(len(b.data))}, err
}

func TestAnswersThatBreakOff(t *testing.T) {
	o, _ := openOne(t, 1000)
	for _, times := range []int{2, 100} {
		b := &breaking{o, times}
		s := &Folder{backend: b, prefix: "t/"}
		data, _, err := s.Get(t.Context(), "x", 1<<20)
		if lasting := times > 5; (err != nil) != lasting || !lasting && !bytes.Equal(data, o.data) {
			t.Errorf("Get after %d: %v", times, err)
		}
		b.left = times
		f, err := s.Open(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 500)
		if _, err := f.ReadAt(got, 250); (err != nil) != (times > 5) ||
			err == nil && !bytes.Equal(got, o.data[250:750]) {
			t.Errorf("ReadAt after %d: %v", times, err)
		}
	}
}

// flaky is a backend whose responses each deliver up to 300 bytes, and then break off. If stalls is set, the
// first one stalls instead, and the others are whole.
type flaky struct {
	*one
	stalls bool
	asked  int64 // bytes
}

func (f *flaky) Read(
	ctx context.Context, key string, offset, n int64, etag string,
) (io.ReadCloser, logstore.Entry, error) {
	first := f.asked == 0
	f.asked += n
	body, e, err := f.one.Read(ctx, key, offset, n, etag)
	if n <= 300 || f.stalls && !first {
		return body, e, err
	}
	end := iotest.ErrReader(io.ErrUnexpectedEOF)
	if f.stalls {
		end = waiting{ctx}
	}
	return io.NopCloser(io.MultiReader(io.LimitReader(body, 300), end)), e, err
}

// waiting is a body that sends nothing until the request is canceled.
type waiting struct{ ctx context.Context }

func (w waiting) Read([]byte) (int, error) {
	<-w.ctx.Done()
	return 0, w.ctx.Err()
}

func TestRangesContinueWhereTheyBrokeOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _ := openOne(t, 2000)
		b := &flaky{one: o}
		f, err := (&Folder{backend: b, prefix: "t/"}).Open(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 1000)
		_, err = f.(logstore.ContextReaderAt).ReadAtContext(t.Context(), got, 500)
		if err != nil || !bytes.Equal(got, o.data[500:1500]) {
			t.Error(err)
		}
		if b.asked != 1000+700+400+100 {
			t.Errorf("asked for %d bytes", b.asked)
		}
	})
}

// The file reports its progress, so a large read is repeated as soon as a small one would be.
func TestStalledResponseIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _ := openOne(t, 8<<20)
		f, err := hedge.Store(&Folder{backend: &flaky{one: o, stalls: true}, prefix: "t/"}).Open(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		began := time.Now()
		got := make([]byte, len(o.data))
		if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, o.data) || time.Since(began) > 6*time.Second {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestEarlyReadsAskForMemoryAfterTheRequest(t *testing.T) {
	o, f := openOne(t, 2000)
	early, got := f.(logstore.EarlyReader), make([]byte, 1000)
	memory := func() ([]byte, error) {
		if o.reads.Load() != 1 {
			return nil, io.ErrShortBuffer
		}
		return got, nil
	}
	if err := early.ReadEarly(t.Context(), 500, 1000, memory); err != nil || !bytes.Equal(got, o.data[500:1500]) {
		t.Errorf("other bytes: %v", err)
	}
	if err := early.ReadEarly(t.Context(), 500, 1000, memory); !errors.Is(err, io.ErrShortBuffer) ||
		o.reads.Load() != 2 {
		t.Errorf("without memory: %v after %d requests", err, o.reads.Load())
	}
	if err := early.ReadEarly(t.Context(), 1500, 1000, memory); err == nil {
		t.Error("it reads past the end")
	}
}

// overHTTP2 is a backend whose unread responses would fill the heap.
type overHTTP2 struct{ Backend }

func (overHTTP2) Traits() Traits { return Traits{} }

func TestNoEarlyReadsOverHTTP2(t *testing.T) {
	if _, early := (&file{folder: &Folder{backend: overHTTP2{}}}).public().(logstore.EarlyReader); early {
		t.Error("the file reads early")
	}
}
