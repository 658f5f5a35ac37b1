package cloud

import (
	"io"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

// Close only drops connections and buffers, so a store and its files may go on working.
func TestClosedStoreAnswersCorrectlyOrFails(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		ctx := t.Context()
		store := s.open(t, s.start(t))
		names := []string{"dir/a", "dir/b"}
		for _, name := range names {
			if err := store.Put(ctx, name, []byte(name)); err != nil {
				t.Fatal(err)
			}
		}
		file := must(store.Open(ctx, names[0]))
		file.Close()
		for _, moment := range []string{"in the loop", "before the loop"} {
			var listed int
			var failure error
			for _, failure = range store.List(ctx, "dir", "") {
				store.Close()
				listed++
			}
			if failure == nil && listed != len(names) {
				t.Errorf("closed %s: %d files and no error, want %d", moment, listed, len(names))
			}
		}
		if data, _, err := store.Get(ctx, names[0], 100); err == nil && string(data) != names[0] {
			t.Errorf("Get returns %q", data)
		}
		if data, err := io.ReadAll(logstore.NewReader(file)); err == nil && string(data) != names[0] {
			t.Errorf("the closed file has %q", data)
		}
		if err := store.PutIfAbsent(ctx, names[0], []byte("other")); err == nil {
			t.Error("a file was created twice")
		}
	})
}
