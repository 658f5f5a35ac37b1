package diskcache_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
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
				})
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
				if err := errors.Join(read(0), read(f.Size()-1)); err != nil {
					t.Errorf("later reads: %v", err)
				}
			})
		})
	}
}

// openListed opens a checkpoint of a guarded store through an empty cache. After a listing, that takes no request.
func openListed(t *testing.T, faults func(storetest.Call) storetest.Fault) logstore.File {
	t.Helper()
	const name = "_delta_log/00000000000000000001.checkpoint.parquet"
	mem := &storetest.Mem{}
	if err := mem.Put(t.Context(), name, make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	store, err := diskcache.New(hedge.Store(storetest.Faulty(mem, faults)), t.TempDir(), diskcache.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	for _, err := range store.List(t.Context(), "_delta_log", "") {
		if err != nil {
			t.Fatal(err)
		}
	}
	f, err := store.Open(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}
