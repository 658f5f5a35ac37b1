package logstore_test

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/symlink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func openLocal(t *testing.T) *logstore.Local {
	t.Helper()
	s, err := logstore.CreateLocal(filepath.Join(t.TempDir(), "table"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// Invariants 1, 2 and 4.
func TestLocal(t *testing.T) {
	storetest.TestStore(t, func(t *testing.T) logstore.Store { return openLocal(t) })
}

func TestListingTheTablesOwnFolder(t *testing.T) {
	for _, s := range []logstore.Store{openLocal(t), &storetest.Mem{}} {
		for _, name := range []string{"a", "b", "c", "p=1/d"} {
			if err := s.Put(t.Context(), name, nil); err != nil {
				t.Fatal(err)
			}
		}
		var listed []string
		for e, err := range s.List(t.Context(), ".", "a") {
			if err != nil {
				t.Fatal(err)
			}
			listed = append(listed, e.Name)
		}
		if !slices.Equal(listed, []string{"b", "c"}) {
			t.Errorf("%T lists %v", s, listed)
		}
	}
}

func TestLocalOfAMissingFolder(t *testing.T) {
	if _, err := logstore.OpenLocal(filepath.Join(t.TempDir(), "no")); !errors.Is(err, logstore.ErrNotFound) {
		t.Errorf("got %v", err)
	}
}

func TestLocalWithoutAFolder(t *testing.T) {
	for name, open := range map[string]func() (*logstore.Local, error){
		"OpenLocal":   func() (*logstore.Local, error) { return logstore.OpenLocal("") },
		"CreateLocal": func() (*logstore.Local, error) { return logstore.CreateLocal("") },
	} {
		if _, err := open(); !errors.Is(err, logstore.ErrNotFound) || !strings.Contains(err.Error(), "path is empty") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLocalFollowsLinksInsideTheTableOnly(t *testing.T) {
	ctx := context.Background()
	outside := filepath.Join(t.TempDir(), "secret")
	dir := t.TempDir()
	for _, err := range []error{
		os.WriteFile(outside, []byte("secret"), 0o666),
		os.WriteFile(filepath.Join(dir, "data"), []byte("data"), 0o666),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	symlink.Create(t, "data", filepath.Join(dir, "inside"))
	symlink.Create(t, outside, filepath.Join(dir, "absolute"))
	symlink.Create(t, filepath.Dir(outside), filepath.Join(dir, "folder"))
	symlink.Create(t, "../"+filepath.Base(filepath.Dir(outside))+"/secret", filepath.Join(dir, "relative"))
	s, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if data, _, err := s.Get(ctx, "inside", 10); string(data) != "data" || err != nil {
		t.Errorf("got %q, %v", data, err)
	}
	for _, name := range []string{"absolute", "relative"} {
		data, _, err := s.Get(ctx, name, 10)
		if !errors.Is(err, logstore.ErrOutside) || !strings.Contains(err.Error(), "option follow of OpenLocal") {
			t.Errorf("%s: read %q, %v", name, data, err)
		}
	}
	for _, err := range s.List(ctx, "folder", "") {
		if !errors.Is(err, logstore.ErrOutside) {
			t.Errorf("listing a folder elsewhere: %v", err)
		}
	}
	if err := s.Put(ctx, "folder/x", nil); !errors.Is(err, logstore.ErrOutside) {
		t.Errorf("writing to a folder elsewhere: %v", err)
	}
}

// A folder listed in follow is read-only, and links inside it can't lead out of it.
func TestLocalFollowsLinksToFoldersThatAreAllowed(t *testing.T) {
	ctx := context.Background()
	dir, outside, secret := t.TempDir(), t.TempDir(), t.TempDir()
	for _, err := range []error{
		os.WriteFile(filepath.Join(outside, "data"), []byte("data"), 0o666),
		os.WriteFile(filepath.Join(secret, "secret"), []byte("secret"), 0o666),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	symlink.Create(t, filepath.Join(outside, "data"), filepath.Join(dir, "file"))
	symlink.Create(t, outside, filepath.Join(dir, "folder"))
	symlink.Create(t, filepath.Join(secret, "secret"), filepath.Join(outside, "further"))
	s, err := logstore.OpenLocal(dir, outside)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, name := range []string{"file", "folder/data"} {
		if data, _, err := s.Get(ctx, name, 10); string(data) != "data" || err != nil {
			t.Errorf("%s: %q, %v", name, data, err)
		}
	}
	var listed []string
	for e, err := range s.List(ctx, "folder", "") {
		if err != nil {
			if !errors.Is(err, logstore.ErrOutside) {
				t.Error(err)
			}
			break
		}
		listed = append(listed, e.Name)
	}
	if !slices.Equal(listed, []string{"folder/data"}) {
		t.Errorf("listed %q", listed)
	}
	if data, _, err := s.Get(ctx, "folder/further", 10); !errors.Is(err, logstore.ErrOutside) {
		t.Errorf("a link further out: %q, %v", data, err)
	}
	if err := s.PutIfAbsent(ctx, "folder/x", nil); !errors.Is(err, logstore.ErrOutside) {
		t.Errorf("writing there: %v", err)
	}
	if _, err := logstore.OpenLocal(dir, filepath.Join(dir, "missing")); !errors.Is(err, logstore.ErrNotFound) {
		t.Errorf("a folder that is missing: %v", err)
	}
}

// forgetful overwrites existing files, like a store without conditional writes.
type forgetful struct{ storetest.Mem }

func (f *forgetful) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return f.Put(ctx, name, data)
}

func TestProbeFindsAStoreThatOverwrites(t *testing.T) {
	ctx := context.Background()
	if err := logstore.Probe(ctx, &forgetful{}, "_delta_log"); !errors.Is(err, logstore.ErrNotExclusive) {
		t.Errorf("got %v", err)
	}
	down := errors.New("down")
	s := storetest.Faulty(&storetest.Mem{}, storetest.OnCall(storetest.PutIfAbsent, 2, storetest.Fail(down)))
	if err := logstore.Probe(ctx, s, "_delta_log"); !errors.Is(err, down) || errors.Is(err, logstore.ErrNotExclusive) {
		t.Errorf("got %v", err)
	}
}

// named is a Local that never uses unnamed files, because some systems lack them.
type named struct{ *logstore.Local }

func (n named) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return n.Local.PutIfAbsentNamed(ctx, name, data)
}

func TestLocalByTemporaryNames(t *testing.T) {
	storetest.TestStore(t, func(t *testing.T) logstore.Store { return named{openLocal(t)} })
}

func TestFromKV(t *testing.T) {
	storetest.TestStore(t, func(*testing.T) logstore.Store {
		return logstore.FromKV(&database{rows: map[string]row{}})
	})
}

// scanning is a KV whose scans violate the contract.
type scanning struct {
	logstore.KV
	yields []logstore.Entry
}

func (s scanning) Scan(context.Context, string, string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for _, e := range s.yields {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// FromKV must reject a database whose collation isn't bytewise, or whose entries don't show when a value was
// overwritten. Otherwise readers would miss commits.
func TestScansOutOfOrder(t *testing.T) {
	now := time.Now()
	for name, yields := range map[string][]logstore.Entry{
		"another folder": {{Name: "l", ModTime: now}},
		"not after":      {{Name: "log/1", ModTime: now}},
		"disorder":       {{Name: "log/3", ModTime: now}, {Name: "log/2", ModTime: now}},
		"no time":        {{Name: "log/2"}},
	} {
		t.Run(name, func(t *testing.T) {
			var last error
			for _, err := range logstore.FromKV(scanning{yields: yields}).List(context.Background(), "log", "log/1") {
				last = err
			}
			if last == nil {
				t.Error("the listing is believed")
			}
		})
	}
}

// Errors of link(2) on file systems that lack hard links, are full or read-only, or lose replies. Invariant 3.
func TestWhatFailedLinksMean(t *testing.T) {
	for errno, want := range map[syscall.Errno]error{
		syscall.EPERM: logstore.ErrNoLinks, syscall.ENOTSUP: logstore.ErrNoLinks, syscall.ENOSYS: logstore.ErrNoLinks,
		syscall.ENOSPC: syscall.ENOSPC, syscall.EROFS: syscall.EROFS, syscall.EACCES: syscall.EACCES,
		syscall.EEXIST: fs.ErrExist,
		syscall.EIO:    logstore.ErrOutcomeUnknown, syscall.ESTALE: logstore.ErrOutcomeUnknown,
	} {
		err := logstore.Linked(&os.LinkError{Op: "link", Old: "a", New: "b", Err: errno})
		if !errors.Is(err, want) || errors.Is(err, logstore.ErrOutcomeUnknown) != (want == logstore.ErrOutcomeUnknown) {
			t.Errorf("%v: %v", errno, err)
		}
	}
}

// If syncing the folder fails, the file is visible but may not survive a crash, so the writer must get an error. Errors
// of systems that can't sync folders at all don't count.
func TestWhatFailedSyncsMean(t *testing.T) {
	ctx := context.Background()
	for failure, want := range map[error]error{
		syscall.EIO: logstore.ErrNotDurable, syscall.ENOSPC: logstore.ErrNotDurable, syscall.EINVAL: nil,
		syscall.ENOTSUP: nil,
	} {
		s := openLocal(t)
		if err := s.Put(ctx, "log/0", nil); err != nil {
			t.Fatal(err)
		}
		s.FailSync(func(folder *os.File) error { return &fs.PathError{Op: "sync", Path: folder.Name(), Err: failure} })
		upload, err := s.Create(ctx, "log/3")
		if err != nil {
			t.Fatal(err)
		}
		for name, err := range map[string]error{
			"log/1": s.PutIfAbsent(ctx, "log/1", nil), "log/2": s.Put(ctx, "log/2", nil), "log/3": upload.Commit(),
		} {
			if !errors.Is(err, want) || want != nil &&
				!(errors.Is(err, logstore.ErrOutcomeUnknown) && errors.Is(err, failure)) {
				t.Errorf("%v: %s: %v, want %v", failure, name, err, want)
			}
			if _, _, err := s.Get(ctx, name, 1); err != nil {
				t.Errorf("%v: %v", failure, err)
			}
		}
		if err := s.PutIfAbsent(ctx, "new/1", nil); want != nil &&
			(err == nil || errors.Is(err, logstore.ErrOutcomeUnknown)) {
			t.Errorf("%v: in a folder that may not stay: %v, want a refusal", failure, err)
		}
	}
}

// Some file systems store times in whole seconds. A file that was replaced within a second by one of the same size must
// still have a different entry.
func TestFilesOfOneSecondAreToldApart(t *testing.T) {
	s := openLocal(t)
	const name = "log/0"
	write := func(text string, modified time.Time) logstore.Entry {
		t.Helper()
		if err := s.Put(t.Context(), name, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(filepath.Join(s.Dir(), name), modified, modified); err != nil {
			t.Fatal(err)
		}
		return listed(t, s)
	}
	now := time.Now().Truncate(time.Second)
	if first, second := write("a", now), write("b", now); first == second {
		t.Errorf("both are %+v", first)
	}
	if e := write("c", now.Add(-time.Hour)); e != listed(t, s) {
		t.Errorf("%+v has not changed for an hour, and is another one each time", e)
	}
}

// listed returns the only file of folder log.
func listed(t *testing.T, s logstore.Store) (only logstore.Entry) {
	t.Helper()
	for e, err := range s.List(t.Context(), "log", "") {
		if err != nil {
			t.Fatal(err)
		}
		only = e
	}
	return only
}

func TestRemoveEmptyDirRemovesNothingElse(t *testing.T) {
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	err = errors.Join(store.Put(t.Context(), "full/file", nil), os.Mkdir(filepath.Join(dir, "empty"), 0o777))
	if err != nil {
		t.Fatal(err)
	}
	symlink.Create(t, "empty", filepath.Join(dir, "link"))
	for _, name := range []string{"full/file", "full", "link", ".", "empty"} {
		removed := logstore.RemoveEmptyDir(t.Context(), store, name)
		_, err := os.Lstat(filepath.Join(dir, name))
		if removed != (name == "empty") || removed != (err != nil) {
			t.Errorf("%s: removed is %t: %v", name, removed, err)
		}
	}
}
