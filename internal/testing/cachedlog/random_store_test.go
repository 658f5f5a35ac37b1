package cachedlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// tagging says which ETags a store has.
type tagging string

const (
	sameTags  tagging = "same ETags"
	otherTags tagging = "other ETags in listings"
	noTags    tagging = "no ETags"
)

// A fault spoils one response.
type fault struct {
	suffix string  // of the file's name
	after  int     // so many matching responses pass first
	place  float64 // of the damage in the response, from 0 to 1
	fails  bool    // the request fails instead

	// If old is set, the first response with this text gets a new one of the same length instead, and so still parses.
	old, new string
}

// An unsteadyStore is a store in memory whose responses and files get damaged.
type unsteadyStore struct {
	*storetest.Mem
	tags tagging

	mu              sync.Mutex
	rotten          map[logstore.Entry][]byte // contents that have changed without a new entry
	next            *fault                    // may be nil
	damaged, failed int                       // responses
	last            string                    // describes the last of these
	parquetBytes    int                       // that were read
}

// with calls f with the lock held.
func (s *unsteadyStore) with(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// shown returns an entry as the store's responses have it.
func (s *unsteadyStore) shown(e logstore.Entry) logstore.Entry {
	if s.tags == noTags {
		e.ETag = ""
	}
	return e
}

func (s *unsteadyStore) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Mem.List(ctx, dir, startAfter) {
			if s.tags == otherTags {
				e.ETag += "-listed"
			}
			if !yield(s.shown(e), err) {
				return
			}
		}
	}
}

func (s *unsteadyStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	data, e, err := s.Mem.Get(ctx, name, limit)
	if err == nil {
		err = s.respond(e, data, 0)
	}
	return data, s.shown(e), err
}

func (s *unsteadyStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Mem.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return unsteadyFile{f, s}, nil
}

type unsteadyFile struct {
	logstore.File
	store *unsteadyStore
}

func (f unsteadyFile) Entry() logstore.Entry { return f.store.shown(f.File.Entry()) }

// ReadAt fails once the file is replaced or deleted, as in an object store.
func (f unsteadyFile) ReadAt(p []byte, offset int64) (int, error) {
	e := f.File.Entry()
	now, err := f.store.Mem.Open(context.Background(), e.Name)
	if err != nil {
		return 0, err
	}
	defer now.Close()
	if now.Entry() != e {
		return 0, fmt.Errorf("%s: precondition failed", e.Name)
	}
	n, err := f.File.ReadAt(p, offset)
	if err := f.store.respond(e, p[:n], offset); err != nil {
		return 0, err
	}
	return n, err
}

// respond applies the faults to the bytes at an offset of a file.
func (s *unsteadyStore) respond(e logstore.Entry, p []byte, offset int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if rotten := s.rotten[e]; rotten != nil {
		copy(p, rotten[offset:])
	}
	isParquet := strings.HasSuffix(e.Name, ".parquet")
	if isParquet {
		s.parquetBytes += len(p)
	}
	f := s.next
	if f == nil || len(p) == 0 || !strings.HasSuffix(e.Name, f.suffix) {
		return nil
	}
	if f.old != "" {
		if at := bytes.Index(p, []byte(f.old)); at >= 0 {
			copy(p[at:], f.new)
			s.next = nil
			s.damaged++
		}
		return nil
	}
	if f.after > 0 {
		f.after--
		return nil
	}
	s.next = nil
	at := int(f.place * float64(len(p)))
	s.last = fmt.Sprintf("%s, byte %d of %d", e.Name, offset+int64(at), e.Size)
	if f.fails {
		s.failed++
		return errors.New("connection reset")
	}
	s.damaged++
	// No cache can help if a reader takes damage for data. So a line loses its end, and a page its checksum.
	rest := p[at:]
	if isParquet {
		clear(rest[:min(len(rest), 256)])
	} else {
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		clear(line)
	}
	return nil
}

// randomFault returns a fault that is often near the end of a response, where footers and page indexes are.
func randomFault(r *rand.Rand) *fault {
	suffixes := []string{".parquet", ".parquet", ".json", ".crc", ""}
	scales := []float64{1, 1, 0.01, 0.002}
	return &fault{
		suffix: suffixes[r.IntN(len(suffixes))],
		after:  r.IntN(2) * r.IntN(4),
		place:  min(1-r.Float64()*scales[r.IntN(len(scales))], 0.99999),
		fails:  r.IntN(5) == 0,
	}
}

// longAfter is a time at which all files of a store in memory have expired.
var longAfter = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// drop deletes the files whose names have one of some endings.
func (s *unsteadyStore) drop(endings ...string) {
	for name := range contentsOf(s.Mem) {
		for _, ending := range endings {
			if strings.HasSuffix(name, ending) {
				succeed(s.Delete(context.Background(), name))
			}
		}
	}
}
