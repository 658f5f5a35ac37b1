package cloud

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// A file that is written in parts appears as a whole, replaces another one only if it may, and leaves nothing behind.
func TestFilesInParts(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) { checkFilesInParts(t, s.open(t, s.start(t))) })
}

// checkFilesInParts creates, discards and replaces a file of two parts in an empty store.
func checkFilesInParts(t *testing.T, store *Store) {
	write := func(data []byte) logstore.AbsentUpload {
		u, err := store.Create(t.Context(), "d/large")
		if err != nil {
			t.Fatal(err)
		}
		u.(storekind.PartUpload).Limit(2 * objects.PartBytes) // Google's chunks are then as small as a part
		for len(data) > 0 {
			n := min(len(data), 1_000_003)
			if _, err := u.Write(data[:n]); err != nil {
				t.Fatal(err)
			}
			data = data[n:]
		}
		if p, ok := u.(storekind.PartUpload); !ok || p.Held() > 3*objects.PartBytes {
			t.Errorf("a %T holds too much for a part and a few bytes", u)
		}
		return u.(logstore.AbsentUpload)
	}
	first, second := random(objects.PartBytes+1), random(objects.PartBytes+2)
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
		{"create again in one part", func() error { return write(first[:9]).CommitIfAbsent() },
			logstore.ErrExists, second},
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
}

func random(n int) []byte {
	r := rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)})
	out := make([]byte, n)
	_, _ = r.Read(out) // never fails
	return out
}
