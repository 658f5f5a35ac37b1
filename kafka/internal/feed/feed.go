// Package feed generates the change events of a table of orders, as Debezium's connector for PostgreSQL writes them in
// JSON, and knows the rows that result. The demo and the tests use it.
package feed

import (
	_ "embed"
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

// Each message repeats its schema.
var (
	//go:embed key.json
	keySchema string
	//go:embed value.json
	valueSchema string
)

// A Feed changes orders at random.
type Feed struct {
	Orders map[int64]Order // after all events so far

	keys    int64 // ids are below this
	changes int64 // so far
	random  *rand.Rand
}

// New returns a feed whose ids are below keys.
func New(seed uint64, keys int64) *Feed {
	return &Feed{Orders: map[int64]Order{}, keys: keys, random: rand.New(rand.NewPCG(seed, 0))}
}

// Next returns the messages of the next change: an insert, an update, or a delete and its tombstone.
func (f *Feed) Next() []*kgo.Record {
	f.changes++
	o := f.randomOrder()
	old, exists := f.Orders[o.ID]
	percentile := 10 * f.random.IntN(10)
	switch {
	case !exists:
		f.Orders[o.ID] = o
		return []*kgo.Record{f.event(o, "c", "null", row(o))}
	case percentile < 10:
		delete(f.Orders, o.ID)
		before := fmt.Sprintf(`{"id":%d,"status":null,"amount":null,"updated":null,"note":null}`, o.ID)
		deletion := f.event(o, "d", before, "null")
		tombstone := &kgo.Record{Key: deletion.Key}
		return []*kgo.Record{deletion, tombstone}
	case percentile < 40:
		f.Orders[o.ID] = o
		return []*kgo.Record{f.event(o, "u", "null", row(o))}
	default: // the update leaves the note unchanged
		sent := o
		sent.Note = "__debezium_unavailable_value"
		o.Note = old.Note
		f.Orders[o.ID] = o
		return []*kgo.Record{f.event(o, "u", "null", row(sent))}
	}
}

// NextOfMySQL returns the message of an insert or an update as MySQL's connector writes it, with the old row.
func (f *Feed) NextOfMySQL() *kgo.Record {
	f.changes++
	o := f.randomOrder()
	source := fmt.Sprintf(`{"connector":"mysql","file":"binlog.000001","pos":%d}`, f.changes)
	old, exists := f.Orders[o.ID]
	f.Orders[o.ID] = o
	if !exists {
		return message(o, "c", "null", row(o), source)
	}
	return message(o, "u", row(old), row(o), source)
}

// Update returns the message of an update of a random order, for a table that has all ids. Orders doesn't follow it.
func (f *Feed) Update() (*kgo.Record, Order) {
	f.changes++
	o := f.randomOrder()
	return f.event(o, "u", "null", row(o)), o
}

var (
	statuses = []string{"new", "paid", "packed", "shipped", "returned"}
	start    = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
)

func (f *Feed) randomOrder() Order {
	return Order{
		ID:      f.random.Int64N(f.keys),
		Status:  statuses[f.random.IntN(len(statuses))],
		Cents:   f.random.Int64N(100_000) - 1000,
		Updated: start.Add(time.Duration(f.changes) * time.Millisecond),
		Note:    fmt.Sprint("note ", f.changes, strings.Repeat(".", f.random.IntN(40))),
	}
}

// event returns a message with Debezium's envelope. before and after are JSON.
func (f *Feed) event(o Order, op, before, after string) *kgo.Record {
	return message(o, op, before, after, fmt.Sprintf(`{"connector":"postgresql","lsn":%d}`, f.changes))
}

func message(o Order, op, before, after, source string) *kgo.Record {
	key := fmt.Appendf(nil, `{"schema":%s,"payload":{"id":%d}}`, keySchema, o.ID)
	value := fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,`+
		`"source":%s,"op":"%s","ts_ms":%d}}`,
		valueSchema, before, after, source, op, o.Updated.UnixMilli())
	return kgo.KeySliceRecord(key, value)
}

// row returns an order as JSON.
func row(o Order) string {
	amount := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(o.Cents)))
	return fmt.Sprintf(`{"id":%d,"status":%q,"amount":%q,"updated":%q,"note":%q}`,
		o.ID, o.Status, amount, o.Updated.Format(time.RFC3339Nano), o.Note)
}
