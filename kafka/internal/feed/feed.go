// Package feed generates the change events of a table of orders, as Debezium's connector for PostgreSQL writes them in
// JSON, and knows the rows that result. The demo and the tests use it.
package feed

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// An Order is a row.
type Order struct {
	ID      int64
	Status  string
	Cents   int64 // the column amount, a decimal(12,2)
	Updated time.Time
	Note    string // updates usually leave it out, like a value in TOAST storage
}

const (
	keySchema = `{"type":"struct","fields":[{"type":"int64","optional":false,"field":"id"}],"optional":false,` +
		`"name":"shop.public.orders.Key"}`
	rowSchema = `{"type":"struct","fields":[{"type":"int64","optional":false,"field":"id"},` +
		`{"type":"string","optional":true,"field":"status"},` +
		`{"type":"bytes","optional":true,"name":"org.apache.kafka.connect.data.Decimal","version":1,` +
		`"parameters":{"scale":"2","connect.decimal.precision":"12"},"field":"amount"},` +
		`{"type":"string","optional":true,"name":"io.debezium.time.ZonedTimestamp","version":1,"field":"updated"},` +
		`{"type":"string","optional":true,"field":"note"}],"optional":true,"name":"shop.public.orders.Value",`
	valueSchema = `{"type":"struct","fields":[` + rowSchema + `"field":"before"},` + rowSchema + `"field":"after"},` +
		`{"type":"struct","fields":[{"type":"string","optional":false,"field":"connector"},` +
		`{"type":"int64","optional":true,"field":"lsn"}],"optional":false,"field":"source"},` +
		`{"type":"string","optional":false,"field":"op"},{"type":"int64","optional":true,"field":"ts_ms"}],` +
		`"optional":false,"name":"shop.public.orders.Envelope"}`
)

var statuses = []string{"new", "paid", "packed", "shipped", "returned"}

// A Feed changes orders at random.
type Feed struct {
	Orders map[int64]Order // after all events so far

	keys, changes int64
	random        *rand.Rand
}

// New returns a feed whose ids are below keys.
func New(seed uint64, keys int64) *Feed {
	return &Feed{Orders: map[int64]Order{}, keys: keys, random: rand.New(rand.NewPCG(seed, 0))}
}

// Next returns the messages of the next change: an insert, an update, or a delete and its tombstone.
func (f *Feed) Next() []*kgo.Record {
	f.changes++
	id := f.random.Int64N(f.keys)
	old, exists := f.Orders[id]
	o := Order{
		ID: id, Status: statuses[f.random.IntN(len(statuses))], Cents: f.random.Int64N(100_000) - 1000,
		Updated: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(f.changes) * time.Millisecond),
		Note:    fmt.Sprint("note ", f.changes, strings.Repeat(".", f.random.IntN(40))),
	}
	op, before, after := "c", "null", o.json()
	switch choice := f.random.IntN(10); {
	case !exists:
	case choice == 0:
		op, before, after = "d",
			fmt.Sprintf(`{"id":%d,"status":null,"amount":null,"updated":null,"note":null}`, id), "null"
	case choice < 4:
		op = "u"
	default:
		o.Note = "__debezium_unavailable_value"
		op, after, o.Note = "u", o.json(), old.Note
	}
	key := fmt.Appendf(nil, `{"schema":%s,"payload":{"id":%d}}`, keySchema, id)
	messages := []*kgo.Record{{Key: key, Value: fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,`+
		`"source":{"connector":"postgresql","lsn":%d},"op":"%s","ts_ms":%d}}`,
		valueSchema, before, after, f.changes, op, o.Updated.UnixMilli())}}
	if f.Orders[id] = o; op == "d" {
		delete(f.Orders, id)
		return append(messages, &kgo.Record{Key: key})
	}
	return messages
}

func (o Order) json() string {
	amount := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(o.Cents)))
	return fmt.Sprintf(`{"id":%d,"status":%q,"amount":%q,"updated":%q,"note":%q}`,
		o.ID, o.Status, amount, o.Updated.Format(time.RFC3339Nano), o.Note)
}
