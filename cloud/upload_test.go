package cloud

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

// A file that is written in parts appears as a whole, replaces another one only if it may, and leaves nothing behind.
func TestFilesInParts(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		store := s.open(t, s.start(t))
		write := func(data []byte) logstore.AbsentUpload {
			u, err := store.Create(t.Context(), "d/large")
			if err != nil {
				t.Fatal(err)
			}
			for len(data) > 0 {
				n := min(len(data), 1_000_003)
				if _, err := u.Write(data[:n]); err != nil {
					t.Fatal(err)
				}
				data = data[n:]
			}
			if p, ok := u.(*upload); ok && p.begin != nil && p.Held() > partSize+1<<10 {
				t.Errorf("%d bytes are held for a part and a few bytes", p.Held())
			}
			return u.(logstore.AbsentUpload)
		}
		first, second := random(partSize+1), random(partSize+2)
		u := write(first)
		if _, _, err := store.Get(t.Context(), "d/large", 1); !errors.Is(err, logstore.ErrNotFound) {
			t.Errorf("before Commit: %v", err)
		}
		steps := []struct {
			name string
			end  func() error
			err  error
			want []byte
		}{
			{"create", u.CommitIfAbsent, nil, first},
			{"create again", func() error { return write(second).CommitIfAbsent() }, logstore.ErrExists, first},
			{"discard", func() error { write(first).Discard(); return nil }, nil, first},
			{"replace", func() error { return write(second).Commit() }, nil, second},
			{"create again in one part", func() error { return write(first[:9]).CommitIfAbsent() }, logstore.ErrExists, second},
			{"replace in one part", func() error { return write(first[:9]).Commit() }, nil, first[:9]},
		}
		for _, step := range steps {
			if err := step.end(); !errors.Is(err, step.err) {
				t.Errorf("%s: %v", step.name, err)
			}
			if got, _, err := store.Get(t.Context(), "d/large", 1<<30); err != nil || !bytes.Equal(got, step.want) {
				t.Errorf("after %s: %d bytes, %v", step.name, len(got), err)
			}
		}
		if names, _ := walk(t, store); len(names) != 1 {
			t.Errorf("left behind: %q", names)
		}
	})
}

func random(n int) []byte {
	r := rand.New(rand.NewPCG(uint64(n), 0))
	out := make([]byte, n)
	for i := range out {
		out[i] = byte(r.Uint32())
	}
	return out
}
