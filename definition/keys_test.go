package definition

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
)

func draftWithKey(t *testing.T, key string) *Draft {
	t.Helper()
	columns := [][3]string{{"a", `"long"`, ""}, {"b", `"string"`, ""}, {"c", `"double"`, ""}}
	return draftOf(t, mappedHead(map[string]string{declared.Property: key}, columns...))
}

// Invariant 4.
func TestDeclaredKeyKeepsItsColumns(t *testing.T) {
	d := draftWithKey(t, "B, a")
	if err := errors.Join(d.RenameColumn("b", "x,y"), d.Fill()); err != nil {
		t.Fatal(err)
	}
	if got := d.metadata.Configuration[declared.Property]; got != "`x,y`,a" {
		t.Errorf("after renaming, the key is %s", got)
	}
	err := draftWithKey(t, "b,a").DropColumns("A")
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), declared.Property) {
		t.Errorf("dropping a column of the key: %v", err)
	}
}

func TestInvalidKeyIsRefusedOnlyWhenItIsSet(t *testing.T) {
	for _, key := range []string{"gone", "c"} {
		properties := map[string]string{declared.Property: key}
		s := arrow.NewSchema([]arrow.Field{{Name: "c", Type: arrow.PrimitiveTypes.Float64}}, nil)
		if _, err := New(s, Options{Properties: properties}); !errors.Is(err, ErrInvalid) {
			t.Errorf("creating a table with the key %s: %v", key, err)
		}
		d := draftWithKey(t, "a")
		if err := errors.Join(d.SetProperties(properties), d.Fill()); !errors.Is(err, ErrInvalid) {
			t.Errorf("setting the key %s: %v", key, err)
		}
		d = draftWithKey(t, key)
		if err := errors.Join(d.RenameColumn("a", "z"), d.Fill()); err != nil {
			t.Errorf("altering a table that another engine left with the key %s: %v", key, err)
		}
	}
}

func TestAColumnOfTheKeyGetsNoTypeThatKeysCannotHave(t *testing.T) {
	for _, tt := range []struct {
		key     string
		to      arrow.DataType
		refused bool
	}{
		{"a", arrow.PrimitiveTypes.Float64, true},
		{"a", arrow.PrimitiveTypes.Int64, false},
		{"b", arrow.PrimitiveTypes.Float64, false},
	} {
		properties := map[string]string{declared.Property: tt.key, "delta.enableTypeWidening": "true"}
		d := draftOf(t, mappedHead(properties, [3]string{"a", `"integer"`, ""}, [3]string{"b", `"string"`, ""}))
		_, err := d.ChangeType("a", tt.to, NeverRewrite)
		if refused := errors.Is(err, ErrInvalid); refused != tt.refused || !refused && err != nil {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestKeysSetThePropertiesThatTheCallerHasNot(t *testing.T) {
	s := arrow.NewSchema([]arrow.Field{{Name: "a.b", Type: arrow.PrimitiveTypes.Int64}}, nil)
	keys := []string{"a.b"}
	for vectors, properties := range map[string]map[string]string{
		"true":  nil,
		"false": {"DELTA.enabledeletionvectors": "false"},
	} {
		actions, err := New(s, Options{Keys: keys, Properties: properties})
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{
			declared.Property: "`a.b`", "delta.enableDeletionVectors": vectors, "delta.autoOptimize.autoCompact": "true",
		}
		if got := actions[1].(*action.Metadata).Configuration; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		if p := actions[0].(*action.Protocol); (p.MinReaderVersion == 3) != (vectors == "true") {
			t.Errorf("deletion vectors are %s, and the protocol is %+v", vectors, p)
		}
	}
	for _, o := range []Options{
		{Keys: []string{"gone"}},
		{Keys: []string{""}},
		{Keys: keys, Properties: map[string]string{declared.Property: "other"}},
	} {
		if _, err := New(s, o); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}
