package vectorized_test

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// twoColumns returns a compiler of predicates on the columns a and b.
func twoColumns(t *testing.T) func(sql string) *vectorized.Program {
	const columns = `{"type":"struct","fields":[{"name":"a","type":"long"},{"name":"b","type":"long"}]}`
	table, err := schema.Parse(columns, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return func(sql string) *vectorized.Program {
		p, err := vectorized.CompileSQL(table, []string{sql}, vectorized.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
}

// oneFile returns a batch of one file without statistics.
func oneFile(t *testing.T, layout *colstats.Layout) *colstats.Batch {
	builder := colstats.NewBuilder(layout, colstats.Options{})
	if err := builder.Append(&colstats.File{Path: "f"}); err != nil {
		t.Fatal(err)
	}
	b := builder.Flush()
	t.Cleanup(b.Release)
	return b
}

// evaluations returns the error of each method that takes a batch.
func evaluations(t *testing.T, p *vectorized.Program, b *colstats.Batch) map[string]error {
	ctx := t.Context()
	var source iter.Seq2[*colstats.Batch, error] = func(yield func(*colstats.Batch, error) bool) { yield(b, nil) }
	ignore := func(*colstats.Batch, int64, vectorized.Result) error { return nil }
	zones, err := colstats.NewZoneMap([]*colstats.Batch{b}, nil)
	if err == nil {
		defer zones.Release()
	}
	errs := map[string]error{}
	_, errs["Eval"] = p.Eval(b, new(vectorized.Scratch))
	errs["EvalEach"] = p.EvalEach(make([][]uint64, 1), b, new(vectorized.Scratch))
	errs["Verdicts"] = p.Verdicts(make([]vectorized.Verdict, 1), b, new(vectorized.Scratch))
	_, _, errs["Why"] = p.Why(b, 0)
	_, _, errs["First"] = p.First(ctx, source)
	_, _, errs["FirstOf"] = p.FirstOf(ctx, []*colstats.Batch{b})
	_, _, errs["FirstIn"] = p.FirstIn(ctx, zones)
	_, errs["Scan"] = p.Scan(ctx, source, ignore)
	_, errs["ScanIn"] = p.ScanIn(ctx, zones, ignore)
	for _, err := range p.Survivors(ctx, source) {
		errs["Survivors"] = err
	}
	return errs
}

func isPlainError(err error) bool {
	_, panicked := errors.AsType[*vectorized.PanicError](err)
	return err != nil && !panicked
}

func TestBatchOfAnotherLayoutIsAnError(t *testing.T) {
	compile := twoColumns(t)
	p := compile("a = 5 AND b = 5")
	for name, b := range map[string]*colstats.Batch{
		"first column":  oneFile(t, compile("a = 5").Layout()),
		"second column": oneFile(t, compile("b = 5").Layout()),
		"no column":     oneFile(t, &colstats.Layout{}),
		"other table":   oneFile(t, twoColumns(t)("a = 5 AND b = 5").Layout()),
		"nil":           nil,
	} {
		for method, err := range evaluations(t, p, b) {
			if !isPlainError(err) || b != nil && !strings.Contains(err.Error(), "Program.Layout") {
				t.Errorf("%s, %s: %v", name, method, err)
			}
		}
		if may := p.Prune()(b); may != nil {
			t.Errorf("%s: Prune keeps only %b", name, may)
		}
	}
	for method, err := range evaluations(t, p, oneFile(t, p.Layout())) {
		if err != nil {
			t.Errorf("own layout, %s: %v", method, err)
		}
	}
}

func TestArgumentsThatDontFitTheBatchAreErrors(t *testing.T) {
	p := twoColumns(t)("a = 5")
	b := oneFile(t, p.Layout())
	noColumn := &colstats.Layout{Demands: []colstats.Demand{{Bounds: true}}}
	errs := map[string]error{
		"EvalEach": p.EvalEach(nil, b, new(vectorized.Scratch)),
		"Verdicts": p.Verdicts(nil, b, new(vectorized.Scratch)),
	}
	_, _, errs["Why"] = p.Why(b, 1)
	for name, layout := range map[string]*colstats.Layout{"nil": nil, "no column": noColumn} {
		files := slices.Values([]colstats.File{{Path: "f"}})
		_, _, errs["Batches, "+name] = p.First(t.Context(), colstats.Batches(layout, files, colstats.Options{}))
		_, errs["NewBatch, "+name] = colstats.NewBatch(layout, &colstats.Raw{}, colstats.Options{})
		_, errs["BatchFromValues, "+name] = colstats.BatchFromValues(layout, 0, nil)
		if b.Select(layout) != nil {
			t.Errorf("Select, %s: a batch", name)
		}
	}
	_, errs["BatchFromValues, nil values"] = colstats.BatchFromValues(p.Layout(), 0, make([]arrow.Array, 1))
	for name, err := range errs {
		if !isPlainError(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
