package hedge_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// reads has each way to read the start of a file.
var reads = map[string]func(ctx context.Context, f logstore.File, p []byte) error{
	"ReadAt": func(_ context.Context, f logstore.File, p []byte) error {
		_, err := f.ReadAt(p, 0)
		return err
	},
	"ReadAtContext": func(ctx context.Context, f logstore.File, p []byte) error {
		_, err := f.(logstore.ContextReaderAt).ReadAtContext(ctx, p, 0)
		return err
	},
	"ReadEarly": func(ctx context.Context, f logstore.File, p []byte) error {
		return f.(logstore.EarlyReader).ReadEarly(ctx, 0, int64(len(p)), func() ([]byte, error) { return p, nil })
	},
}

func (r *rig) entryOf(name string) logstore.Entry {
	_, e, err := r.mem.Get(r.t.Context(), name, 1<<30)
	r.must(err)
	return e
}

func TestRejectedETag(t *testing.T) {
	tests := []struct {
		name, file, then string
		readable         bool
	}{
		{"a data file is written again", dataFile, "rows", true},
		{"a file of another size is another file", dataFile, "more rows", false},
		{"a plain name may have other contents", "plain.parquet", "cols", false},
	}
	for _, tt := range tests {
		for method, read := range reads {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.guard(storetest.Distant(r.mem))
				r.must(r.mem.Put(t.Context(), tt.file, []byte("rows")))
				cached := r.entryOf(tt.file)
				r.must(r.mem.Put(t.Context(), tt.file, []byte(tt.then)))
				for _, want := range []int64{3, 1} { // only the first reader meets the rejection
					r.requests.Store(0)
					f, err := logstore.Reopen(t.Context(), r.Store, cached)
					r.must(err)
					p := make([]byte, 4)
					err = read(t.Context(), f, p)
					if (err == nil) != tt.readable || f.Entry() != cached {
						t.Errorf("%s, %s: %v, %v", tt.name, method, f.Entry(), err)
					}
					if n := r.requests.Load(); tt.readable && (n != want || string(p) != "rows") {
						t.Errorf("%s, %s: %q after %d requests, want %d", tt.name, method, p, n, want)
					}
					r.must(f.Close())
				}
			})
		}
	}
}
