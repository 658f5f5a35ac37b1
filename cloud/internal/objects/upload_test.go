package objects

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestPartsGrow(t *testing.T) {
	var total int64
	for number := 1; number <= 10_000; number++ {
		size := PartSize(number)
		if total += int64(size); size < PartBytes || size > 1<<30 || number <= 2000 && size != PartBytes {
			t.Fatalf("part %d has %d bytes", number, size)
		}
	}
	if total < 2<<40 {
		t.Errorf("a file can have %d bytes", total)
	}
}

func TestEqualPartsNeverGrow(t *testing.T) {
	u := &upload{traits: Traits{EqualParts: true}, flushed: 9_999}
	if size := u.partSize(); size != PartBytes {
		t.Errorf("the last part has %d bytes", size)
	}
}

// slowParts is a backend that takes a second to begin, and for each part.
type slowParts struct {
	Backend
	Parts
	traits          Traits
	sending, most   atomic.Int64
	failing         int // the number of a part that is refused
	releases, bytes atomic.Int64
}

func (s *slowParts) Begin(ctx context.Context, _ Plan) (Parts, error) {
	time.Sleep(time.Second)
	return s, ctx.Err()
}

func (s *slowParts) Traits() Traits                          { return s.traits }
func (s *slowParts) Finish(context.Context, Condition) error { return nil }
func (s *slowParts) Release(context.Context) error           { s.releases.Add(1); return nil }

func (s *slowParts) Send(_ context.Context, number int, data []byte) error {
	for now, most := s.sending.Add(1), s.most.Load(); now > most && !s.most.CompareAndSwap(most, now); {
		most = s.most.Load()
	}
	defer s.sending.Add(-1)
	time.Sleep(time.Second)
	if s.bytes.Add(int64(len(data))); number == s.failing {
		return logstore.ErrDenied
	}
	return nil
}

// The writer doesn't wait for the first request. An upload that is dropped during that request is still released.
func TestUploadsBeginInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := &slowParts{}, time.Now()
		u, err := (&Folder{backend: b}).Create(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := u.Write(make([]byte, 2*PartBytes+1)); err != nil || time.Since(began) > 0 {
			t.Errorf("writing took %v: %v", time.Since(began), err)
		}
		if u.Discard(); b.releases.Load() != 1 {
			t.Errorf("%d releases", b.releases.Load())
		}
	})
}

func TestUploadsKeepTheirLimit(t *testing.T) {
	const size, limit = 60 << 20, 20 << 20
	for name, tt := range map[string]struct {
		backend *slowParts
		most    int64 // parts that are sent at once
		err     error
	}{
		"parts":          {backend: &slowParts{}, most: 4},
		"a stream":       {backend: &slowParts{traits: Traits{Streams: true}}, most: 1},
		"chunks":         {backend: &slowParts{traits: Traits{Streams: true, Chunks: true}}, most: 1},
		"a part is lost": {backend: &slowParts{failing: 2}, most: 4, err: logstore.ErrDenied},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := tt.backend
				created, err := (&Folder{backend: b}).Create(t.Context(), "x")
				if err != nil {
					t.Fatal(err)
				}
				u := created.(storekind.PartUpload)
				u.Limit(limit)
				piece := make([]byte, 1<<20)
				for written := 0; written < size && err == nil; written += len(piece) {
					if _, err = u.Write(piece); u.Held() > limit {
						t.Fatalf("%d bytes are held after %d", u.Held(), written)
					}
				}
				if err = u.Commit(); !errors.Is(err, tt.err) || err == nil && b.bytes.Load() != size {
					t.Errorf("%d bytes were sent: %v", b.bytes.Load(), err)
				}
				if u.Discard(); b.most.Load() != tt.most || b.releases.Load() != 1 || u.Held() != 0 {
					t.Errorf("%d parts at once, %d releases, %d bytes held", b.most.Load(), b.releases.Load(), u.Held())
				}
			})
		})
	}
}

// silentEnd is a backend that doesn't answer the first request to join the parts.
type silentEnd struct {
	slowParts
	finishes int
}

func (s *silentEnd) Begin(context.Context, Plan) (Parts, error) { return s, nil }
func (s *silentEnd) Landed(context.Context) (bool, error)       { return false, logstore.ErrNotFound }

func (s *silentEnd) Finish(ctx context.Context, c Condition) error {
	s.finishes++
	if s.finishes == 1 {
		<-ctx.Done()
	}
	return WriteError(0, c, ctx.Err())
}

func TestSilentEndOfAnUploadIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &silentEnd{}
		u, err := (&Folder{backend: b}).Create(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		_, _ = u.Write(make([]byte, PartBytes+1)) // Commit returns the error
		if err := u.Commit(); err != nil || b.finishes != 2 {
			t.Errorf("after %d tries: %v", b.finishes, err)
		}
	})
}

// silentPut is a backend that doesn't answer its first request with a whole file.
type silentPut struct {
	slowParts
	puts atomic.Int64
}

func (s *silentPut) Put(ctx context.Context, _ string, _ []byte, c Condition) (string, error) {
	if c != IfAbsent {
		return "", errors.New("a late copy could replace the file")
	}
	if s.puts.Add(1) == 1 {
		<-ctx.Done()
	}
	return "", ctx.Err()
}

func TestSilentFileOfOneChunkIsSentAgain(t *testing.T) {
	for _, size := range []int{PartBytes + 1, DefaultLimit / 2} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			b := &silentPut{}
			b.traits = Traits{Streams: true, Chunks: true}
			store := hedge.Store(&Folder{backend: b}).(logstore.Creator)
			u, err := store.Create(ctx, "part-6f1c2a9e-3b7d-4c58-9a10-5e2f8d4b7c36.parquet")
			if err != nil {
				t.Fatal(err)
			}
			_, _ = u.Write(make([]byte, size)) // Commit returns the error
			if err := u.Commit(); err != nil || b.puts.Load() != 2 {
				t.Errorf("%d bytes, after %d tries: %v", size, b.puts.Load(), err)
			}
		})
	}
}
