package doctor

import (
	"context"
	"errors"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// unconditional ignores the condition of a write.
type unconditional struct{ logstore.Store }

func (s unconditional) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.Put(ctx, name, data)
}

// fromTheStart ignores where a listing begins.
type fromTheStart struct{ logstore.Store }

func (s fromTheStart) List(ctx context.Context, dir, _ string) iter.Seq2[logstore.Entry, error] {
	return s.Store.List(ctx, dir, "")
}

// withClock has a clock that is ahead of the machine's.
type withClock struct {
	logstore.Store
	ahead time.Duration
}

func (s withClock) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	data, e, err := s.Store.Get(ctx, name, limit)
	e.ModTime = time.Now().Add(s.ahead)
	return data, e, err
}

// wrongKey encrypts with another key than it should.
type wrongKey struct{ logstore.Store }

func (wrongKey) Encryption(context.Context, string) (string, error) {
	return "", errors.New("kmskeyid asks for another key")
}

func failing(op storetest.Op, f storetest.Fault) func(logstore.Store) logstore.Store {
	return failingIn(smallDir, op, f)
}

// failingIn fails the requests for a folder and its files, but not those for its subfolders.
func failingIn(dir string, op storetest.Op, f storetest.Fault) func(logstore.Store) logstore.Store {
	return func(s logstore.Store) logstore.Store {
		return storetest.Faulty(s, func(c storetest.Call) storetest.Fault {
			if c.Op == op && (c.Name == dir || op != storetest.List && path.Dir(c.Name) == dir) {
				return f
			}
			return nil
		})
	}
}

// Each fault of a store is found by its check and by no other, within a minute, and no file is left.
func TestFaultsAreFound(t *testing.T) {
	denied := storetest.Fail(logstore.ErrDenied)
	slow := func(_ context.Context, do func() error) error { time.Sleep(time.Second); return do() }
	for _, tt := range []struct {
		store func(logstore.Store) logstore.Store
		want  Finding // Detail is a part of the text
	}{
		{failing(storetest.Put, denied), Finding{"write and read", Failed, "access denied"}},
		{failing(storetest.Put, storetest.Delay(nil)), Finding{"write and read", Failed, "check the endpoint"}},
		{failing(storetest.List, denied), Finding{"listing order", Failed, "access denied"}},
		{failing(storetest.Delete, denied), Finding{"deletes", Failed, "delete the files _delta_log/.doctor-"}},
		{failingIn(ownDir, storetest.PutIfAbsent, denied), Finding{"coordination", Failed, "creating"}},
		{failingIn(ownDir+"/claims", storetest.Put, denied), Finding{"coordination", Failed, "replacing"}},
		{failingIn(ownDir+"/notices", storetest.Get, denied), Finding{"coordination", Failed, "reading"}},
		{failingIn(ownDir+"/offers", storetest.List, denied), Finding{"coordination", Failed, "listing"}},
		{failingIn(ownDir+"/claims", storetest.Delete, denied), Finding{"deletes", Failed, "claims/.doctor-"}},
		{failing(storetest.Get, slow), Finding{"round trip", Warning, "a read takes 1s"}},
		{func(s logstore.Store) logstore.Store { return unconditional{s} },
			Finding{"conditional writes", Failed, "If-None-Match"}},
		{func(s logstore.Store) logstore.Store { return fromTheStart{s} }, Finding{"listing order", Failed, "sorted"}},
		{func(s logstore.Store) logstore.Store { return withClock{s, time.Hour} },
			Finding{"clock", Warning, "1h0m0s behind"}},
		{func(s logstore.Store) logstore.Store { return wrongKey{s} }, Finding{"encryption", Failed, "kmskeyid"}},
	} {
		t.Run(tt.want.Check, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				folder, begun := &storetest.Mem{}, time.Now()
				found := slices.DeleteFunc(slices.Collect(Run(t.Context(), tt.store(withClock{folder, 0}))),
					func(f Finding) bool {
						return f.Status == OK || f.Status == Skipped
					})
				if len(found) != 1 || found[0].Check != tt.want.Check || found[0].Status != tt.want.Status ||
					!strings.Contains(found[0].Detail, tt.want.Detail) || time.Since(begun) > time.Minute {
					t.Errorf("after %v: %+v", time.Since(begun), found)
				}
				if tt.want.Check != "deletes" {
					wantEmpty(t, folder)
				}
			})
		})
	}
}

func wantEmpty(t *testing.T, folder logstore.Store) {
	t.Helper()
	for e, err := range folder.List(t.Context(), smallDir, "") {
		t.Errorf("%s is left: %v", e.Name, err)
	}
}

// The folders would belong to the user who runs doctor.
func TestNoFolderOfWritersIsMade(t *testing.T) {
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	e := &exam{store: store}
	if _, err := e.coordination(t.Context()); err != nil || len(e.files) > 0 {
		t.Errorf("wrote %q: %v", e.files, err)
	}
	if err := os.MkdirAll(filepath.Join(dir, ownDir), 0o777); err != nil {
		t.Fatal(err)
	}
	if _, err := e.coordination(t.Context()); err != nil || len(e.files) != 1 {
		t.Errorf("wrote %q: %v", e.files, err)
	}
}

func TestInterruptedRunDeletesItsFiles(t *testing.T) {
	folder := &storetest.Mem{}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range Run(ctx, folder) {
		cancel()
		break
	}
	wantEmpty(t, folder)
}
