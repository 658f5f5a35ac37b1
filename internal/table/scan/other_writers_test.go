package scan_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A scan without a predicate stands for the written rows. Other tests compare it with the writers' own answers.
// Invariant 1.
func TestScansOfOtherWritersEqualTheScalarEvaluator(t *testing.T) {
	for number, folder := range []string{
		"testdata/tables/events",
		"testdata/tables/vectors",
		"testdata/writers/delta-rs-1.6.6-types",
		"testdata/writers/delta-rs-1.6.6-decimals",
		"datafile/testdata/spark-4.1/nested",
		"datafile/testdata/spark-4.1/wide",
	} {
		t.Run(filepath.Base(folder), func(t *testing.T) {
			table := openStored(t, folder)
			random := rand.New(rand.NewPCG(allcases.Seed(), uint64(number)))
			for range allcases.Share(10, 200) {
				table.check(t, table.drawCondition(t, random)+" AND "+table.drawCondition(t, random))
			}
		})
	}
}

// A storedTable is a table of the repository, with all its rows.
type storedTable struct {
	*deltaskip.Table
	schema *schema.Table
	names  []string // of the columns
	rows   []writtenRow
	texts  []string // parallel to rows
}

func openStored(t *testing.T, folder string) *storedTable {
	store, err := logstore.OpenLocal(filepath.Join("..", "..", "..", folder))
	must(t, err)
	t.Cleanup(func() { store.Close() })
	o := deltaskip.Options{Zone: time.UTC}
	o.Commit.SkipProbe = true // write nothing to the folder
	s := &storedTable{}
	s.Table, err = deltaskip.Open(t.Context(), store, o)
	must(t, err)
	t.Cleanup(s.Close)
	m := s.Head().Metadata
	s.schema, err = schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	must(t, err)
	for _, field := range s.schema.Fields {
		s.names = append(s.names, field.Name)
	}
	for batch, err := range s.Scan(t.Context(), deltaskip.Query{Ordered: true, Columns: s.names}) {
		must(t, err)
		batch.Retain()
		t.Cleanup(batch.Release)
		s.add(batch)
	}
	return s
}

func (s *storedTable) add(batch arrow.RecordBatch) {
	arrays := map[string]arrow.Array{}
	for i, name := range s.names {
		arrays[name] = batch.Column(i)
	}
	for index := range int(batch.NumRows()) {
		s.rows = append(s.rows, writtenRow{arrays, index})
	}
	s.texts = append(s.texts, textsOfRows(batch)...)
}

func textsOfRows(batch arrow.RecordBatch) (texts []string) {
	for row := range int(batch.NumRows()) {
		var values []any
		for _, column := range batch.Columns() {
			values = append(values, randomrows.At(column, row))
		}
		texts = append(texts, randomrows.Text(values))
	}
	return texts
}

// drawCondition compares a column or a field with one of its values.
func (s *storedTable) drawCondition(t *testing.T, random *rand.Rand) string {
	field := pick(random, s.schema.Fields...)
	path := []string{field.Name}
	for field.Type.Kind == schema.Struct && !oneIn(random, 4) {
		field = pick(random, field.Type.Nested.Fields...)
		path = append(path, field.Name)
	}
	column, err := s.schema.Lookup(path...)
	must(t, err)
	for i := range path {
		path[i] = "`" + strings.ReplaceAll(path[i], "`", "``") + "`"
	}
	name := strings.Join(path, ".")
	v := s.rows[random.IntN(len(s.rows))].Value(column)
	if v.Null || field.Type.Kind.Container() || !predicate.Comparable(field.Type) {
		return name + pick(random, " IS NULL", " IS NOT NULL")
	}
	return fmt.Sprintf("%s %s %s", name, pick(random, "=", "<>", "<=", ">="), v.SQL())
}

func (s *storedTable) check(t *testing.T, where string) {
	bound := bind(t, s.schema, where)
	var want []string
	for i := range s.rows {
		v, err := bound.Eval(&s.rows[i])
		must(t, err)
		if !v.Null && v.I != 0 {
			want = append(want, s.texts[i])
		}
	}
	q := deltaskip.Query{Where: where, Columns: s.names, Allocator: arrowtest.Allocator(t)}
	var got []string
	for batch, err := range s.Scan(t.Context(), q) {
		must(t, err)
		got = append(got, textsOfRows(batch)...)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s: %d rows, which differ from the %d that match", where, len(got), len(want))
	}
	if count, err := s.Count(t.Context(), q); count != int64(len(want)) || err != nil {
		t.Errorf("%s: counted %d rows, want %d; %v", where, count, len(want), err)
	}
}
