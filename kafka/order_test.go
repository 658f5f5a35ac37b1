package kafka_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The topic has grown, and the sink gets the newer events of two keys before their older ones.
func TestLateEventsOfAnotherPartition(t *testing.T) {
	r := newMirror(t, 2)
	late := []*kgo.Record{r.event("c", `{"id":1,"v":"old"}`), r.event("c", `{"id":2,"v":"old"}`)}
	r.partition = 1
	r.change("u", `{"id":1,"v":"new"}`)
	r.change("d", `{"id":2}`)
	s := r.start()
	r.catchUp(s)
	r.produce(late...)
	r.catchUp(s)
	r.equals([]string{`{"id":1,"v":"new"}`})
	r.warned()
}

func TestEventsThatAreSentAgainChangeNothing(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":9,"v":"first"}`)
	insert := r.event("c", `{"id":1,"v":"old"}`)
	deletion := r.event("d", `{"id":1}`)
	r.produce(insert, deletion, r.event("c", `{"id":1,"v":"new"}`))
	r.drain()
	r.produce(again(insert), again(deletion), &kgo.Record{Key: deletion.Key})
	r.drain()
	r.equals([]string{`{"id":9,"v":"first"}`, `{"id":1,"v":"new"}`})
}

// MySQL's time is the start of a statement, which may then wait for the lock of a later one.
func TestRepeatedEventWithALaterTimeThanItsSuccessor(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":1,"v":"a"}`)
	first := r.event("u", `{"id":1,"v":"old"}`)
	r.time -= 1500
	second := r.event("u", `{"id":1,"v":"new"}`)
	r.time += 5000
	r.produce(first, second, r.event("c", `{"id":2,"v":"b"}`))
	r.drain()
	r.produce(again(first), again(second))
	r.drain()
	r.equals([]string{`{"id":1,"v":"new"}`, `{"id":2,"v":"b"}`})
}

func TestNewerEventsWinWhateverTheirPositions(t *testing.T) {
	r := newMirror(t, 1)
	r.produce(r.snapshot(`{"id":1,"v":"a"}`, `{"id":2,"v":"a"}`, `{"id":3,"v":"a"}`, `{"id":4,"v":"a"}`)...)
	r.drain()
	// The transaction began before the snapshot, and the clock of the database is behind that of the connector.
	r.lsn -= 100
	r.time -= 5000
	r.change("u", `{"id":1,"v":"long"}`)
	r.lsn += 1000
	r.time += 1e6
	r.change("u", `{"id":2,"v":"b"}`)
	r.change("u", `{"id":2,"v":"c"}`)
	r.drain()
	// After a failover, the log begins again.
	r.lsn, r.commit = 10, 5
	r.change("u", `{"id":2,"v":"failover"}`)
	// Compaction has left only the tombstone of a delete.
	r.produce(&kgo.Record{Key: []byte(`{"id":3}`)}, &kgo.Record{Key: []byte(`{"id":4}`)})
	r.drain()
	r.change("c", `{"id":4,"v":"again"}`)
	r.drain()
	r.equals([]string{`{"id":1,"v":"long"}`, `{"id":2,"v":"failover"}`, `{"id":4,"v":"again"}`})
}

// With the time of its message, the tombstone would lift the positions of later rows above the TRUNCATE.
func TestTombstoneAfterARestart(t *testing.T) {
	r := newMirror(t, 2)
	r.change("c", `{"id":1}`)
	r.change("d", `{"id":1}`)
	r.drain()
	r.produce(&kgo.Record{Key: []byte(`{"id":1}`)}, r.event("c", `{"id":2}`))
	r.produce(&kgo.Record{Key: []byte(`{"id":2}`)}, r.event("c", `{"id":3}`))
	r.drain()
	r.equals([]string{`{"id":3}`})
	r.partition = 1
	r.change("t", "null")
	r.drain()
	expect(t, rowsOf(t, r.table))
}

func TestSourceColumns(t *testing.T) {
	r := newMirror(t, 1)
	r.SourceColumns = true
	r.change("c", `{"id":1}`)
	r.drain()
	expect(t, rowsOf(t, r.table, "debezium_position", "debezium_transaction", "debezium_time"),
		`{"debezium_position":"2023-11-14T22:13:20.001000Z 00000000000003f2","debezium_transaction":"7",`+
			`"debezium_time":"2023-11-14T22:13:20.001Z"}`)
}

func TestTruncateAmongPartitions(t *testing.T) {
	r := newMirror(t, 3)
	r.change("c", `{"id":1}`)
	r.partition = 1
	late := r.event("c", `{"id":2}`)
	r.partition = 2
	truncation := r.event("t", "null")
	r.partition = 0
	r.change("c", `{"id":3}`)
	for _, m := range []*kgo.Record{truncation, late} {
		r.drain()
		r.produce(m)
	}
	r.drain()
	r.equals([]string{`{"id":3}`})
	if warnings := strings.Join(r.log.warnings(), "\n"); strings.Contains(warnings, "truncated") {
		t.Error(warnings)
	}
}

func TestTruncateWithAnEarlierTimeThanItsRowsIsReported(t *testing.T) {
	r := newMirror(t, 2)
	r.change("c", `{"id":1}`)
	r.drain()
	r.time -= 5000
	r.partition = 1
	r.change("t", "null")
	r.drain()
	r.warned("no exact positions")
}

// A rival has filled its batch before the TRUNCATE, and commits it after that.
func TestNoteFencesOtherInstances(t *testing.T) {
	r := newMirror(t, 2)
	r.change("c", `{"id":1}`)
	r.drain()
	rival := r.event("c", `{"id":2}`)
	r.partition = 1
	before := must(open(t, r.table).LastBatch(t.Context(), "app-0-fence")).Version
	r.change("t", "null")
	r.drain()
	fence := &deltaskip.Txn{AppID: "app-0-fence", Version: before + 100, After: &before}
	o := deltaskip.AppendOptions{Actions: []deltaskip.Action{fence}}
	if _, err := open(t, r.table).AppendWith(t.Context(), o); err == nil {
		t.Error("the rival's commit holds")
	}
	r.produce(rival)
	r.drain()
	expect(t, rowsOf(t, r.table))
}

func TestSeveralSourceTables(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":1}`)
	r.name = "returns"
	r.change("c", `{"id":2}`)
	r.change("t", "null")
	r.start().fails(kafka.ErrMisfit, "the table has rows of others")
	r.warned("several source tables, such as orders and returns")
}

func TestSnapshotRemovesTheRowsThatItLacks(t *testing.T) {
	r := newMirror(t, 1)
	r.PruneBySnapshot = true
	r.produce(r.snapshot(`{"id":1,"v":"a"}`, `{"id":2,"v":"a"}`, `{"id":3,"v":"a"}`)...)
	r.change("c", `{"id":4,"v":"a"}`)
	second := r.snapshot(`{"id":1,"v":"b"}`, `{"id":3,"v":"b"}`)
	r.produce(second[0])
	r.drain()
	expect(t, rowsOf(t, r.table, "id"), `{"id":1}`, `{"id":2}`, `{"id":3}`, `{"id":4}`)
	r.produce(second[1])
	r.drain()
	r.equals([]string{`{"id":1,"v":"b"}`, `{"id":3,"v":"b"}`})

	r.produce(r.snapshot(`{"id":3,"v":"only"}`)...)
	r.change("c", `{"id":5,"v":"c"}`)
	r.drain()
	r.equals([]string{`{"id":3,"v":"only"}`, `{"id":5,"v":"c"}`})
	r.warned()
}

// The table has the snapshot's last row when the store fails, and the source doesn't change any more.
func TestFailedPruningIsRepeatedWithoutMessages(t *testing.T) {
	r := newMirror(t, 1)
	r.PruneBySnapshot = true
	r.change("c", `{"id":1}`)
	r.drain()
	const pruningNote = 3 // after those of the snapshot's start and end
	var notes atomic.Int64
	r.Table = storetest.Faulty(r.table, func(c storetest.Call) storetest.Fault {
		isNote := c.Op == storetest.PutIfAbsent && strings.HasPrefix(c.Name, "_deltaskip_kafka/")
		if isNote && notes.Add(1) == pruningNote {
			return storetest.Fail(errors.New("the store is down"))
		}
		return nil
	})
	r.produce(r.snapshot(`{"id":2}`, `{"id":3}`)...)
	s := r.start()
	eventually(t, "the sink removes rows", func() bool { return r.log.has("deleted the stale rows") })
	s.shows(`restarts_total{reason="failure"}`)
	r.equals(ids(2, 4))
}

// The transaction was open when the snapshot got its place in the log, and ended before the snapshot got its time.
func TestChangeThatASnapshotLacksIsKept(t *testing.T) {
	r := newMirror(t, 1)
	r.PruneBySnapshot = true
	update := r.event("u", `{"id":1,"v":"new"}`)
	r.produce(r.snapshot(`{"id":1,"v":"old"}`, `{"id":2,"v":"old"}`)...)
	r.produce(update)
	r.drain()
	r.equals([]string{`{"id":1,"v":"new"}`, `{"id":2,"v":"old"}`})
}

func TestLateEventDoesNotUndoASnapshot(t *testing.T) {
	r := newMirror(t, 2)
	r.PruneBySnapshot = true
	late := r.event("c", `{"id":1}`)
	r.partition = 1
	r.produce(r.snapshot(`{"id":2}`, `{"id":3}`)...)
	r.drain()
	r.produce(late)
	r.drain()
	r.equals([]string{`{"id":2}`, `{"id":3}`})
	r.warned()
}

// The insert was committed between the snapshot's place in the log and its time. Its partition has no row of it.
func TestInsertThatASnapshotLacksInAnotherPartition(t *testing.T) {
	for _, arrivesFirst := range []bool{false, true} {
		t.Run(fmt.Sprint("arrives first: ", arrivesFirst), func(t *testing.T) {
			r := newMirror(t, 2)
			r.PruneBySnapshot = true
			r.change("c", `{"id":1}`)
			r.partition = 1
			r.time += 5000
			r.lsn += 100
			snapshot := r.snapshot(`{"id":2}`, `{"id":3}`)
			r.partition = 0
			r.time -= 3000
			r.lsn -= 50
			steps := [][]*kgo.Record{snapshot, {r.event("c", `{"id":4}`)}}
			if arrivesFirst {
				slices.Reverse(steps)
			}
			for _, messages := range steps {
				r.produce(messages...)
				r.drain()
			}
			r.change("c", `{"id":5}`)
			r.drain()
			r.equals(ids(2, 6))
		})
	}
}

// The sink of another topic begins to write to the table while this one is running.
func TestRowsOfAnotherTopicAreNotRemoved(t *testing.T) {
	share := func(t *testing.T) (*mirrorRig, *running) {
		r := newMirror(t, 1)
		r.PruneBySnapshot = true
		r.change("c", `{"id":1}`)
		s := r.start()
		r.catchUp(s)
		other := []deltaskip.Action{&deltaskip.Txn{AppID: "other-topic", Version: 1}}
		must(open(t, r.table).AppendWith(t.Context(), deltaskip.AppendOptions{Actions: other}))
		return r, s
	}
	t.Run("by a snapshot", func(t *testing.T) {
		r, s := share(t)
		r.produce(r.snapshot(`{"id":2}`, `{"id":3}`)...)
		r.change("c", `{"id":4}`)
		r.catchUp(s)
		r.equals(ids(1, 5))
		r.warned("the snapshot removes no rows")
	})
	t.Run("by TRUNCATE", func(t *testing.T) {
		r, s := share(t)
		r.change("t", "null")
		s.fails(kafka.ErrMisfit, "the table has rows of others")
		r.equals(ids(1, 2))
	})
}

// The test does what the warning says.
func TestWarningOfASnapshotHasThePredicate(t *testing.T) {
	r := newMirror(t, 1)
	r.AcceptLoss = []string{"stale-rows"}
	r.change("c", `{"id":1}`)
	r.produce(r.snapshot(`{"id":2}`, `{"id":3}`)...)
	r.drain()
	where := strings.Split(r.log.warnings()[0], `"`)[1]
	must(open(t, r.table).Delete(t.Context(), where))
	r.equals([]string{`{"id":2}`, `{"id":3}`})
}

func TestRowKeepsItsValuesUnderANewKey(t *testing.T) {
	t.Run("keys are swapped in one batch", func(t *testing.T) {
		r := newMirror(t, 1)
		r.change("c", `{"id":1,"v":"old"}`)
		r.change("c", `{"id":2,"v":"two"}`)
		r.change("u", `{"id":1,"v":"one"}`)
		r.produce(r.move(1, 3))
		r.produce(r.move(2, 1))
		r.produce(r.move(3, 2))
		r.drain()
		r.equals([]string{`{"id":1,"v":"two"}`, `{"id":2,"v":"one"}`})
	})
	t.Run("another process has deleted the row", func(t *testing.T) {
		r := newMirror(t, 1)
		r.change("c", `{"id":1,"v":"one"}`)
		deletion, insert := r.move(1, 2)
		r.produce(deletion)
		r.drain()
		r.produce(insert)
		r.drain()
		r.equals([]string{`{"id":2,"v":"one"}`})
	})
	for old := range int32(2) {
		t.Run(fmt.Sprint("the old key is in partition ", old), func(t *testing.T) {
			r := newMirror(t, 2)
			r.partition = old
			r.change("c", `{"id":1,"v":"old"}`)
			r.drain()
			r.change("u", `{"id":1,"v":"one"}`)
			deletion, insert := r.move(1, 2)
			r.partition = 1 - old
			insert.Partition = r.partition
			r.produce(insert, r.event("u", `{"id":2,"v":`+unavailable+`}`), deletion)
			r.drain()
			r.equals([]string{`{"id":2,"v":"one"}`})
		})
	}
	t.Run("the row is nowhere", func(t *testing.T) {
		r := newMirror(t, 1)
		r.change("c", `{"id":9}`)
		r.produce(r.move(1, 2))
		r.start().fails(kafka.ErrMisfit, "REPLICA IDENTITY FULL")
	})
	t.Run("the source has no primary key", func(t *testing.T) {
		r := newMirror(t, 1)
		r.AcceptLoss = []string{"no-schemas"}
		r.send(`{"op":"c","after":{"id":1,"v":"one"}}`,
			`{"op":"u","before":{"id":1,"v":"one"},"after":{"id":2,"v":`+unavailable+`}}`)
		r.drain()
		r.equals([]string{`{"id":2,"v":"one"}`})
	})
}

// By default, the connector leaves out TRUNCATE.
func TestInsertOfAnExistingKeyIsReported(t *testing.T) {
	for _, inOneBatch := range []bool{false, true} {
		t.Run(fmt.Sprint(inOneBatch), func(t *testing.T) {
			r := newMirror(t, 1)
			r.change("c", `{"id":1}`)
			if !inOneBatch {
				r.drain()
			}
			r.change("c", `{"id":1}`)
			r.drain()
			r.warned("skipped.operations=none")
		})
	}
}

func TestKeyFromMessage(t *testing.T) {
	t.Run("the primary key changes", func(t *testing.T) {
		r := newMirror(t, 1)
		r.Keys, r.KeyFromMessage = nil, true
		r.change("c", `{"id":1,"v":"a"}`)
		r.change("u", `{"id":1,"v":"b"}`)
		other := r.event("c", `{"id":1,"v":"c"}`)
		other.Key = []byte(`{"id":1,"v":"c"}`)
		r.produce(other)
		r.drain()
		r.equals([]string{`{"id":1,"v":"b"}`, `{"id":1,"v":"c"}`})
		r.change("t", "null") // it has no key, and is the first message of the process
		r.drain()
		expect(t, rowsOf(t, r.table))
	})
	t.Run("there is none", func(t *testing.T) {
		r := newMirror(t, 1)
		r.Keys, r.KeyFromMessage = nil, true
		for _, op := range []string{"c", "t"} {
			m := r.event(op, `{"id":1}`)
			m.Key = nil
			r.produce(m)
			r.drain()
		}
		r.equals([]string{`{"id":1,"debezium_op":"c"}`, `{"debezium_op":"t"}`})
		r.warned("the table is a log of changes")
	})
}

func TestDeadLettersAreAppliedAgain(t *testing.T) {
	t.Run("with the later events of their keys", func(t *testing.T) {
		r := newMirror(t, 1)
		r.NewFields, r.DeadLetters = kafka.Refuse, r.letters
		r.change("c", `{"id":1,"v":"a"}`)
		r.declare(field("v", "string"), field("n", "int32"))
		r.change("u", `{"id":1,"v":"large","n":1}`)
		r.change("c", `{"id":2,"v":"b","n":2}`)
		r.change("c", `{"id":3,"v":"c","n":3}`)
		r.change("u", `{"id":1,"v":`+unavailable+`,"n":null}`)
		r.change("d", `{"id":2}`)
		r.drain()
		r.ReplayDeadLetters = true
		r.start().fails(kafka.ErrMisfit, "the dead letter with offset 1")
		r.NewFields = kafka.Add
		r.change("c", `{"id":4}`)
		r.drain()
		r.equals([]string{`{"id":1,"v":"large","n":null}`, `{"id":3,"v":"c","n":3}`, `{"id":4}`})
	})
	t.Run("once", func(t *testing.T) {
		r := newRig(t, 1)
		r.Schema, r.DeadLetters = columns("id bigint"), r.letters
		r.send(`{"id":1,"n":1}`, `{"id":2}`)
		r.drain()
		r.NewFields, r.ReplayDeadLetters = kafka.Add, true
		for _, row := range ids(3, 5) {
			r.send(row)
			r.drain()
		}
		expect(t, rowsOf(t, r.table, "id"), ids(1, 5)...)
	})
}

// The topic has grown, so the letters' rows have newer events in another partition.
func TestDeadLettersLeaveNewerRowsAlone(t *testing.T) {
	r := newMirror(t, 2)
	r.NewFields, r.DeadLetters = kafka.Refuse, r.letters
	r.change("c", `{"id":9,"v":"a"}`)
	r.drain()
	r.declare(field("v", "string"), field("n", "int32"))
	for id := range 4 {
		r.change("c", fmt.Sprintf(`{"id":%d,"v":"letter","n":1}`, id))
	}
	r.partition = 1
	r.change("u", `{"id":1,"v":"newer"}`)
	r.change("d", `{"id":2}`)
	unread := r.event("u", `{"id":3,"v":"newer"}`)
	r.partition = 0
	r.change("u", `{"id":9,"v":"b"}`)
	r.drain()

	r.produce(unread)
	r.NewFields, r.ReplayDeadLetters = kafka.Add, true
	r.drain()
	r.equals([]string{`{"id":0,"v":"letter"}`, `{"id":1,"v":"newer"}`, `{"id":3,"v":"newer"}`, `{"id":9,"v":"b"}`})
}
