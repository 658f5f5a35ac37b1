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
	statuses := []string{"new", "paid", "packed", "shipped", "returned"}
	o := Order{
		ID: id, Status: statuses[f.random.IntN(len(statuses))], Cents: f.random.Int64N(100_000) - 1000,
		Updated: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(f.changes) * time.Millisecond),
		Note:    fmt.Sprint("note ", f.changes, strings.Repeat(".", f.random.IntN(40))),
	}
	key := fmt.Appendf(nil, `{"schema":%s,"payload":{"id":%d}}`, keySchema, id)
	event := func(op, before, after string) *kgo.Record {
		return kgo.KeySliceRecord(key, fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,`+
			`"source":{"connector":"postgresql","lsn":%d},"op":"%s","ts_ms":%d}}`,
			valueSchema, before, after, f.changes, op, o.Updated.UnixMilli()))
	}
	op, note := "u", o.Note
	switch choice := f.random.IntN(10); {
	case !exists:
		op = "c"
	case choice == 0:
		delete(f.Orders, id)
		before := fmt.Sprintf(`{"id":%d,"status":null,"amount":null,"updated":null,"note":null}`, id)
		return []*kgo.Record{event("d", before, "null"), {Key: key}}
	case choice >= 4:
		o.Note, note = old.Note, "__debezium_unavailable_value"
	}
	f.Orders[id] = o
	amount := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(o.Cents)))
	return []*kgo.Record{event(op, "null", fmt.Sprintf(`{"id":%d,"status":%q,"amount":%q,"updated":%q,"note":%q}`,
		id, o.Status, amount, o.Updated.Format(time.RFC3339Nano), note))}
}
