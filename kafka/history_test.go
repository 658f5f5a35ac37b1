package kafka_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

var histories = flag.Int("histories", 2, "the number of random histories of a database")

// A history changes a database at random, and knows its rows.
type history struct {
	*mirrorRig
	random     *rand.Rand
	partitions int
	rows       map[int]historyRow
	hasFlag    bool            // the column flag has been added
	changes    [][]*kgo.Record // the messages of each change so far
	unsent     []*kgo.Record
}

type historyRow struct {
	v    string // a large value
	n    int
	flag bool
}

// The source updates, deletes, changes keys, truncates and migrates. Its connector repeats events, and the sink is
// restarted.
func TestRandomHistories(t *testing.T) {
	for seed := range *histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &history{random: rand.New(rand.NewPCG(uint64(seed), 0)), rows: map[int]historyRow{}}
			h.partitions = 1 + seed%2*2
			h.mirrorRig = newMirror(t, int32(h.partitions))
			h.BatchBytes = 4000
			h.declare(field("v", "string"), field("n", "int32"))
			for round := range 3 {
				for step := range 40 {
					if round == 1 && step == 20 {
						h.migrate()
					}
					h.step()
				}
				h.produce(h.unsent...)
				h.unsent = nil
				h.drain()
			}
			var want []string
			for id, row := range h.rows {
				want = append(want, h.text(id, row, fmt.Sprintf("%q", row.v)))
			}
			expect(t, rowsOf(t, h.table, "id", "v", "n", "flag"), want...)
			if h.log.has("has drifted") {
				t.Error("an equal table has drift")
			}
		})
	}
}

func (h *history) migrate() {
	h.declare(field("v", "string"), field("n", "int64"), field("flag", "boolean", required, `"default":true`))
	h.hasFlag = true
}

func (h *history) text(id int, row historyRow, v string) string {
	if !h.hasFlag {
		return fmt.Sprintf(`{"id":%d,"v":%s,"n":%d}`, id, v, row.n)
	}
	return fmt.Sprintf(`{"id":%d,"v":%s,"n":%d,"flag":%t}`, id, v, row.n, row.flag)
}

func (h *history) step() {
	const keys = 12
	id, other := h.random.IntN(keys), h.random.IntN(keys)
	old, exists := h.rows[id]
	_, isTaken := h.rows[other]
	row := historyRow{v: fmt.Sprint("v", h.lsn), n: int(h.lsn), flag: !h.hasFlag || h.random.IntN(2) == 0}
	switch percent := h.random.IntN(100); {
	case percent < 5:
		for _, messages := range h.changes[max(len(h.changes)-1-h.random.IntN(20), 0):] {
			for _, m := range messages {
				h.unsent = append(h.unsent, again(m))
			}
		}
	case percent < 7:
		clear(h.rows)
		h.emit(h.event("t", "null"))
	case !exists:
		h.rows[id] = row
		h.emit(h.event("c", h.text(id, row, fmt.Sprintf("%q", row.v))))
	case percent < 25:
		delete(h.rows, id)
		deletion := h.event("d", fmt.Sprintf(`{"id":%d}`, id))
		h.emit(deletion, &kgo.Record{Key: deletion.Key})
	case percent < 50 && !isTaken:
		delete(h.rows, id)
		h.rows[other] = old
		deletion, insert := h.moveRow(id, h.text(other, old, unavailable))
		h.emit(deletion, &kgo.Record{Key: deletion.Key, Headers: deletion.Headers}, insert)
	case percent < 75:
		row.v = old.v
		h.rows[id] = row
		h.emit(h.event("u", h.text(id, row, unavailable)))
	default:
		h.rows[id] = row
		h.emit(h.event("u", h.text(id, row, fmt.Sprintf("%q", row.v))))
	}
}

// emit sends the messages of a change to the partitions of their keys.
func (h *history) emit(messages ...*kgo.Record) {
	for _, m := range messages {
		if m.Key != nil {
			m.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic(topic).Partition(m, h.partitions))
		}
	}
	h.changes = append(h.changes, messages)
	h.unsent = append(h.unsent, messages...)
}
