package rowfile

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// pass returns all that callers learn from one pass over the rows, apart from notes.
func pass(t *testing.T, r *Reader, s *arrow.Schema) string {
	var all strings.Builder
	for batch, err := range r.Rows(t.Context(), s) {
		if err != nil {
			return all.String() + err.Error()
		}
		rows, err := asJSON(func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) })
		fmt.Fprintln(&all, batch.Schema(), r.Place(r.Before()), rows, err)
	}
	return all.String() + fmt.Sprint(r.Count())
}

// Invariant 6.
func TestSavedBatchesChangeNothing(t *testing.T) {
	const nestedColumns = ", l array<struct<a:int,b:string>>, p map<string,boolean>, v variant, x binary"
	nested := func(r *rand.Rand) (text string) {
		for range 1 + r.IntN(40) {
			text += pick(r, `{"l":[{"a":1},null,{"b":"c"}]}`, `{"p":{"k":true},"x":"AQ=="}`, `{"v":[1,{}]}`, `{"i":1}`)
			text += "\n"
		}
		return text
	}
	var saved, failed int
	seeds := allcases.Share(100, 500)
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		var texts []string
		for range 1 + r.IntN(3) {
			texts = append(texts, pick(r, randomCSV, randomJSON, nested)(r))
		}
		o := Options{blockRows: pick(r, 0, 7), savedBytes: pick(r, 0, 1+r.Int64N(10_000))}
		reader := pipes(t, o, nil, texts...)
		reader.inputs[0].Folders = pick(r, nil, nil, []FolderValue{{Column: "i", Text: "5"}})
		s := schemaOf(t, mixedColumns+nestedColumns)
		reader.Keep()
		want := pass(t, reader, s)
		reader.SaveBatches()
		if r.IntN(10) == 0 {
			for range reader.Rows(t.Context(), s) {
				break // a part of the rows must not count as all
			}
		}
		for range 2 {
			if got := pass(t, reader, s); got != want {
				t.Fatalf("seed %d:\ngot  %s\nwant %s", seed, got, want)
			}
		}
		saved += len(reader.saved.streams)
		if reader.saved.failed {
			failed++
		}
		if info, err := reader.saved.file.Stat(); err != nil || info.Size() > reader.saved.limit {
			t.Fatalf("seed %d: the file exceeds its limit: %v", seed, err)
		}
		reader.Close()
	}
	if saved < seeds/4 || failed < seeds/10 {
		t.Errorf("%d inputs were saved, and saving failed %d times", saved, failed)
	}
}

func TestOnlySavedTextIsNotReadAgain(t *testing.T) {
	s := schemaOf(t, "i int, s string")
	for _, text := range []string{"i,s\n1,a\n", `{"i":1}` + "\n"} {
		for name, tt := range map[string]struct {
			between func(*Reader) // the two passes
			second  *arrow.Schema
			opens   int
			err     string
		}{
			"same schema":  {func(*Reader) {}, s, 1, ""},
			"other schema": {func(*Reader) {}, schemaOf(t, "i bigint, s string"), 2, ""},
			"dropped":      {(*Reader).DropSavedBatches, s, 2, ""},
			"file is cut":  {func(r *Reader) { _ = r.saved.file.Truncate(r.saved.size - 12) }, s, 1, "temporary file"},
		} {
			path := filepath.Join(t.TempDir(), "in")
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var opens, progress int
			open := func(context.Context) (io.ReadCloser, error) { opens++; return os.Open(path) }
			o := Options{Allocator: arrowtest.Allocator(t), Progress: func(n int) { progress += n }}
			r := NewReader([]Source{{Name: "in", Open: open}}, o)
			r.SaveBatches()
			pass(t, r, s)
			tt.between(r)
			got := pass(t, r, tt.second)
			r.Close()
			isComplete := r.Count() == 1 && progress == 2*len(text)
			if opens != tt.opens || isComplete != (tt.err == "") || !strings.Contains(got, tt.err) {
				t.Errorf("%s: %d opens and %d bytes for %s", name, opens, progress, got)
			}
		}
	}
}

func TestBatchesNeedNoTemporaryFile(t *testing.T) {
	r := pipes(t, Options{}, nil, "i\n1\n")
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "absent"))
	r.SaveBatches()
	if got, err := asJSON(r.Rows(t.Context(), schemaOf(t, "i int"))); got != `{"i":1}`+"\n" {
		t.Errorf("got %s, %v", got, err)
	}
}
