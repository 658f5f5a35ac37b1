package kafka_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/predicate"
)

var berlin = must(predicate.ParseZone("Europe/Berlin"))

// Each case sends a message that needs no zone, and then a local time.
func TestLocalTimesNeedAZone(t *testing.T) {
	const (
		exact  = `{"id":1,"at":"2026-01-30T10:00:00Z"}`
		local  = `{"id":2,"at":"2026-01-31 00:30:00"}`
		stored = `{"id":2,"at":"2026-01-30T23:30:00Z"}`
	)
	for name, c := range map[string]struct {
		send    func(r *mirrorRig)
		columns []string
		want    []string
	}{
		"JSON": {
			send: func(r *mirrorRig) { r.send(exact, local) },
			want: []string{exact, stored},
		},
		"the key of a tombstone": {
			send: func(r *mirrorRig) {
				r.Keys = []string{"at"}
				r.send(exact)
				r.produce(&kgo.Record{Key: []byte(`{"at":"2026-01-30 11:00:00"}`)})
			},
		},
		"a declared local time": {
			send: func(r *mirrorRig) {
				r.Format, r.Keys = kafka.Debezium, []string{"id"}
				r.declare(field("at", "int64", meaning("time.MicroTimestamp")))
				micros := time.Date(2026, 1, 31, 0, 30, 0, 0, time.UTC).UnixMicro()
				r.change("c", `{"id":1,"at":null}`)
				r.change("c", fmt.Sprintf(`{"id":2,"at":%d}`, micros))
			},
			want: []string{`{"id":1,"at":null}`, stored},
		},
		"the date of a text": {
			send: func(r *mirrorRig) {
				r.Schema, r.DateFrom = columns("id bigint, at string"), "at"
				r.send(exact, local)
			},
			columns: []string{"date"},
			want:    []string{`{"date":"2026-01-30"}`, `{"date":"2026-01-30"}`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newMirror(t, 1)
			r.Format, r.Keys, r.Schema = kafka.JSON, nil, columns("id bigint, at timestamp")
			c.send(r)
			r.start().fails(kafka.ErrMisfit, "set --zone")
			expect(t, rowsOf(t, r.table, "id"), `{"id":1}`)

			r.Zone = berlin
			r.drain()
			if c.columns == nil {
				c.columns = []string{"id", "at"}
			}
			expect(t, rowsOf(t, r.table, c.columns...), c.want...)
		})
	}
}

func TestDeadLetterWithALocalTimeIsReplayedInAZone(t *testing.T) {
	r := newRig(t, 1)
	r.Schema, r.DeadLetters = columns("id bigint, at timestamp"), r.letters
	r.send(`{"id":1,"at":"2026-01-31 12:00:00"}`, `{"id":2}`)
	r.drain()
	expect(t, rowsOf(t, r.table, "id"), `{"id":2}`)

	r.Zone, r.ReplayDeadLetters = berlin, true
	r.send(`{"id":3}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1,"at":"2026-01-31T11:00:00Z"}`, `{"id":2,"at":null}`, `{"id":3,"at":null}`)
}

func TestDatesThatNeedNoZoneIgnoreIt(t *testing.T) {
	for _, zone := range []*time.Location{nil, berlin} {
		for _, c := range []struct{ column, value string }{
			{"date", "2026-01-31"},
			{"string", "2026-01-31"},
			{"timestamp_ntz", "2026-01-31T00:30:00"},
			{"timestamp", "2026-01-31T00:30:00Z"},
		} {
			t.Run(fmt.Sprint(c.column, " in ", zone == berlin), func(t *testing.T) {
				r := newRig(t, 1)
				r.Schema, r.DateFrom, r.Zone = columns("a struct<b: "+c.column+">"), "a.b", zone
				r.send(fmt.Sprintf(`{"a":{"b":%q}}`, c.value))
				r.drain()
				expect(t, rowsOf(t, r.table, "date"), `{"date":"2026-01-31"}`)
			})
		}
	}
}

// Invariant 7.
func TestSinkStopsAtAnIntervalOfAMonth(t *testing.T) {
	const (
		month      = 2_629_800_000_000 // as Debezium counts it
		thirtyDays = 30 * 24 * 60 * 60 * 1_000_000
	)
	interval := meaning("time.MicroDuration")
	row := func(id int, v any) string { return fmt.Sprintf(`{"id":%d,"v":%v}`, id, v) }
	for name, send := range map[string]func(r *mirrorRig){
		"a month": func(r *mirrorRig) {
			r.declare(field("v", "int64", interval))
			r.produce(r.event("c", row(1, thirtyDays)), r.event("c", row(2, month)))
		},
		"a negative year": func(r *mirrorRig) {
			r.declare(field("v", "int64", interval))
			r.produce(r.event("c", row(1, "null")), r.event("c", row(2, -12*month)))
		},
		"in an array": func(r *mirrorRig) {
			r.declare(field("v", "array", `"items":{"type":"int64","optional":true,`+interval+`}`))
			r.produce(r.event("c", row(1, "[1,null]")), r.event("c", row(2, []any{"1,", month})))
		},
		"appended without headers": func(r *mirrorRig) {
			r.Format, r.Keys = kafka.JSON, nil
			r.declare(field("v", "int64", interval))
			for i, micros := range []int{month - 1, month} {
				r.produce(&kgo.Record{Value: withSchema(r.fields, []byte(row(i+1, micros)))})
			}
		},
		"the default for old rows": func(r *mirrorRig) {
			r.change("c", `{"id":1}`)
			r.drain()
			r.declare(field("v", "string"), field("w", "int64", interval, required, fmt.Sprint(`"default":`, month)))
			r.change("c", `{"id":2,"w":5}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newMirror(t, 1)
			send(r)
			r.stopsAt("months-as-days", "interval.handling.mode=string")
			expect(t, rowsOf(t, r.table, "id"), `{"id":1}`)
			r.accept("months-as-days")
			expect(t, rowsOf(t, r.table, "id"), `{"id":1}`, `{"id":2}`)
		})
	}
}
