package bucket_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A replacing store streams files, but its uploads lack CommitIfAbsent.
type replacing struct{ *logstore.Local }

func (r replacing) Create(ctx context.Context, name string) (logstore.Upload, error) {
	u, err := r.Local.Create(ctx, name)
	return struct{ logstore.Upload }{u}, err
}

func openFolder(t *testing.T) *logstore.Local {
	folder, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { folder.Close() })
	return folder
}

// written returns an upload that only lacks its commit.
func written(t *testing.T, c *bucket.Connection, name, contents string) logstore.AbsentUpload {
	u, err := c.Create(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(u.Discard)
	if _, err := u.Write([]byte(contents)); err != nil {
		t.Fatal(err)
	}
	return u.(logstore.AbsentUpload)
}

func TestCommitIfAbsentKeepsAnExistingFile(t *testing.T) {
	stores := map[string]logstore.Store{
		"no uploads":            &storetest.Mem{},
		"unconditional uploads": replacing{openFolder(t)},
		"conditional uploads":   openFolder(t),
	}
	for name, store := range stores {
		t.Run(name, func(t *testing.T) {
			c := bucket.Over(store).Connect(bucket.Line{})
			wantFile := func(want string) {
				t.Helper()
				if got, _, err := store.Get(t.Context(), "file", 100); err != nil || string(got) != want {
					t.Errorf("the file has %q, want %q (error: %v)", got, want, err)
				}
			}
			loser := written(t, c, "file", "loser") // begins while the name is free
			if err := written(t, c, "file", "winner").CommitIfAbsent(); err != nil {
				t.Fatal(err)
			}
			if err := loser.CommitIfAbsent(); !errors.Is(err, logstore.ErrExists) {
				t.Errorf("the second upload returned %v, want ErrExists", err)
			}
			wantFile("winner")
			if err := written(t, c, "file", "replacement").Commit(); err != nil {
				t.Fatal(err)
			}
			wantFile("replacement")
		})
	}
}

func TestOnlyTheLastRequestOfAnUploadIsConditional(t *testing.T) {
	const twoParts = 6 << 20
	requests := map[int][]bucket.Op{
		1:        {bucket.PutIfAbsent},
		twoParts: {bucket.Put, bucket.Put, bucket.Put, bucket.PutIfAbsent},
	}
	for size, want := range requests {
		var sent []bucket.Op
		record := func(op bucket.Op, _ string, _ int64) { sent = append(sent, op) }
		c := new(bucket.Bucket).Connect(bucket.Line{Sent: record})
		if err := written(t, c, "file", strings.Repeat("x", size)).CommitIfAbsent(); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(sent, want) {
			t.Errorf("%d bytes took the requests %v, want %v", size, sent, want)
		}
	}
}
