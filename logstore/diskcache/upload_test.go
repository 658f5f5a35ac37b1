package diskcache_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
)

// Files are streamed if the store below can stream. Readers get the new file, although the cache has the one that it
// replaces.
func TestUploads(t *testing.T) {
	const name = "_delta_log/00000000000000000010.checkpoint.parquet"
	for _, streams := range []bool{true, false} {
		local, err := logstore.OpenLocal(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		var below logstore.Store = local
		if !streams {
			below = struct{ logstore.Store }{local}
		}
		c := cached(t, below, t.TempDir(), 0)
		defer c.Close()
		for _, step := range []struct {
			write, read string
			absent      bool
			err         error
		}{
			{write: "first", read: "first", absent: true},
			{write: "second", read: "second"},
			{write: "third", read: "second", absent: true, err: logstore.ErrExists},
		} {
			create := sink.Create
			if step.absent {
				create = sink.CreateIfAbsent
			}
			file, err := create(t.Context(), c, name)
			if err != nil {
				t.Fatal(err)
			}
			file.Write([]byte(step.write))
			if held := file.Held(); (held == 0) != streams {
				t.Errorf("streams=%t: %d bytes are in memory", streams, held)
			}
			for range c.List(t.Context(), "_delta_log", "") { // the cache notes the entry of the old file
			}
			if err := file.Commit(); !errors.Is(err, step.err) {
				t.Errorf("streams=%t: writing %s: %v", streams, step.write, err)
			}
			if got, _, err := c.Get(t.Context(), name, 100); err != nil || !bytes.Equal(got, []byte(step.read)) {
				t.Errorf("streams=%t: read %q, %v after writing %s", streams, got, err, step.write)
			}
		}
	}
}
