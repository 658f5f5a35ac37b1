package checkpoint

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestParseName(t *testing.T) {
	const v, id = "00000000000000000010", "80a083e8-7026-4e79-81be-64bd76c43a11"
	good := map[string]Name{
		v + ".checkpoint.parquet":                       {Version: 10},
		v + ".checkpoint.0000000002.0000000003.parquet": {Version: 10, Part: 2, Parts: 3},
		v + ".checkpoint." + id + ".json":               {Version: 10, UUID: id, JSON: true},
		v + ".checkpoint." + id + ".parquet":            {Version: 10, UUID: id},
	}
	for s, want := range good {
		if got, ok := ParseName(s); !ok || got != want {
			t.Errorf("ParseName(%q) = %+v, %t, want %+v", s, got, ok, want)
		}
		if got := want.String(); got != s {
			t.Errorf("%+v.String() = %q, want %q", want, got, s)
		}
	}
	for _, s := range []string{
		"", "_last_checkpoint", v + ".json", v + ".checkpoint.json", v + ".checkpoint", "10.checkpoint.parquet",
		"." + v + ".checkpoint.parquet.crc", v + ".checkpoint.parquet.tmp", v + ".checkpoint.x.parquet",
		v + ".checkpoint.0000000004.0000000003.parquet", v + ".checkpoint.0000000000.0000000003.parquet",
		v + ".checkpoint.0000000001.9999999999.parquet", v + ".checkpoint.1.3.parquet",
		"99999999999999999999.checkpoint.parquet", "-0000000000000000001.checkpoint.parquet",
		v + ".checkpoint.0000000001.0000000003.json", v + ".checkpoint.{" + id + "}.json",
	} {
		if got, ok := ParseName(s); ok {
			t.Errorf("ParseName(%q) = %+v, want false", s, got)
		}
	}
}

func TestOpenNeedsEachPartOnce(t *testing.T) {
	part := func(version int64, part, parts int) string {
		return logDir + "/" + Name{Version: version, Part: part, Parts: parts}.String()
	}
	store, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for _, tt := range []struct {
		names []string
		want  string
	}{
		{nil, "no file is named"},
		{[]string{part(1, 1, 2)}, "part 2 of 2 is missing"},
		{[]string{part(1, 1, 3), part(1, 3, 3)}, "part 2 of 3 is missing"},
		{[]string{part(1, 1, 2), part(1, 1, 2)}, "part 1 is named twice"},
		{[]string{part(1, 1, 2), part(2, 2, 2)}, "another checkpoint"},
		{[]string{part(1, 1, 2), part(1, 2, 3)}, "another checkpoint"},
		{[]string{part(1, 1, 2), "copy/" + part(1, 2, 2)}, "another checkpoint"},
		{[]string{part(1, 0, 0), part(1, 0, 0)}, "not a part"},
		{[]string{part(1, 1, 1), part(1, 0, 0)}, "not a part"},
	} {
		_, err := Open(t.Context(), store, tt.names, Options{})
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("Open(%q): %v, want %q", tt.names, err, tt.want)
		}
		var last error
		for _, last = range ReadActions(t.Context(), store, tt.names, Options{}) {
		}
		if last == nil || !strings.Contains(last.Error(), tt.want) {
			t.Errorf("ReadActions(%q): %v, want %q", tt.names, last, tt.want)
		}
	}
	for _, names := range [][]string{
		{part(1, 0, 0)}, {"exported.parquet"}, {part(1, 1, 1)}, {part(1, 2, 2), part(1, 1, 2)},
	} {
		if err := checkComplete(names); err != nil {
			t.Errorf("%q: %v", names, err)
		}
	}
}
