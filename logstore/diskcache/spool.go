package diskcache

import (
	"bytes"
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/logstore"
)

// A spool saves a checkpoint's file while it is being uploaded, so that this machine never downloads it. The entry is
// unknown until the end, so the segments get a random key, and a note names that key. If the process is killed, no
// reader finds the segments, and they are deleted when room is needed.
type spool struct {
	store *Store
	ctx   context.Context
	name  string
	key   string
	saved int64  // bytes
	rest  []byte // after these; at most a segment
	ended bool
}

func (s *Store) newSpool(ctx context.Context, name string) *spool {
	key := s.uploadPrefix(name) + strings.ToLower(rand.Text())
	return &spool{store: s, ctx: ctx, name: name, key: key, ended: s.near.Load()}
}

func (s *Store) uploadPrefix(name string) string { return s.prefix(name) + s.hash(name) + "." }

// isUploadKey reports whether a key is that of some upload of a file.
func (s *Store) isUploadKey(name, key string) bool {
	return strings.HasPrefix(key, s.uploadPrefix(name))
}

func (s *spool) write(p []byte) {
	for len(p) > 0 && !s.ended {
		if len(s.rest) == segmentBytes {
			s.flush()
		}
		n := min(len(p), segmentBytes-len(s.rest))
		s.rest = append(s.rest, p[:n]...)
		p = p[n:]
	}
}

// flush saves the rest. Unlike a read, an upload can wait for room.
func (s *spool) flush() {
	s.store.folder.awaitShrink()
	s.store.folder.save(s.key, s.saved, s.rest)
	s.saved += int64(len(s.rest))
	s.rest = s.rest[:0]
}

const (
	// comparedBytes is how much of its end shows that the store's file is the one that was written.
	comparedBytes = 16 << 10
	// compareTimeout limits how long a write that has succeeded waits for that.
	compareTimeout = 5 * time.Second
)

// keep makes the file available to readers, after the store has got it.
func (s *spool) keep() {
	size := s.saved + int64(len(s.rest))
	if s.ended || size <= comparedBytes { // the request would save nothing
		return
	}
	e, tail, ok := s.stored()
	s.flush()
	if !ok || e.Size != size {
		s.discard()
		return
	}
	written, ok := s.store.folder.read(s.key, size, lastBytes(e, comparedBytes))
	if !ok || !bytes.Equal(written, tail) {
		s.discard()
		return
	}
	s.store.saveNote(note{Entry: e, Key: s.key})
	s.ended = true
}

// stored returns the entry and the end of the store's file. Another writer may have replaced it by now.
func (s *spool) stored() (e logstore.Entry, tail []byte, ok bool) {
	ctx, cancel := alarm.WithTimeout(s.ctx, compareTimeout)
	defer cancel()
	f, tail, err := s.store.openDistant(ctx, s.name, comparedBytes)
	if err != nil {
		return e, nil, false
	}
	defer f.Close() // only read: nothing is lost when closing fails
	e = f.Entry()
	return e, tail, identifies(e) && len(tail) == comparedBytes // a file that is near has no tail, and needs no copy
}

// discard deletes the segments, unless they were kept.
func (s *spool) discard() {
	if !s.ended {
		s.store.folder.drop(s.key, s.saved)
	}
	s.ended = true
	s.rest = nil
}
