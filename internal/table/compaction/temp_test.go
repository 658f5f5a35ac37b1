package compaction

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestTempStoreReusesTheRoomOfDeletedFiles(t *testing.T) {
	s, err := newTempStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.file.Close()
	random := rand.NewChaCha8([32]byte{})
	want := map[string][]byte{}
	const kept, mostExtents = 2, 3
	for i, size := range []int{100, extentBytes, mostExtents * extentBytes, 0, 2*extentBytes + 1, extentBytes - 1,
		mostExtents * extentBytes, 2 * extentBytes} {
		old, name := fmt.Sprint(i-kept), fmt.Sprint(i)
		delete(want, old)
		want[name] = make([]byte, size)
		_, _ = random.Read(want[name])
		u, err := s.Create(t.Context(), name)
		err = errors.Join(err, s.Delete(t.Context(), old))
		for part := range slices.Chunk(want[name], extentBytes+1000) {
			_, failed := u.Write(part)
			err = errors.Join(err, failed)
		}
		if err := errors.Join(err, u.Commit()); err != nil {
			t.Fatal(err)
		}
		for name, data := range want {
			f, err := s.Open(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(iotest.HalfReader(logstore.NewReader(f)))
			if err != nil || !bytes.Equal(got, data) {
				t.Fatalf("after file %d, file %s has %d other bytes: %v", i, name, len(got), err)
			}
			if n, err := f.ReadAt(make([]byte, len(data)+1), 0); n != len(data) || err != io.EOF {
				t.Errorf("beyond the end of %d bytes: %d, %v", len(data), n, err)
			}
		}
	}
	if s.size > kept*mostExtents*extentBytes {
		t.Errorf("the store has %d extents", s.size/extentBytes)
	}
}
