package vectorized_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

func TestSurvivors(t *testing.T) {
	mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
	defer mem.AssertSize(t, 0)
	table, err := schema.Parse(idSchema, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	const n = colstats.MaxBatchLen + 2
	files := func(yield func(colstats.File) bool) { // file i has the ids 2i and 2i+1
		const stats = `{"numRecords":2,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`
		for i := 0; i < n && yield(colstats.File{Path: strconv.Itoa(i), Stats: fmt.Sprintf(stats, 2*i, 2*i+1)}); i++ {
		}
	}
	reads := []string{"id < 3", fmt.Sprint("id > ", 2*n-2)}
	program, err := vectorized.CompileSQL(table, reads, vectorized.Options{Verdicts: true})
	if err != nil {
		t.Fatal(err)
	}
	batches := colstats.Batches(program.Layout(), files, colstats.Options{Allocator: mem})
	want := []vectorized.Survivor{{"0", vectorized.All}, {"1", vectorized.Some}, {strconv.Itoa(n - 1), vectorized.Some}}
	for _, limit := range []int{1, n} {
		var got []vectorized.Survivor
		for file, err := range program.Survivors(t.Context(), batches) {
			if err != nil {
				t.Fatal(err)
			}
			if got = append(got, file); len(got) == limit {
				break
			}
		}
		if want := want[:min(limit, len(want))]; !slices.Equal(got, want) {
			t.Errorf("at most %d files: got %v, want %v", limit, got, want)
		}
	}

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, err = range program.Survivors(canceled, batches) {
	}
	if !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled scan ended with %v, which looks like a proof", err)
	}

	raw := &colstats.Raw{Len: 1, Demands: []colstats.RawDemand{{}}, LatePaths: lostPaths{}}
	nameless := func(yield func(*colstats.Batch, error) bool) {
		b, err := colstats.NewBatch(program.Layout(), raw, colstats.Options{Allocator: mem})
		if err == nil {
			defer b.Release()
		}
		yield(b, err)
	}
	for _, err = range program.Survivors(t.Context(), nameless) {
	}
	if !errors.Is(err, errLostPath) {
		t.Errorf("a scan that can't name a matching file ended with %v", err)
	}

	_, err = vectorized.CompileSQL(table, []string{"id < 3", "id <"}, vectorized.Options{})
	if !errors.As(err, new(*predicate.SyntaxError)) || !strings.Contains(err.Error(), "read 1") {
		t.Errorf("a read that doesn't parse: %v", err)
	}
}

var errLostPath = errors.New("the page of paths can't be read")

type lostPaths struct{}

func (lostPaths) Path(int) (string, error) { return "", errLostPath }
func (lostPaths) Release()                 {}
