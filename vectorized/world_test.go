package vectorized

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A world is a table that is small enough to check completely. Its columns are a, b and so on, with a few values each.
// Its rows are all combinations of these values, and its files are all combinations of what may be known about them.
//
// The slow evaluator of rows is the judge. A verdict must hold for every row that a file's facts allow. So it holds for
// any subset of these rows, too, which covers wide bounds.
type world struct {
	*testing.T
	table   *schema.Table
	columns []*worldColumn
	rows    []worldRow
	files   []worldFile

	session  predicate.Env // in which rows are evaluated
	declared predicate.Env // what programs know about the session

	options Options // for compile

	// All checks share these, so that leftovers of one would mislead the next.
	scratch  Scratch
	compiler *compiler

	cases, proofs int
}

// A sample has a few values of one type. NULL is implied.
type sample struct {
	typ    string
	values []string // in ascending order, as text for a cast
	zone   string   // of the session; empty for UTC
	role   role
}

// A role determines what may be known about a column.
type role string

const (
	inData      role = "data"      // any range of values
	inPartition role = "partition" // one value
	inSummary   role = "summary"   // a range of partition values, as in a zone map or a row group
	unbounded   role = "unbounded" // data, of which the whole batch has no bounds
)

func sampleOf(typ string, values ...string) sample {
	return sample{typ: typ, values: values, role: inData}
}

func (s sample) as(r role) sample {
	s.role = r
	return s
}

func (s sample) in(zone string) sample {
	s.zone = zone
	return s
}

type worldColumn struct {
	*schema.Column
	role   role
	values []predicate.Value // without NULL
	states []fileFacts       // all that may be known about the column in a file

	byState, byFile *colstats.Facts
}

// A worldRow has a value for each column.
type worldRow []predicate.Value

func (r worldRow) Value(c *schema.Column) predicate.Value { return r[c.Path[0][0]-'a'] }

type worldFile struct {
	states []uint16 // by column
	rows   uint64   // a bit for each row that the states allow
}

// inWorld runs a subtest in the world that has a column for each sample. It fails if hardly anything is proven.
func inWorld(t *testing.T, samples []sample, test func(w *world)) {
	var names []string
	for _, s := range samples {
		names = append(names, s.typ+" "+string(s.role))
	}
	passed := t.Run(strings.Join(names, ","), func(t *testing.T) {
		w := newWorld(t, samples...)
		test(w)
		t.Logf("%d files, %d cases, %d proofs", len(w.files), w.cases, w.proofs)
		if w.proofs <= w.cases/20 {
			t.Error("too little is proven")
		}
	})
	if !passed {
		t.FailNow()
	}
}

func newWorld(t *testing.T, samples ...sample) *world {
	w := &world{T: t, table: tableOf(t, samples...), compiler: newCompiler(), options: Options{Verdicts: true}}
	w.session = predicate.Env{Zone: time.UTC, Now: time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC)}
	if name := samples[0].zone; name != "" {
		zone, err := civil.LoadZone(name)
		w.must(err)
		w.session.Zone = zone
	}
	w.declared = w.session
	for i, s := range samples {
		named, err := w.table.Lookup(columnName(i))
		w.must(err)
		c := &worldColumn{Column: named, role: s.role}
		for _, text := range s.values {
			v, err := predicate.CastValue(predicate.StringOf(text), c.Type, &w.session)
			w.must(err)
			c.values = append(c.values, v)
		}
		c.addStates()
		if len(samples) == 1 && s.role == inData {
			c.addMissingBounds()
		}
		w.columns = append(w.columns, c)
	}
	w.combineRows()
	w.combineFiles()
	return w
}

func columnName(i int) string { return string(rune('a' + i)) }

func tableOf(t *testing.T, samples ...sample) *schema.Table {
	var fields, partitions []string
	for i, s := range samples {
		name := columnName(i)
		metadata := "{}"
		typ, collation, collated := strings.Cut(s.typ, " collate ")
		if collated {
			metadata = fmt.Sprintf(`{"__COLLATIONS":{%q:"spark.%s"}}`, name, collation)
		}
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":%s}`, name, typ, metadata))
		if s.role == inPartition || s.role == inSummary {
			partitions = append(partitions, name)
		}
	}
	table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, partitions, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func (w *world) must(err error) {
	if err != nil {
		w.Helper()
		w.Fatal(err)
	}
}

// addStates adds the states without bounds, and those with any two values as bounds.
func (c *worldColumn) addStates() {
	c.states = []fileFacts{{}, {noNull: true}, {allNull: true}}
	if c.role == unbounded {
		return
	}
	for i, lower := range c.values {
		c.addRange(lower, lower)
		if c.role == inPartition {
			continue
		}
		for _, upper := range c.values[i+1:] {
			c.addRange(lower, upper)
		}
	}
}

// addMissingBounds adds the states with only one bound. Package colstats puts the end of the type in the other's place.
func (c *worldColumn) addMissingBounds() {
	d := domainOf(c.Type)
	switch {
	case d.text():
		d.most = predicate.Value{Type: c.Type, S: colstats.MaxString}
	case isFloat(c.Type):
		d.most.F = math.Inf(1)
	}
	for _, v := range c.values {
		c.addRange(d.least, v)
		c.addRange(v, d.most)
	}
}

// addRange adds the states with the given bounds: with and without NULL, and with and without NaN.
func (c *worldColumn) addRange(lower, upper predicate.Value) {
	onlyNaN := math.IsNaN(lower.F)
	isSame := func(f fileFacts) bool { return f.bounded && sameValue(f.lower, lower) && sameValue(f.upper, upper) }
	if onlyNaN != math.IsNaN(upper.F) || slices.ContainsFunc(c.states, isSame) {
		return
	}
	for _, noNull := range []bool{true, false} {
		state := fileFacts{bounded: true, lower: lower, upper: upper, noNull: noNull, mayNaN: onlyNaN}
		c.states = append(c.states, state)
		if isFloat(c.Type) && !onlyNaN && c.role != inPartition {
			state.mayNaN = true
			c.states = append(c.states, state)
		}
	}
}

// allows reports whether a file may have a value, by the invariants of [colstats.Facts].
func (c *worldColumn) allows(state fileFacts, v predicate.Value) bool {
	switch {
	case v.Null:
		return !state.noNull
	case !state.bounded:
		return !state.allNull
	case math.IsNaN(v.F):
		return state.mayNaN
	case c.role == inPartition:
		return v.Compare(state.lower) == 0 && math.Signbit(v.F) == math.Signbit(state.lower.F)
	}
	return state.lower.Compare(v) <= 0 && v.Compare(state.upper) <= 0
}

func (w *world) combineRows() {
	w.rows = []worldRow{nil}
	for _, c := range w.columns {
		var longer []worldRow
		for _, row := range w.rows {
			for _, v := range append(slices.Clip(c.values), predicate.NullOf(c.Type)) {
				longer = append(longer, append(slices.Clip(row), v))
			}
		}
		w.rows = longer
	}
	if len(w.rows) > 64 {
		w.Fatalf("%d rows don't fit a word", len(w.rows))
	}
}

func (w *world) combineFiles() {
	w.files = []worldFile{{rows: bitset.Low(len(w.rows))}}
	for i, c := range w.columns {
		var longer []worldFile
		for code, state := range c.states {
			var allowed uint64
			for r, row := range w.rows {
				if c.allows(state, row[i]) {
					allowed |= 1 << r
				}
			}
			for _, f := range w.files {
				longer = append(longer, worldFile{append(slices.Clip(f.states), uint16(code)), f.rows & allowed})
			}
		}
		w.files = longer
	}
	for i, c := range w.columns {
		const offset, nilBitmaps = 3, true
		c.byState = layFacts(c.Column, c.states, offset, nilBitmaps)
		c.byState.ExactZero = c.role == inPartition
		c.byFile = repeated(c.byState, statesOf(w.files, i))
		c.byFile.ExactZero = c.byState.ExactZero
	}
}

// statesOf returns the state of one column in each file.
func statesOf(files []worldFile, column int) []uint16 {
	states := make([]uint16, len(files))
	for i, f := range files {
		states[i] = f.states[column]
	}
	return states
}

func (w *world) position(c *schema.Column) int {
	return slices.IndexFunc(w.columns, func(of *worldColumn) bool { return of.Column == c })
}

// batch returns what a program demands about some files. The files share their entries in partition columns, and in
// all columns unless they are the whole world.
func (w *world) batch(p *Program, files []worldFile) *colstats.Batch {
	b := colstats.BatchOfKept(p.layout, len(files), make([]colstats.Facts, len(p.layout.Demands)), nil)
	for i, demand := range p.layout.Demands {
		position := w.position(demand.Column)
		c := w.columns[position]
		e := b.Encoded(i)
		e.Entries = *c.byFile
		if c.Partition || len(files) < len(w.files) {
			e.Entries = *c.byState
			e.Len = len(c.states)
			e.Codes = statesOf(files, position)
		}
		if usable, reason := c.BoundsUsable(); demand.Bounds && !usable {
			w.Fatalf("the bounds of %v are demanded, but %s", c.Column, reason)
		}
		if !demand.Bounds || c.role == unbounded {
			e.Entries = colstats.Facts{Column: c.Column, NoNull: e.Entries.NoNull, AllNull: e.Entries.AllNull}
		}
	}
	return b
}

func (w *world) parse(sql string) predicate.Expr {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		w.Fatalf("%s: %v", sql, err)
	}
	return e
}

// bind binds an expression of any type.
func (w *world) bind(e predicate.Expr, env predicate.Env) predicate.Expr {
	bound, err := predicate.BindValue(e, w.table, env)
	if err != nil {
		w.Fatalf("%s: %v", e, err)
	}
	return bound
}

func (w *world) compile(reads ...predicate.Expr) *Program {
	p, err := CompileAll(predicate.BindAll(reads, w.table, w.declared), w.options)
	if err != nil {
		w.Fatalf("%s: %v", reads[0], err)
	}
	return p
}

// A judgment has a bit for each row that matches a condition, that doesn't, and that raises an error. A row has no bit
// if its result is unknown.
type judgment struct {
	condition          predicate.Expr
	match, miss, fails uint64
}

// judge evaluates a bound condition for each row.
func (w *world) judge(condition predicate.Expr) judgment {
	j := judgment{condition: condition}
	for i := range w.rows {
		v, err := predicate.Eval(condition, &w.session, &w.rows[i])
		switch {
		case isRaised(err):
			j.fails |= 1 << i
		case err != nil:
		case !v.Null && v.I != 0:
			j.match |= 1 << i
		default:
			j.miss |= 1 << i
		}
	}
	return j
}

func isRaised(err error) bool {
	_, raised := errors.AsType[*predicate.EvalError](err)
	return raised
}

// check compiles a read, and compares its verdicts with the rows.
func (w *world) check(read predicate.Expr) {
	w.checkVerdicts(w.compile(read), w.judge(w.bind(read, w.session)))
}

// checkVerdicts fails if a file gets None although it may have a matching row, or All although it may have another.
func (w *world) checkVerdicts(p *Program, want judgment) {
	files := w.files
	result, err := p.Eval(w.batch(p, files), &w.scratch)
	if isRaised(err) { // by a partition value. The other files must still get their verdicts
		files = slices.DeleteFunc(slices.Clone(files), func(f worldFile) bool { return f.rows&want.fails != 0 })
		result, err = p.Eval(w.batch(p, files), &w.scratch)
	}
	if err != nil {
		w.Fatalf("%s: %v", want.condition, err)
	}
	w.cases += len(files)
	for i, f := range files {
		verdict := result.Verdict(i)
		if verdict == Some {
			continue
		}
		w.proofs++
		refuting := f.rows & want.match
		if verdict == All {
			refuting = f.rows & want.miss
		}
		if refuting != 0 {
			w.Fatalf("%.300s: %v for %s\n%v", want.condition, verdict, w.describe(f, refuting), p)
		}
	}
}

// describe describes a file and the first of some rows.
func (w *world) describe(f worldFile, rows uint64) string {
	var facts []string
	for i, c := range w.columns {
		s := c.states[f.states[i]]
		text := Range{
			Column: c.Column, Lower: s.lower, Upper: s.upper,
			Bounded: s.bounded, AllNull: s.allNull, MayNaN: s.mayNaN,
		}.String()
		if !s.noNull && !s.allNull {
			text += " or NULL"
		}
		facts = append(facts, text)
	}
	return fmt.Sprintf("the file %q, which may have the row %v", facts, w.rows[bits.TrailingZeros64(rows)])
}

// fill returns the expressions in which each ? of a text is any value of column a.
func (w *world) fill(text string) (filled []predicate.Expr) {
	if !strings.Contains(text, "?") {
		return []predicate.Expr{w.parse(text)}
	}
	for _, v := range w.columns[0].values {
		filled = append(filled, w.fill(strings.Replace(text, "?", "("+v.SQL()+")", 1))...)
	}
	return filled
}
