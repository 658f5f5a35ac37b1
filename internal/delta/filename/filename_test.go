package filename

import (
	"regexp"
	"testing"
)

func TestNameProvesItsTable(t *testing.T) {
	name := New("t", "day=1/", 7)
	if !regexp.MustCompile(`^day=1/part-00007-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\.parquet$`).MatchString(name) {
		t.Errorf("%s isn't named like a data file", name)
	}
	if !IsOf("t", name) || !IsOf("t", "part-00000-0f8fad5b-d9cb-469f-a165-7086b3f7b619.parquet") {
		t.Error("a file of the table isn't recognized")
	}
	for _, other := range []string{New("u", "day=1/", 7), "backup/" + name, name + ".bak", ".parquet", ""} {
		if IsOf("t", other) {
			t.Errorf("%q counts as a file of the table", other)
		}
	}
}
