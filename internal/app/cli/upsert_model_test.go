package cli

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A modelRow has the values of a row. Fields have names such as "s.a", and "s" has a value unless the struct
// is NULL. A missing value is NULL.
type modelRow map[string]any

// A modelChange is a row of an upsert's input.
type modelChange struct {
	id, at int
	gone   bool
	values modelRow
}

// An upsertModel is a random upsert, and the table before it.
type upsertModel struct {
	table   map[int]modelChange
	changes []modelChange
	given   []string // the columns and fields of the input, besides id, at and gone
	spell   func(at int) string

	partial  string // the flag, or ""
	only     string // the flag, or ""
	storesAt bool   // as a string; the upsert then has --keep-newer
}

var modelValues = []string{"name", "city", "s", "s.a", "s.b"}

func drawUpsert(r *rand.Rand) *upsertModel {
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	m := &upsertModel{
		table:    map[int]modelChange{},
		spell:    strconv.Itoa,
		partial:  pick("", "--partial", "--partial", "--partial=false"),
		only:     pick("", "", "--insert-only", "--update-only"),
		storesAt: r.IntN(2) == 0,
	}
	if r.IntN(2) == 0 {
		m.spell = func(at int) string {
			zone := time.FixedZone("", at%3*3600)
			return time.UnixMilli(1_800_000_000_000 + 250*int64(at)).In(zone).Format(time.RFC3339Nano)
		}
	}
	draw := func(id int, names []string) modelChange {
		c := modelChange{id: id, at: 7 + r.IntN(6), values: modelRow{}}
		for _, name := range names {
			if r.IntN(6) > 0 && (!strings.HasPrefix(name, "s.") || c.values["s"] != nil) {
				c.values[name] = pick("x", "y", "z")
			}
		}
		return c
	}
	for id := range 3 {
		m.table[id] = draw(id, modelValues)
		m.table[id].values["name"] = "old"
	}
	lacking := pick("", "", "name", "city", "s", "s.b")
	m.given = slices.DeleteFunc(slices.Clone(modelValues), func(name string) bool {
		return name == lacking || strings.HasPrefix(name, lacking+".")
	})
	for range 1 + r.IntN(5) {
		c := draw(r.IntN(4), m.given)
		if m.only != "--insert-only" && r.IntN(4) == 0 {
			c.gone = true
			c.values = nil
		}
		m.changes = append(m.changes, c)
	}
	return m
}

// want returns the table after the upsert. It reports false if the upsert must fail.
func (m *upsertModel) want() (map[int]modelChange, bool) {
	table := maps.Clone(m.table)
	ordered := slices.Clone(m.changes)
	slices.SortStableFunc(ordered, func(a, b modelChange) int { return cmp.Compare(a.at, b.at) })
	keeps := m.partial == "--partial" && m.only != "--insert-only"
	deleted := map[int]bool{}
	for i, c := range ordered {
		old, exists := table[c.id]
		if exists && (m.only == "--insert-only" || m.storesAt && old.at > c.at) {
			continue
		}
		deleted[c.id] = deleted[c.id] || c.gone
		superseded := slices.ContainsFunc(ordered[i+1:], func(later modelChange) bool { return later.id == c.id })
		if superseded && !keeps || !exists && m.only == "--update-only" {
			continue
		}
		if c.gone {
			delete(table, c.id)
			continue
		}
		c.values = maps.Clone(c.values)
		for _, name := range modelValues {
			inNullStruct := strings.HasPrefix(name, "s.") && slices.Contains(m.given, "s") && c.values["s"] == nil
			switch {
			case old.values[name] == nil || slices.Contains(m.given, name) || inNullStruct:
			case keeps:
				c.values[name] = old.values[name]
			case m.partial == "" && !deleted[c.id]:
				return m.table, false
			}
		}
		table[c.id] = c
	}
	for _, c := range table {
		if c.values["name"] == nil {
			return m.table, false
		}
	}
	return table, true
}

// object returns a row for package json, with the given values.
func (m *upsertModel) object(c modelChange, names []string, withAt bool) map[string]any {
	o := map[string]any{"id": c.id}
	if withAt {
		o["at"] = m.spell(c.at)
	}
	if c.gone {
		o["gone"] = true
		return o
	}
	fields := map[string]any{}
	for _, name := range names {
		if field, ok := strings.CutPrefix(name, "s."); ok {
			fields[field] = c.values[name]
		} else {
			o[name] = c.values[name]
		}
	}
	if o["s"] != nil {
		o["s"] = fields
	}
	return o
}

// lines returns the rows of a table as JSON, sorted.
func (m *upsertModel) lines(table map[int]modelChange) (lines []string) {
	for _, c := range table {
		lines = append(lines, asJSON(m.object(c, modelValues, m.storesAt)))
	}
	slices.Sort(lines)
	return lines
}

func asJSON(v any) string {
	text, _ := json.Marshal(v) // it has only plain values
	return string(text)
}

// writeInputs writes the changes in each format, and returns the names of the files.
func (m *upsertModel) writeInputs(s sandbox) []string {
	header := slices.DeleteFunc(slices.Clone(m.given), func(name string) bool { return strings.Contains(name, ".") })
	header = append(header, "id", "at")
	if m.only != "--insert-only" {
		header = append(header, "gone")
	}
	var lines []string
	rows := [][]string{header}
	for _, c := range m.changes {
		o := m.object(c, m.given, true)
		if !c.gone && m.only != "--insert-only" {
			o["gone"] = false
		}
		lines = append(lines, asJSON(o))
		row := make([]string, len(header))
		for i, name := range header {
			if o[name] != nil {
				row[i] = strings.Trim(asJSON(o[name]), `"`)
			}
		}
		rows = append(rows, row)
	}
	var table strings.Builder
	if err := csv.NewWriter(&table).WriteAll(rows); err != nil {
		s.Fatal(err)
	}
	s.write("in.csv", []byte(table.String()))
	s.write("in.jsonl", []byte(strings.Join(lines, "\n")))
	s.write("in.json", []byte("["+strings.Join(lines, ",\n")+"]"))
	types := "at string"
	if slices.Contains(m.given, "s.b") {
		types += ", s struct<a:string,b:string>"
	} else if slices.Contains(m.given, "s") {
		types += ", s struct<a:string>"
	}
	s.run("append in in.csv --create --schema '"+types+"'", exitDone)
	s.run("read in -o in.parquet", exitDone)
	s.run("read in -o in.arrow", exitDone)
	return []string{"in.csv", "in.jsonl", "in.json", "in.parquet", "in.arrow"}
}

// check runs the upsert from each format, and compares the rows with those of the model.
func (m *upsertModel) check(s sandbox) {
	flags := []string{"--key id --order-by at", m.partial, m.only}
	columns := "id,name,city,s"
	if m.only != "--insert-only" {
		flags = append(flags, "--deleted gone")
	}
	if m.storesAt {
		flags = append(flags, "--keep-newer")
		columns += ",at"
	}
	table, succeeds := m.want()
	code := exitError
	if succeeds {
		code = exitDone
	}
	s.write("old.jsonl", []byte(strings.Join(m.lines(m.table), "\n")))
	const types = "name string not null, city string, s struct<a:string,b:string>, spare int"
	s.run("append old old.jsonl --create --schema '"+types+"'", exitDone)
	for _, input := range m.writeInputs(s) {
		name := "from" + input
		if err := os.CopyFS(name, os.DirFS("old")); err != nil {
			s.Fatal(err)
		}
		upsert := fmt.Sprintf("upsert %s %s %s", name, input, strings.Join(flags, " "))
		s.run(upsert+" --dry-run", code)
		s.run(upsert, code)
		var got []string
		for line := range strings.Lines(s.run("read "+name+" --format jsonl --columns "+columns, exitDone)) {
			var row any
			if err := json.Unmarshal([]byte(line), &row); err != nil {
				s.Fatal(err)
			}
			got = append(got, asJSON(row))
		}
		slices.Sort(got)
		if want := m.lines(table); !slices.Equal(got, want) {
			s.Errorf("%s:\ngot  %s\nwant %s", upsert, got, want)
		}
	}
	if s.Failed() {
		s.Logf("the table had %v, and the changes are %v", m.table, m.changes)
	}
}

func TestUpsertGivesTheSameRowsFromEachFormat(t *testing.T) {
	for seed := range allcases.Share[uint64](4, 30) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			drawUpsert(rand.New(rand.NewPCG(seed, 0))).check(newSandbox(t, nil))
		})
	}
}
