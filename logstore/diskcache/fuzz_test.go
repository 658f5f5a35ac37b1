package diskcache

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// FuzzFolder reads a checkpoint while its note and its segments have any contents. Invariant 2.
func FuzzFolder(f *testing.F) {
	want := noise(1)[:2*blockBytes+100]
	distant := (&bucket.Bucket{}).Connect(bucket.Line{})
	if err := distant.Put(f.Context(), checkpointName, want); err != nil {
		f.Fatal(err)
	}
	stored := must(distant.Open(f.Context(), checkpointName))
	defer stored.Close()
	e := stored.Entry()
	s := must(New(distant, f.TempDir(), Options{}))
	defer s.Close()
	root := s.folder.root.Load()
	key := s.key(e)
	s.folder.save(key, 0, want)
	sound := must(root.ReadFile(long.name(key, 0)))
	for _, n := range []note{
		{Entry: e},
		{Entry: e, Key: s.uploadPrefix(e.Name) + "/../../outside"},
		{Name: e.Name, Size: -1},
		{Name: e.Name, Size: 1<<63 - 1},
	} {
		f.Add(must(json.Marshal(n)), true, sound, sound[slotBytes:])
		f.Add(must(json.Marshal(n)), false, sound[:slotBytes+3], sound)
	}
	f.Fuzz(func(t *testing.T, text []byte, summed bool, inLong, inShort []byte) {
		if summed {
			text = append(binary.LittleEndian.AppendUint64(nil, checksum(text)), text...)
		}
		check(t, root.WriteFile(s.noteName(e.Name), text, 0o600))
		check(t, root.WriteFile(long.name(key, 0), inLong, 0o600))
		check(t, root.WriteFile(short.name(key, 0), inShort, 0o600))
		file, tail, err := s.OpenTail(t.Context(), e.Name, 50)
		check(t, err)
		defer file.Close()
		got, err := io.ReadAll(io.NewSectionReader(file, 0, file.Size()))
		if err != nil || !bytes.Equal(got, want) || !bytes.Equal(tail, last(want, 50)) {
			t.Errorf("the file has other contents: %v", err)
		}
	})
}
