package diskcache

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const checkpointName = logDir + "00000000000000000010.checkpoint.parquet"

// noise returns the contents of a file that takes several segments.
func noise(seed byte) []byte {
	data := make([]byte, 2*segmentBytes+12345)
	must(rand.NewChaCha8([32]byte{seed}).Read(data))
	return data
}

// readBack reads the checkpoint in a new process, and returns how many bytes that downloads.
func readBack(t *testing.T, b *bucket.Bucket, dir string, want []byte) (downloaded int64) {
	t.Helper()
	_, before := b.Transferred()
	s := must(New(b.Connect(bucket.Line{}), dir, Options{}))
	defer s.Close()
	f, _, err := s.OpenTail(t.Context(), checkpointName, 1<<20)
	check(t, err)
	defer f.Close()
	got := make([]byte, f.Size())
	must(io.ReadFull(io.NewSectionReader(f, 0, f.Size()), got))
	if !bytes.Equal(got, want) {
		t.Error("the cache has other contents than the store")
	}
	_, after := b.Transferred()
	return after - before
}

// begun returns an upload of the checkpoint that has got all of its bytes.
func begun(t *testing.T, s *Store, data []byte) logstore.Upload {
	u := must(s.Create(t.Context(), checkpointName))
	for piece := range slices.Chunk(data, 300_001) {
		must(u.Write(piece))
	}
	return u
}

func commitIfAbsent(u logstore.Upload) error { return u.(logstore.AbsentUpload).CommitIfAbsent() }

func TestAWrittenCheckpointIsNotDownloaded(t *testing.T) {
	ctx := t.Context()
	data := noise(1)
	for name, write := range map[string]func(*Store) error{
		"Put":            func(s *Store) error { return s.Put(ctx, checkpointName, data) },
		"PutIfAbsent":    func(s *Store) error { return s.PutIfAbsent(ctx, checkpointName, data) },
		"Commit":         func(s *Store) error { return begun(t, s, data).Commit() },
		"CommitIfAbsent": func(s *Store) error { return commitIfAbsent(begun(t, s, data)) },
		"CreateEntry": func(s *Store) error {
			_, err := s.CreateEntry(ctx, checkpointName, data)
			return err
		},
		"Discard after Commit": func(s *Store) error {
			u := begun(t, s, data)
			defer u.Discard()
			return u.Commit()
		},
	} {
		b := &bucket.Bucket{}
		dir := t.TempDir()
		s := must(New(b.Connect(bucket.Line{}), dir, Options{}))
		check(t, write(s))
		check(t, s.Close())
		if n := readBack(t, b, dir, data); n > 0 {
			t.Errorf("%s: %d bytes are downloaded", name, n)
		}
	}
}

func TestAnUploadThatFailsLeavesNothing(t *testing.T) {
	b := &bucket.Bucket{}
	dir := t.TempDir()
	s := must(New(b.Connect(bucket.Line{}), dir, Options{}))
	defer s.Close()
	discarded := begun(t, s, noise(1))
	loser := begun(t, s, noise(2))
	if len(segmentsIn(dir)) == 0 {
		t.Error("nothing is saved during the uploads")
	}
	discarded.Discard()
	check(t, s.Store.Put(t.Context(), checkpointName, noise(3)))
	for _, err := range []error{commitIfAbsent(loser), s.PutIfAbsent(t.Context(), checkpointName, noise(4))} {
		if !errors.Is(err, logstore.ErrExists) {
			t.Errorf("a loser got %v", err)
		}
	}
	if left := segmentsIn(dir); len(left) > 0 {
		t.Errorf("the folder has %v", left)
	}
	readBack(t, b, dir, noise(3))
}

// An overtakenStore lets a rival replace each file as soon as it is written.
type overtakenStore struct {
	*bucket.Connection
	rival []byte
}

func (s overtakenStore) Put(ctx context.Context, name string, data []byte) error {
	return errors.Join(s.Connection.Put(ctx, name, data), s.Connection.Put(ctx, name, s.rival))
}

// Invariant 1.
func TestARivalsFileOfTheSameSizeIsNotTakenForOurs(t *testing.T) {
	for _, atOnce := range []bool{true, false} {
		b := &bucket.Bucket{}
		dir := t.TempDir()
		rival := b.Connect(bucket.Line{})
		var below logstore.Store = rival
		if atOnce {
			below = overtakenStore{rival, noise(2)}
		}
		s := must(New(below, dir, Options{}))
		check(t, s.Put(t.Context(), checkpointName, noise(1)))
		check(t, s.Close())
		if !atOnce {
			check(t, rival.Put(t.Context(), checkpointName, noise(2)))
		}
		readBack(t, b, dir, noise(2))
	}
}

// A fixedCreator always returns the same upload.
type fixedCreator struct {
	logstore.Store
	upload logstore.Upload
}

func (c fixedCreator) Create(context.Context, string) (logstore.Upload, error) { return c.upload, nil }

// A notingUpload notes the calls of the methods of a [storekind.PartUpload].
type notingUpload struct {
	limit         int64
	unconditional bool
}

var errPartsRemain = errors.New("parts remain")

func (u *notingUpload) Write(p []byte) (int, error) { return len(p), nil }
func (u *notingUpload) Commit() error               { return nil }
func (u *notingUpload) CommitIfAbsent() error       { return nil }
func (u *notingUpload) Discard()                    {}
func (u *notingUpload) Held() int                   { return 7 }
func (u *notingUpload) Limit(bytes int64)           { u.limit = bytes }
func (u *notingUpload) Unconditional()              { u.unconditional = true }
func (u *notingUpload) Abort() error                { return errPartsRemain }

func TestAnUploadHasTheOptionalMethodsOfTheOneBelow(t *testing.T) {
	noting := &notingUpload{}
	for _, below := range []logstore.Upload{
		noting,
		struct{ logstore.Upload }{noting},
		struct{ logstore.AbsentUpload }{noting},
		struct{ storekind.PartUpload }{noting},
	} {
		*noting = notingUpload{}
		dir := t.TempDir()
		s := must(New(fixedCreator{&storetest.Mem{}, below}, dir, Options{}))
		defer s.Close()
		u := begun(t, s, noise(1))
		_, wantAbsent := below.(logstore.AbsentUpload)
		_, wantParts := below.(storekind.PartUpload)
		_, absent := u.(logstore.AbsentUpload)
		parts, inParts := u.(storekind.PartUpload)
		if absent != wantAbsent || inParts != wantParts {
			t.Fatalf("%T became %T", below, u)
		}
		if !inParts {
			continue
		}
		parts.Limit(5)
		parts.Unconditional()
		if parts.Held() != 7 || *noting != (notingUpload{limit: 5, unconditional: true}) {
			t.Errorf("%T: holds %d bytes, and got %+v", below, parts.Held(), *noting)
		}
		if err := parts.Abort(); err != errPartsRemain || len(segmentsIn(dir)) > 0 {
			t.Errorf("%T: Abort returns %v, and leaves %v", below, err, segmentsIn(dir))
		}
	}
}

// A wholeStore reads each file whole when it is opened, as [logstore.FromKV] does.
type wholeStore struct {
	*storetest.Mem
	opened int
}

func (s *wholeStore) Open(ctx context.Context, name string) (logstore.File, error) {
	s.opened++
	return s.Mem.Open(ctx, name)
}

func TestAStoreOfWholeFilesIsAskedForOnlyOneWrittenCheckpoint(t *testing.T) {
	below := &wholeStore{Mem: &storetest.Mem{}}
	dir := t.TempDir()
	s := must(New(below, dir, Options{}))
	defer s.Close()
	for seed := range byte(3) {
		check(t, s.Put(t.Context(), checkpointName, noise(seed)))
		check(t, begun(t, s, noise(seed)).Commit())
	}
	if left := segmentsIn(dir); below.opened > 1 || len(left) > 0 {
		t.Errorf("%d files are read back, and the folder has %v", below.opened, left)
	}
}
