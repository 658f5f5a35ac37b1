package predicate

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/schema"
)

// evalConstant evaluates a predicate without columns.
func evalConstant(t *testing.T, sql string) (Value, error) {
	t.Helper()
	return Eval(mustBind(t, sql, testTable(t)).Root, &Env{Zone: time.UTC}, nil)
}

func TestOnlyWhatIsNoZoneGivesNull(t *testing.T) {
	const valid, null, unknown = "FALSE", "TRUE", "unknown"
	for zone, want := range map[string]string{
		"Europe/Paris": valid, "Etc/GMT+5": valid, "Japan": valid, "PST": valid, "EST": valid,
		"Europe/Atlantis": unknown, "America/Indiana/New_Town": unknown, "SystemV/XST3": unknown,
		"Local": null, "localtime": null, "posixrules": null, "posix/Europe/Paris": null, "right/UTC": null,
		"Europe/PARIS": null, "Europe//Paris": null, "Europe/Paris time": null, "N/A": null, "PM": null,
		"Factory": null, "ROC": null,
	} {
		for _, form := range []string{
			"try_cast('2026-06-01 12:00:00 %s' AS timestamp) IS NULL",
			"try_cast('2026-06-01 12:00:00 %s' AS timestamp_ntz) IS NULL",
			"try_to_timestamp('2026-06-01 12:00:00 %s') IS NULL",
			"try_make_timestamp(2026, 6, 1, 12, 0, 0, '%s') IS NULL",
		} {
			sql := fmt.Sprintf(form, zone)
			v, err := evalConstant(t, sql)
			got := v.SQL()
			if doubt, ok := errors.AsType[*UnsupportedError](err); ok && strings.Contains(doubt.Reason, "tzdata") {
				got = unknown
			}
			if got != want {
				t.Errorf("%s: got %s, %v; want %s", sql, got, err, want)
			}
		}
	}
}

func TestErrorsNameAZoneThatCannotBeLoaded(t *testing.T) {
	_, ofName := ParseZone("Europe/Atlantis")
	if _, ok := ofName.(*EvalError); !ok {
		t.Errorf("ParseZone returns a %T", ofName)
	}
	_, ofInstant := Parse("TIMESTAMP '2026-06-01 12:00:00 Europe/Atlantis'", ParseOptions{})
	_, ofWallClock := Parse("TIMESTAMP_NTZ '2026-06-01 12:00:00 Europe/Atlantis'", ParseOptions{})
	_, ofCall := evalConstant(t, "from_utc_timestamp(timestamp_seconds(0), 'Europe/Atlantis') IS NULL")
	for _, err := range []error{ofName, ofInstant, ofWallClock, ofCall} {
		if !strings.Contains(fmt.Sprint(err), "Europe/Atlantis can't be loaded") {
			t.Errorf("got %v", err)
		}
	}
}

func TestWhyUnknownSuspectsZonesInRows(t *testing.T) {
	const columns = `{"type":"struct","fields":[{"name":"s","type":"string","nullable":true,"metadata":{}}]}`
	table, err := schema.Parse(columns, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for sql, want := range map[string]bool{
		"try_cast(s AS timestamp) IS NULL":                    true,
		"from_utc_timestamp(timestamp_seconds(0), s) IS NULL": true,
		"lower(s) = 'a'": false,
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p, err := Bind(e, table, Env{Zone: time.UTC})
		if err != nil {
			t.Fatal(err)
		}
		if why := p.WhyUnknown(); strings.Contains(why, "tzdata") != want {
			t.Errorf("%s: %s", sql, why)
		}
	}
}

// WET is Lisbon in some databases, and Lisbon had Central European Time in 1995.
func TestLateDisputesAreUnknown(t *testing.T) {
	for _, form := range []string{
		"unix_seconds(TIMESTAMP '%d-01-10 00:00:00 WET') %% 86400 = 0",
		"unix_seconds(from_utc_timestamp(TIMESTAMP '%d-01-10 00:00:00Z', 'WET')) %% 86400 = 0",
	} {
		for year, known := range map[int]bool{1995: false, 1997: true} {
			sql := fmt.Sprintf(form, year)
			if v, err := evalConstant(t, sql); (err == nil) != known {
				t.Errorf("%s: got %s, %v", sql, v.SQL(), err)
			}
		}
	}
}
