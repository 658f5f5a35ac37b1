// Package updates compares updates by expression with Spark's, which testdata/updates has.
package updates

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Case is an update with Spark's answer. testdata/updates/README.md explains the fields.
type Case struct {
	Table, Set, Where, Zone string
	Changes                 Rows
	Error                   string
	Ours                    string

	// Dir has a copy of the table, for the test to update.
	Dir string `json:"-"`
}

// Rows have the text of each value, by the id of its row and by its column. nil is NULL.
type Rows map[string]map[string]*string

// ownErrors has a pattern of our message, for each error class of Spark that the message doesn't have. Delta reports
// any arithmetic error inside the cast of an assignment as an overflow.
var ownErrors = map[string]string{
	"DELTA_CAST_OVERFLOW_IN_TABLE_WRITE":   "CAST_OVERFLOW|NUMERIC_VALUE_OUT_OF_RANGE|DIVIDE_BY_ZERO",
	"DELTA_EXCEED_CHAR_VARCHAR_LIMIT":      "characters, and the column takes",
	"DELTA_NOT_NULL_CONSTRAINT_VIOLATED":   "the column is NOT NULL",
	"DELTA_VIOLATE_CONSTRAINT_WITH_VALUES": "the row violates",
	"PARSE_SYNTAX_ERROR":                   "syntax error",
}

// A Route is a way to update a table. All routes evaluate assignments with the same code, so they divide the cases
// among themselves, unless all cases are wanted.
type Route int

const (
	OnTable Route = iota
	InMemory
	InFiles
	ByCommand
	routes
)

// Run calls update for each case of a route, and checks its error and the table. root is the directory of the module.
func Run(t *testing.T, root string, route Route, update func(*testing.T, Case) error) {
	data := filepath.Join(root, "testdata", "updates")
	lines, err := os.ReadFile(filepath.Join(data, "cases.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range slices.Collect(bytes.Lines(lines)) {
		if !allcases.Includes(int(routes), i+int(route)) {
			continue
		}
		c := Case{Where: "true", Zone: "UTC"}
		if err := json.Unmarshal(line, &c); err != nil || c.Changes == nil && c.Error == "" {
			t.Fatalf("%s has no answer: %v", line, err)
		}
		t.Run(fmt.Sprintf("%s SET %s WHERE %s", c.Table, c.Set, c.Where), func(t *testing.T) {
			c.Dir = t.TempDir()
			if err := os.CopyFS(c.Dir, os.DirFS(filepath.Join(data, "tables", c.Table))); err != nil {
				t.Fatal(err)
			}
			c.trustSpark(t)
			c.check(t, func() error { return update(t, c) })
		})
	}
}

// trustSpark lets the test commit. Spark has written the table, but never writes to the copy.
func (c Case) trustSpark(t *testing.T) {
	table := c.Open(t)
	defer table.Close()
	if _, err := table.SetProperties(t.Context(), map[string]string{"deltaskip.trustSpark": "true"}); err != nil {
		t.Fatal(err)
	}
}

func (c Case) check(t *testing.T, update func() error) {
	want, version := c.read(t)
	err := update()
	got, next := c.read(t)
	says := cmp.Or(c.Ours, ownErrors[c.Error], c.Error)
	switch {
	case says == "" && err != nil:
		t.Fatal(err)
	case says == "":
		for id, changed := range c.Changes {
			maps.Copy(want[id], changed)
		}
	case err == nil || !regexp.MustCompile(says).MatchString(err.Error()):
		t.Errorf("the error is %v, want one that matches %q", err, says)
	case next != version:
		t.Errorf("the update has failed, and has committed version %d", next)
	}
	if got.String() != want.String() {
		t.Errorf("the table has\n%s\nwant\n%s", got, want)
	}
}

func (r Rows) String() string {
	text, _ := json.Marshal(r) // it can't fail for strings
	return string(text)
}

// Open opens the copy of the table in the zone of the case. The caller closes it.
func (c Case) Open(t *testing.T) *deltaskip.Table {
	store, err := logstore.OpenLocal(c.Dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	zone, err := predicate.ParseZone(c.Zone)
	if err != nil {
		t.Fatal(err)
	}
	o := deltaskip.Options{Zone: zone, OnError: func(err error) { t.Log(err) }}
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// read returns the rows of the table, and its version.
func (c Case) read(t *testing.T) (Rows, int64) {
	table := c.Open(t)
	defer table.Close()
	rows := Rows{}
	for batch, err := range table.Scan(t.Context(), deltaskip.Query{}) {
		if err != nil {
			t.Fatal(err)
		}
		fields, err := schema.FromArrow(batch.Schema())
		if err != nil {
			t.Fatal(err)
		}
		for i := range int(batch.NumRows()) {
			row := map[string]*string{}
			for k, f := range fields {
				row[f.Name] = textOf(cell.OrNull(batch.Column(k), f.Type, i))
			}
			id := *row["id"]
			if rows[id] != nil {
				t.Errorf("the table has the id %s twice", id)
			}
			rows[id] = row
		}
	}
	return rows, table.Head().Version
}

// textOf returns what Spark's string() gives in UTC, or hex() for a binary value.
func textOf(v predicate.Value) *string {
	switch {
	case v.Null:
		return nil
	case v.Type.Kind == schema.Binary:
		return new(fmt.Sprintf("%X", v.S))
	case v.Type.Kind == schema.Float:
		return new(javatext.Float(v.F, 32))
	case v.Type.Kind == schema.Double:
		return new(javatext.Float(v.F, 64))
	}
	text, err := predicate.CastValue(v, schema.Type{Kind: schema.String}, &predicate.Env{Zone: time.UTC})
	if err != nil {
		return new(err.Error())
	}
	return new(strings.Clone(text.S))
}
