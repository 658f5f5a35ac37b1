package definition

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
)

// mappedHead returns a table with column mapping. Each field is a name, a type, and more members of its metadata.
func mappedHead(properties map[string]string, fields ...[3]string) *deltalog.Head {
	var texts []string
	for i, f := range fields {
		texts = append(texts, fmt.Sprintf(`{"name":%q,"type":%s,"nullable":true,"metadata":{%s`+
			`"delta.columnMapping.id":%d,"delta.columnMapping.physicalName":%[1]q}}`, f[0], f[1], f[2], i+1))
	}
	properties[mappingMode] = "name"
	return &deltalog.Head{
		Protocol: &action.Protocol{MinReaderVersion: 2, MinWriterVersion: 6},
		Metadata: &action.Metadata{
			SchemaString: `{"type":"struct","fields":[` + strings.Join(texts, ",") + "]}", Configuration: properties,
		},
	}
}

func draftOf(t *testing.T, h *deltalog.Head) *Draft {
	t.Helper()
	d, err := Alter(&conflict.Transaction{Protocol: h.Protocol, Metadata: h.Metadata}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// Invariant 4.
func TestExpressionsKeepTheirColumns(t *testing.T) {
	table := draftOf(t, mappedHead(map[string]string{}, [3]string{"a", `"long"`, ""})).table
	for _, c := range []struct {
		sql, column string
		used        bool
	}{
		{"A > 0", "a", true}, {"ab > 0 AND 'a' <> b", "a", false}, {"s.x > 0", "s", true}, {"s IS NULL", "s.x", true},
		{"s.x > 0", "s.y", false}, {"unheard_of(a)", "a", true}, {"exists(b, x -> x > a)", "a", true},
		{"l[0].x > 0", "l.element.x", true}, {"size(l.x) > 0", "l.element.x", true},
		{"m['k'].x > 0", "m.value.x", true},
		{"a >>> (", "a", true}, {"CASE WHEN b THEN `a` END IN (1)", "a", true},
		{`"A" > 0`, "a", true},
	} {
		if got := mayUse(c.sql, strings.Split(c.column, "."), table); got != c.used {
			t.Errorf("%s uses %s: %t", c.sql, c.column, got)
		}
	}
	invariant := `"delta.invariants":"{\"expression\":{\"expression\":\"a > 0\"}}",`
	h := mappedHead(map[string]string{}, [3]string{"a", `"long"`, invariant}, [3]string{"b", `"long"`, ""})
	if err := draftOf(t, h).RenameColumn("a", "c"); !errors.Is(err, ErrInvalid) {
		t.Errorf("renaming a column with an invariant: %v", err)
	}
	if err := draftOf(t, h).DropColumns("a"); err != nil {
		t.Errorf("dropping it with its invariant: %v", err)
	}
}

// Invariant 3.
func TestRestoreGivesOutNoValueOrIDAgain(t *testing.T) {
	head := func(greatest string, up, down int64) *deltalog.Head {
		identity := `"delta.identity.start":0,"delta.identity.step":%d,"delta.identity.highWaterMark":%d,`
		return mappedHead(map[string]string{maxColumnID: greatest},
			[3]string{"up", `"long"`, fmt.Sprintf(identity, 1, up)},
			[3]string{"down", `"long"`, fmt.Sprintf(identity, -1, down)})
	}
	early, late := head("2", 5, -5), head("9", 1<<60+1, -70)
	for _, c := range [][2]*deltalog.Head{{early, late}, {late, early}} {
		d := draftOf(t, c[0])
		if err := errors.Join(d.Restore(c[1]), d.Fill()); err != nil {
			t.Fatal(err)
		}
		if m := d.metadata; m.Configuration[maxColumnID] != "9" || !strings.Contains(m.SchemaString, `Mark":-70,`) ||
			!strings.Contains(m.SchemaString, `Mark":1152921504606846977,`) {
			t.Errorf("%+v", m)
		}
	}
}

func TestRenameKeepsLengthsOfStrings(t *testing.T) {
	inner := `{"type":"struct","fields":[{"name":"code","type":"string","nullable":true,"metadata":` +
		`{"delta.columnMapping.id":2,"delta.columnMapping.physicalName":"code"}}]}`
	spelled := `"` + spelledType + `":"struct<code:char(3)>",`
	d := draftOf(t, mappedHead(map[string]string{}, [3]string{"s", inner, spelled}))
	err := d.RenameColumn("s.code", "iso")
	if err != nil || !strings.Contains(d.metadata.SchemaString, "<iso:char(3)>") {
		t.Errorf("%s, %v", d.metadata.SchemaString, err)
	}
}
