package declared

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestBoundsCountOnlyInTheirOwnFileAndColumn(t *testing.T) {
	columns := Keys(tableWith(t, "id,tenant"))
	id, tenant := columns[0], columns[1]
	add := action.Add{Path: "day=1/part-1.parquet", Size: 100}
	TagBounds(&add, id, "\x00a", "z")
	add.Tags[boundsTag+"tenant"] = add.Tags[boundsTag+"id"]
	if least, greatest := TaggedBounds(&add, tenant); least != "" || greatest != "" {
		t.Errorf("another column has the bounds %q and %q", least, greatest)
	}
	for _, tt := range []struct {
		path  string
		size  int64
		valid bool
	}{
		{add.Path, 100, true},
		{"s3://bucket/source/day=1/part-1.parquet", 100, true},
		{"day=1/part-2.parquet", 100, false},
		{add.Path, 101, false},
	} {
		least, greatest := TaggedBounds(&action.Add{Path: tt.path, Size: tt.size, Tags: add.Tags}, id)
		if tt.valid && (least != "\x00a" || greatest != "z") || !tt.valid && least+greatest != "" {
			t.Errorf("%+v: the bounds are %q and %q", tt, least, greatest)
		}
	}
}

func FuzzBoundsTag(f *testing.F) {
	id := Keys(tableWith(f, "id"))[0]
	f.Add("a", "b", "YQ:Yg:00000000")
	f.Add("", strings.Repeat("\xff", 300), "::")
	f.Fuzz(func(t *testing.T, least, greatest, other string) {
		add := &action.Add{Path: "part-1.parquet", Size: 100}
		TagBounds(add, id, least, greatest)
		lower, upper := TaggedBounds(add, id)
		if lower != least[:min(len(least), 256)] || upper != greatest[:min(len(greatest), 256)] {
			t.Errorf("the bounds came back as %q and %q", lower, upper)
		}
		add.Tags[boundsTag+"id"] = &other
		if lower, upper := TaggedBounds(add, id); lower+upper != "" && strings.Count(other, ":") != 2 {
			t.Errorf("the tag %q has the bounds %q and %q", other, lower, upper)
		}
	})
}
