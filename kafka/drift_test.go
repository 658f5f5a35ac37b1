package kafka_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka"
)

const drifted = "has drifted from its source"

// Invariant 8.
func TestDriftLastsUntilAllRowsAreReplaced(t *testing.T) {
	snapshot := func(r *mirrorRig) { r.produce(r.mysqlSnapshot(`{"id":1,"v":"b"}`, `{"id":2,"v":"b"}`)...) }
	for name, repair := range map[string]func(r *mirrorRig){
		"by a snapshot that prunes": func(r *mirrorRig) {
			r.PruneBySnapshot = true
			snapshot(r)
		},
		"by a snapshot, and a delete by hand": func(r *mirrorRig) {
			r.AcceptLoss = []string{"stale-rows"}
			snapshot(r)
			r.drain()
			if r.log.has("the drift has ended") || !r.log.has("a snapshot corrects rows") {
				r.t.Error("the snapshot should correct rows, and leave the drift")
			}
			must(open(r.t, r.table).Delete(r.t.Context(), "id = 3"))
		},
		"by TRUNCATE": func(r *mirrorRig) { r.produce(r.binlog("t", "", "")) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newMirror(t, 1)
			r.produce(r.mysqlSnapshot(`{"id":1,"v":"secret"}`, `{"id":3,"v":"secret"}`)...)
			r.produce(r.binlog("u", `{"id":1,"v":"SECRET"}`, `{"id":1,"v":"a"}`))
			r.drain()
			if r.log.has("secret") || r.log.has("SECRET") {
				t.Error("the log has values")
			}

			r.log.lines = nil
			s := r.start()
			s.shows("drift 1")
			s.stop()
			r.warned(`the column "v" has a wrong value`)

			repair(r)
			r.start().shows("drift 0")
		})
	}
}

func TestDriftIsFound(t *testing.T) {
	t.Run("by an insert", func(t *testing.T) {
		r := newMirror(t, 1)
		r.produce(r.binlog("c", "", `{"id":1}`), r.binlog("c", "", `{"id":1}`))
		r.drain()
		r.warned("a deleted row is still there")
	})
	t.Run("with several partitions", func(t *testing.T) {
		r := newMirror(t, 2)
		r.partition = partitionOf(1)
		r.produce(r.binlog("c", "", `{"id":1,"v":""}`), r.binlog("d", `{"id":1,"v":null}`, ""))
		r.drain()
		r.warned(`"v" has a wrong value`)
	})
	t.Run("in PostgreSQL", func(t *testing.T) {
		r := newMirror(t, 1)
		r.change("c", `{"id":1,"v":"a"}`)
		r.change("d", `{"id":1,"v":"b"}`)
		r.change("u", `{"id":2,"v":"b"}`)
		r.drain()
		r.warned(`a row is missing; the column "v"`)
	})
	t.Run("by a sample", func(t *testing.T) {
		r := newMirror(t, 1)
		const row = `{"id":1,"v":"a"}`
		messages := []*kgo.Record{r.binlog("c", "", row)}
		for range 1100 {
			messages = append(messages, r.binlog("u", row, row))
		}
		r.produce(messages...)
		r.catchUp(r.start())
		r.warned()
		eventually(t, "the sink finds drift", func() bool {
			r.produce(r.binlog("u", `{"id":1,"v":"b"}`, row))
			return r.log.has(drifted)
		})
	})
}

// Invariant 8. The last event of each case contradicts the table's row.
func TestNoFalseAlarms(t *testing.T) {
	row := func(v string) string { return `{"id":1,"v":` + v + `}` }
	a, b, c := row(`"a"`), row(`"b"`), row(`"c"`)
	respelled := func(declared, first, second string) func(*mirrorRig) []*kgo.Record {
		return func(r *mirrorRig) []*kgo.Record {
			r.declare(declared)
			return append(r.mysqlSnapshot(row(first), `{"id":2}`), r.binlog("d", row(second), ""))
		}
	}
	for name, events := range map[string]func(*mirrorRig) []*kgo.Record{
		"a rounded snapshot": respelled(field("v", "float"), "1.23457", "1.2345678"),
		"spaces in JSON":     respelled(field("v", "string", meaning("data.Json")), `"[1, 2]"`, `"[1,2]"`),
		"a placeholder":      respelled(field("v", "string"), `"a"`, unavailable),
		"events are sent again": func(r *mirrorRig) []*kgo.Record {
			insert, first, second := r.binlog("c", "", a), r.binlog("u", a, b), r.binlog("u", b, c)
			return []*kgo.Record{insert, first, second, again(first), again(second)}
		},
		"a dead letter": func(r *mirrorRig) []*kgo.Record {
			r.DeadLetters = r.letters
			bad := `{"id":1,"v":"b","debezium_position":"mine"}`
			return []*kgo.Record{r.binlog("c", "", a), r.binlog("u", a, bad), r.binlog("u", b, c)}
		},
		"a snapshot is ahead of the log": func(r *mirrorRig) []*kgo.Record {
			snapshot := r.mysqlSnapshot(b, `{"id":2}`)
			r.time -= 3e6
			return append(snapshot, r.binlog("u", a, b))
		},
		"a snapshot is ahead of the log, and its clock is behind": func(r *mirrorRig) []*kgo.Record {
			snapshot := r.mysqlSnapshot(b, `{"id":2}`)
			r.lsn -= 15
			return append(snapshot, r.binlog("u", a, b))
		},
		"blanks outside the replica identity": func(r *mirrorRig) []*kgo.Record {
			r.declare(field("v", "string", required))
			return []*kgo.Record{r.event("c", a), r.event("d", row(`""`))}
		},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/restarts=", restarts), func(t *testing.T) {
				r := newMirror(t, 1)
				messages := events(r)
				r.produce(messages[:len(messages)-1]...)
				if restarts {
					r.drain()
				}
				r.produce(messages[len(messages)-1])
				r.drain()
				if r.log.has(drifted) {
					t.Error(r.log.warnings())
				}
			})
		}
	}
}

// Each message is a batch, so the update may be checked before the insert is read.
func TestGrownTopicIsNoDrift(t *testing.T) {
	for _, id := range []int{1, 2, 3, 4} {
		t.Run(fmt.Sprint(id), func(t *testing.T) {
			r := newMirror(t, 2)
			r.BatchBytes = 1
			row := fmt.Sprintf(`{"id":%d,"v":"a"}`, id)
			r.partition = 1 - partitionOf(id)
			r.produce(r.binlog("c", "", row))
			r.partition = partitionOf(id)
			r.produce(r.binlog("u", row, row))
			r.drain()
			r.warned()
		})
	}
}

func TestSnapshotThatEndsInADeadLetterPrunes(t *testing.T) {
	r := newMirror(t, 1)
	r.PruneBySnapshot, r.DeadLetters = true, r.letters
	r.declare(field("v", "int32", meaning("time.Date")))
	r.change("c", `{"id":1}`)
	r.produce(r.snapshot(`{"id":2}`, `{"id":3,"v":99999999}`)...)
	r.drain()
	r.equals(ids(2, 3))
}

// The slow sink checks its batch after a rival has committed the same update.
func TestRivalIsNoDrift(t *testing.T) {
	r := newMirror(t, 1)
	r.produce(r.binlog("c", "", `{"id":1,"v":"a"}`))
	r.drain()
	rival := must(kafka.New(r.Config))
	r.Group, r.Interval = "slow", time.Hour
	slow := r.start()
	slow.shows("lag{")
	r.produce(r.binlog("u", `{"id":1,"v":"a"}`, `{"id":1,"v":"b"}`))
	fast := r.run(rival)
	r.catchUp(fast)
	fast.stop()
	r.produce(r.binlog("t", "", "")) // ends the slow sink's batch
	r.catchUp(slow)
	if r.log.has(drifted) {
		t.Error(r.log.warnings())
	}
}

// typedKey returns a change of a table whose key has a type, in the partition that producers choose out of two.
func (r *mirrorRig) typedKey(kind, op, before, after string) *kgo.Record {
	key := field("id", kind, required)
	r.fields = "[" + key + "," + field("v", "string") + "]"
	m := r.binlog(op, before, after)
	m.Key = withSchema("["+key+"]", m.Key)
	m.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic(topic).Partition(m, 2))
	return m
}

// Keys move in both directions, so some update is read before its insert.
func TestWiderKeyIsNoDrift(t *testing.T) {
	for _, batchBytes := range []int64{0, 1} {
		t.Run(fmt.Sprint(batchBytes), func(t *testing.T) {
			r := newMirror(t, 2)
			r.BatchBytes = batchBytes
			r.Schema = columns("id bigint, v string")
			var rows []string
			for id := range 12 {
				rows = append(rows, fmt.Sprintf(`{"id":%d,"v":"a"}`, id))
				r.produce(r.typedKey("int32", "c", "", rows[id]))
			}
			for _, row := range rows {
				r.produce(r.typedKey("int64", "u", row, row))
			}
			r.drain()
			r.equals(rows)
			if r.log.has(drifted) {
				t.Error(r.log.warnings())
			}
		})
	}
}
