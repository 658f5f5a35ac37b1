package vectorized

import (
	"fmt"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// hiddenZones are session time zones that the program under test does not know. Some have an offset far from UTC, some
// change their offset, and one skips a day.
var hiddenZones = []string{
	"UTC", "America/New_York", "Europe/Berlin", "Asia/Kolkata", "Pacific/Kiritimati", "Pacific/Apia",
	"Pacific/Pago_Pago", "Africa/Casablanca",
}

// aboutTimes are predicates whose result depends on the session time zone. %s is a local time, and %d is a small
// number.
var aboutTimes = []string{
	"ts < TIMESTAMP'%s'", "ts = TIMESTAMP'%s'", "TIMESTAMP'%s' <= ts", "NOT (ts > TIMESTAMP'%s')", "ts <> '%s'",
	"ts IN (TIMESTAMP'%s', TIMESTAMP'2021-06-01 00:00:00')",
	"ts BETWEEN TIMESTAMP'%s' AND TIMESTAMP'2021-06-01 00:00:00'",
	"ts > TIMESTAMP'%s' AND ts < TIMESTAMP'2021-06-01 00:00:00'", "ts <=> TIMESTAMP'%s'",
	"CAST(ts AS DATE) = CAST('%s' AS DATE)", "CAST(ts AS DATE) < CAST('%s' AS DATE)",
	"year(ts) = year(DATE'2021-01-01') AND ts > '%s'",
	"date_trunc('DAY', ts) = TIMESTAMP'%s'", "date_trunc('MONTH', ts) <= TIMESTAMP'%s'",
	"CAST(ts AS TIMESTAMP_NTZ) >= TIMESTAMP_NTZ'%s'",
	"CAST(tn AS TIMESTAMP) = TIMESTAMP'%s'", "tn < TIMESTAMP'%s'", "CAST(dt AS TIMESTAMP) >= TIMESTAMP'%s'",
	"dt = TIMESTAMP'%s'",
	"ts + INTERVAL 1 DAY > TIMESTAMP'%s'", "timestampadd(MONTH, 1, ts) < TIMESTAMP'%s'",
	"ts - TIMESTAMP'%s' > INTERVAL 3 DAYS",
	"timestampdiff(DAY, TIMESTAMP'%s', ts) = 2", "unix_timestamp('%s') < unix_timestamp(ts)",
	"date_format(ts, 'yyyy-MM-dd HH:mm:ss') = '%s'",
	"CAST(ts AS STRING) = '%s'", "hour(ts) = hour(TIMESTAMP'%s')", "minute(ts) = 0 AND ts >= '%s'",
}

// TestHiddenZone evaluates a program that does not know the session time zone. It must keep every file that has a
// matching row in that zone, whichever zone it is. A program that knows the zone must not keep a file that the other
// program skips.
func TestHiddenZone(t *testing.T) {
	asked, skipped := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		zone, err := time.LoadLocation(rapid.SampledFrom(hiddenZones).Draw(t, "zone"))
		if err != nil {
			t.Fatal(err)
		}
		year := rapid.SampledFrom([]int{2021, 1985, 2011}).Draw(t, "year")
		drawTime := func(name string) time.Time {
			hours := rapid.IntRange(0, 24*366).Draw(t, name)
			return time.Date(year, 1, 1, hours, 0, 0, 0, time.UTC)
		}
		sql := fmt.Sprintf(rapid.SampledFrom(aboutTimes).Draw(t, "predicate"),
			drawTime("literal").Format(time.DateTime))
		bind := func(env predicate.Env) *predicate.Predicate {
			e, err := predicate.Parse(sql, predicate.ParseOptions{})
			if err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
			p, err := predicate.Bind(e, testTable, env)
			if err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
			return p
		}
		told, untold := bind(predicate.Env{Zone: zone}), bind(predicate.Env{})
		first := drawTime("first")
		length := rapid.SampledFrom([]int{0, 1, 30, 24 * 200}).Draw(t, "hours")
		var rows []testRow
		for _, at := range []time.Time{
			first, first.Add(time.Duration(rapid.IntRange(0, length).Draw(t, "inner")) * time.Hour),
			first.Add(time.Duration(length) * time.Hour),
		} {
			row := testRow{}
			for _, name := range []string{"ts", "tn", "dt"} {
				c := testColumn(name)
				v := predicate.IntOf(c.Type.Kind, at.UnixMicro())
				if name == "dt" {
					v.I = at.Unix() / secondsPerDay
				}
				row[c] = v
			}
			rows = append(rows, row)
		}
		may := func(p *predicate.Predicate) bool {
			program, err := Compile([]*predicate.Predicate{p}, Options{})
			if err != nil {
				t.Fatal(err)
			}
			facts := map[*schema.Column]*colstats.Facts{}
			for c, lower := range rows[0] {
				facts[c] = makeFacts(t, c, []fileFacts{
					{lower: lower, upper: rows[len(rows)-1][c], bounded: true, noNull: true},
				})
			}
			return evaluate(t, program, facts, 1, false).may[0]
		}
		mayTold, mayUntold := may(told), may(untold)
		for _, row := range rows {
			if v, err := told.Eval(row); err == nil && !v.Null && v.I == 1 && (!mayTold || !mayUntold) {
				t.Fatalf("%s in %s: lost %v: with the zone %t, without %t", sql, zone, row, mayTold, mayUntold)
			}
		}
		if asked++; !mayUntold {
			skipped++
		}
	})
	if skipped < asked/5 {
		t.Errorf("only %d of %d files were skipped without the zone", skipped, asked)
	}
}

// TestHiddenWriterZone reads partition timestamps that were written without a zone, when the reader does not know the
// writer's time zone. The file is kept if its instant may match, and skipped if the instant is days away.
func TestHiddenWriterZone(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"x","type":"long","nullable":true,"metadata":{}},`+
		`{"name":"pt","type":"timestamp","nullable":true,"metadata":{}}]}`, []string{"pt"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	pt, err := table.Lookup("pt")
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		zone, err := time.LoadLocation(
			rapid.SampledFrom(append(hiddenZones, "Europe/Amsterdam", "Asia/Manila")).Draw(t, "zone"))
		if err != nil {
			t.Fatal(err)
		}
		at := time.Unix(rapid.Int64Range(-4_000_000_000, 2_000_000_000).Draw(t, "instant"), 0)
		other := at.Add(
			time.Duration(rapid.SampledFrom([]int{0, 1, -1, 18, -20, 48, -72, 1000}).Draw(t, "hours")) * time.Hour)
		sql := fmt.Sprintf("pt %s TIMESTAMP'%s'",
			rapid.SampledFrom([]string{"=", "<", "<=", ">", ">=", "<>", "<=>"}).Draw(t, "operator"),
			other.UTC().Format("2006-01-02 15:04:05Z"))
		e, err := predicate.Parse(sql, predicate.ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		bound, err := predicate.Bind(e, table, predicate.Env{})
		if err != nil {
			t.Fatal(err)
		}
		program, err := Compile([]*predicate.Predicate{bound}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		b := colstats.NewBuilder(program.Layout(), colstats.Options{})
		text := at.In(zone).Format(time.DateTime)
		if err := b.Append(&colstats.File{PartitionValues: map[string]*string{"pt": &text}}); err != nil {
			t.Fatal(err)
		}
		batch := b.Flush()
		defer batch.Release()
		var s Scratch
		r, err := program.Eval(batch, &s)
		if err != nil {
			t.Fatal(err)
		}
		v, err := bound.Eval(testRow{pt: predicate.IntOf(schema.Timestamp, at.UnixMicro())})
		if err != nil {
			t.Fatal(err)
		}
		apart := at.Sub(other).Abs()
		switch kept := colstats.IsSet(r.May, 0); {
		case v.I == 1 && !kept:
			t.Fatalf("%s: lost %s, written in %s", sql, text, zone)
		case v.I == 0 && kept && apart > 40*time.Hour:
			t.Fatalf("%s: kept %s, written in %s", sql, text, zone)
		}
	})
}
