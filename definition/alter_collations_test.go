package definition

import (
	"reflect"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

func TestRenamedFieldKeepsItsCollations(t *testing.T) {
	metadata := func(name string) map[string]any {
		return map[string]any{"__COLLATIONS": map[string]any{name: "a", name + ".key": "b", "cc": "c"}}
	}
	before := metadata("c")
	f := &schema.Field{Name: "c", Metadata: before}
	renameField(f, "d")
	if f.Name != "d" || !reflect.DeepEqual(f.Metadata, metadata("d")) || !reflect.DeepEqual(before, metadata("c")) {
		t.Errorf("%s has %v, and the old metadata is %v", f.Name, f.Metadata, before)
	}
}
