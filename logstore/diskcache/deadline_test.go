package diskcache_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An index keeps its checkpoint open for hours, so the context of the file is no substitute for that of a read.
func TestReadEndsWithItsOwnContext(t *testing.T) {
	for _, silent := range []storetest.Op{storetest.Open, storetest.ReadAt} {
		t.Run(string(silent), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				release := make(chan struct{})
				f := openListed(t, func(c storetest.Call) storetest.Fault {
					if c.Op == silent {
						return storetest.Delay(release)
					}
					return nil
				}, true)
				read := func(offset int64) error {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					_, err := f.(logstore.ContextReaderAt).ReadAtContext(ctx, make([]byte, 1), offset)
					return err
				}
				began := time.Now()
				err := read(0)
				if waited := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || waited > 2*time.Second {
					t.Errorf("after %v of simulated time: %v", waited, err)
				}
				close(release)
				if err := errors.Join(read(0), read(f.Size()/2)); err != nil {
					t.Errorf("later reads: %v", err)
				}
			})
		})
	}
}

// openListed opens a checkpoint of which the cache has only the tail. After a listing, that takes no request.
func openListed(t *testing.T, faults func(storetest.Call) storetest.Fault, guarded bool) logstore.File {
	t.Helper()
	mem, dir := &storetest.Mem{}, t.TempDir()
	if err := mem.Put(t.Context(), name, make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	var below logstore.Store = storetest.Faulty(mem, faults)
	if guarded {
		below = hedge.Store(below)
	}
	open := func(below logstore.Store) logstore.File {
		store := cached(t, below, dir, 0)
		t.Cleanup(func() { store.Close() })
		f, _, err := store.OpenTail(caching.Listed(t.Context(), firstEntry(t, mem)), name, 1)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	open(storetest.Distant(mem))
	return open(below)
}
