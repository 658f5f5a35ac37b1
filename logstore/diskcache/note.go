package diskcache

import (
	"encoding/binary"
	"encoding/json"
	"io"

	"github.com/deltaskip/deltaskip/logstore"
)

// A note says which contents of a checkpoint's file the folder has got last. It is a hint, and doesn't show that the
// store still has them (invariant 1).
type note struct {
	logstore.Entry
	// Key replaces the usual key for a file that was kept during its upload, when its entry was still unknown.
	Key string `json:",omitempty"`
}

// maxNoteBytes limits what a damaged note can cost.
const maxNoteBytes = 16 << 10

func (s *Store) noteName(name string) string {
	return s.prefix(name) + s.hash(name) + "-entry" + extension
}

// note returns the note of a file, if it has an intact one.
func (s *Store) note(name string) (n note, ok bool) {
	if !isCheckpoint(name) {
		return n, false
	}
	file, err := s.folder.use(s.noteName(name))
	if err != nil {
		return n, false
	}
	defer file.Close() // only read: nothing is lost when closing fails
	data, err := io.ReadAll(io.LimitReader(file, maxNoteBytes))
	if err != nil || len(data) < sumBytes || binary.LittleEndian.Uint64(data) != checksum(data[sumBytes:]) {
		return n, false
	}
	err = json.Unmarshal(data[sumBytes:], &n)
	// Another table's note may have got this one's name, and the same entry.
	return n, err == nil && n.Name == name && (n.Key == "" || s.isUploadKey(name, n.Key))
}

// saveNote replaces the note of a file.
func (s *Store) saveNote(n note) {
	text, err := json.Marshal(n)
	if err != nil {
		return
	}
	data := append(binary.LittleEndian.AppendUint64(nil, checksum(text)), text...)
	s.folder.withRoom(len(data), func() error {
		return s.folder.root.Load().WriteFile(s.noteName(n.Name), data, 0o600)
	})
}

// noteOpened notes the entry of a checkpoint's file that the store has opened.
func (s *Store) noteOpened(e logstore.Entry) {
	if n, ok := s.note(e.Name); isCheckpoint(e.Name) && !(ok && sameFile(n.Entry, e)) {
		s.saveNote(note{Entry: e})
	}
}
