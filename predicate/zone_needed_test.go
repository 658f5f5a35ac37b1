package predicate_test

import (
	"testing"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// The day of current_date() depends on the zone, whether or not the caller gives a clock.
func TestCurrentDateNeedsZone(t *testing.T) {
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"d","type":"date","nullable":true,"metadata":{}},{"name":"t",`+
			`"type":"timestamp","nullable":true,"metadata":{}}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for sql, want := range map[string]bool{
		"d < current_date()": true, "d < current_date() - INTERVAL 30 DAYS": true, "d = 'today'": true,
		"d < date_sub(current_date(), 30)": true,
		"t < now()":                        false, "d < DATE '2026-01-31'": false,
	} {
		e, err := predicate.Parse(sql, predicate.ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p, err := predicate.Bind(e, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.NeedsZone(); got != want {
			t.Errorf("%s: got %v", sql, got)
		}
	}
}

func TestNestedCastsNeedZone(t *testing.T) {
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"t","type":"timestamp","nullable":true,"metadata":{}}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for cast, want := range map[string]bool{
		"array(t) AS array<date>":                          true,
		"array(t) AS array<bigint>":                        false,
		"array(struct(1, t)) AS string":                    true,
		"array(struct(1, t IS NULL)) AS string":            false,
		"map('a', t) AS map<string,timestamp_ntz>":         true,
		"struct(1, t) AS struct<a:string,b:timestamp>":     false,
		"struct('2026', t) AS struct<a:timestamp,b:float>": true,
	} {
		e, err := predicate.Parse("CAST("+cast+") IS NULL", predicate.ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p, err := predicate.Bind(e, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.NeedsZone(); got != want {
			t.Errorf("%s: got %v", cast, got)
		}
	}
}
