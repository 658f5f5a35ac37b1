package rewrite

import (
	"errors"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/predicate"
)

// listsOf returns a table whose only column has arrays of a type.
func listsOf(t *testing.T, element string) (*action.Metadata, *datafile.Table) {
	m := &action.Metadata{SchemaString: `{"type":"struct","fields":[{"name":"l","nullable":true,"metadata":{},` +
		`"type":{"type":"array","containsNull":true,"elementType":"` + element + `"}}]}`}
	table, err := datafile.NewStored(&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, m)
	if err != nil {
		t.Fatal(err)
	}
	return m, table
}

func TestAValueThatDoesNotFitNamesItsRowAndLeavesNoBuffer(t *testing.T) {
	mem := arrowtest.Allocator(t)
	metadata, before := listsOf(t, "long")
	_, after := listsOf(t, "byte")
	c, err := newColumn(Change{Path: []string{"l", "element"}}, metadata, before, after, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	old, _, err := array.RecordFromJSON(mem, before.ArrowSchema(), strings.NewReader(`[{"l":[1,null]},{"l":[2,300]}]`))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Release()
	const first = 10
	_, err = c.apply(old, first, mem)
	if bad, ok := errors.AsType[*datafile.RowError](err); !ok || bad.Row != first+1 || bad.Column != "l.element" {
		t.Errorf("got %v", err)
	}

	fitting := old.NewSlice(0, 1)
	defer fitting.Release()
	changed, err := c.apply(fitting, first, mem)
	if err != nil {
		t.Fatal(err)
	}
	defer changed.Release()
	if got := changed.Column(0).String(); got != "[[1 (null)]]" || !changed.Schema().Equal(after.ArrowSchema()) {
		t.Errorf("got %s, of the type %s", got, changed.Column(0).DataType())
	}
}
