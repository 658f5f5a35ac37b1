package rewrite

import (
	"encoding/json"
	"testing"
)

var boundCases = []struct{ name, stats, want string }{
	{
		name:  "only the bounds of the column change",
		stats: ` {"minValues": {"v":0.1, "s":{"v":0.1,"w":0.1}},"maxValues":{"s":{"\u0076":7E-1}},"x":{"s":{"v":0.1}}}`,
		want: ` {"minValues": {"v":0.1, "s":{"v":0.10000000149011612,"w":0.1}},` +
			`"maxValues":{"s":{"\u0076":0.699999988079071}},"x":{"s":{"v":0.1}}}`,
	},
	{name: "exact digits stay", stats: `{"minValues":{"s":{"v":-0.0}},"maxValues":{"s":{"v":5e-1}}}`},
	{name: "names stay", stats: `{"minValues":{"s":{"v":"-Infinity"}},"maxValues":{"s":{"v":"NaN"}}}`},
	{name: "other values stay", stats: `{"minValues":{"s":null},"maxValues":{"s":{"v":1e300}}}`},
	{name: "malformed statistics stay", stats: `{"minValues":{"s":{"v":0.1}},`},
	{name: "no statistics"},
}

func TestRestatedBounds(t *testing.T) {
	for _, c := range boundCases {
		if c.want == "" {
			c.want = c.stats
		}
		if got := restatedBounds(c.stats, []string{"s", "v"}); got != c.want {
			t.Errorf("%s: got %s", c.name, got)
		}
	}
}

func FuzzRestatedBounds(f *testing.F) {
	for _, c := range boundCases {
		f.Add(c.stats)
	}
	f.Fuzz(func(t *testing.T, stats string) {
		path := []string{"s", "v"}
		got := restatedBounds(stats, path)
		if json.Valid([]byte(got)) != json.Valid([]byte(stats)) || restatedBounds(got, path) != got {
			t.Errorf("%q has become %q", stats, got)
		}
	})
}
