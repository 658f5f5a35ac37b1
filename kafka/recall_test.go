package kafka_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
)

func TestDeletedRowsStayDeleted(t *testing.T) {
	// Each case returns an insert of the row 1, and sends a later delete.
	cases := map[string]func(r *mirrorRig) *kgo.Record{
		"the insert is sent again": func(r *mirrorRig) *kgo.Record {
			r.partition = partitionOf(1)
			insert := r.event("c", `{"id":1}`)
			deletion := r.event("d", `{"id":1}`)
			r.produce(insert, deletion, &kgo.Record{Partition: r.partition, Key: deletion.Key})
			return again(insert)
		},
		"the insert is late, in the key's earlier partition": func(r *mirrorRig) *kgo.Record {
			r.partition = 1 - partitionOf(1)
			insert := r.event("c", `{"id":1}`)
			r.partition = partitionOf(1)
			r.change("d", `{"id":1}`)
			return insert
		},
	}
	for name, begin := range cases {
		t.Run(name+", after a restart", func(t *testing.T) {
			r := newMirror(t, 2)
			r.change("c", `{"id":0}`)
			insert := begin(r)
			r.drain()
			r.produce(insert)
			r.drain()
			r.equals(ids(0, 1))

			r.change("c", `{"id":1}`)
			r.drain()
			r.equals(ids(0, 2))
			r.warned()
		})
		t.Run(name+", after many deletes", func(t *testing.T) {
			r := newMirror(t, 2)
			r.change("c", `{"id":0}`)
			insert := begin(r)
			var deletes []*kgo.Record
			for id := range 8200 {
				deletes = append(deletes, r.event("d", fmt.Sprintf(`{"id":%d}`, 2+id)))
			}
			r.produce(deletes...)
			s := r.start()
			r.catchUp(s)
			r.produce(insert)
			r.catchUp(s)
			r.equals(ids(0, 1))
			r.warned()
		})
	}
}

// The tombstone's message is newer than the insert's time in the source.
func TestRecalledTombstoneKeepsNoNewerRowOut(t *testing.T) {
	r := newMirror(t, 2)
	r.partition = partitionOf(0)
	r.change("c", `{"id":0}`)
	r.partition = 1 - partitionOf(1)
	deletion := r.event("d", `{"id":1}`)
	insert := r.event("c", `{"id":1}`)
	r.produce(deletion, &kgo.Record{Partition: r.partition, Key: deletion.Key})
	r.partition = partitionOf(1)
	r.change("c", `{"id":2}`)
	r.drain()
	r.produce(insert)
	r.drain()
	r.equals(ids(0, 3))
}

// The changes were made while the snapshot was running, so their times are before those of its rows.
func TestNewEventsWithEarlyTimesRecallNothing(t *testing.T) {
	r := newMirror(t, 1)
	r.produce(r.snapshot(`{"id":1}`, `{"id":2}`)...)
	r.time -= 5000
	for _, row := range ids(3, 6) {
		r.drain()
		r.change("c", row)
	}
	r.drain()
	r.equals(ids(1, 6))
	if r.log.has("reading the deletes") {
		t.Error("the sink has read the topic again")
	}
}

// After a snapshot, the sink doesn't notice the repetition.
func TestInsertFromBeforeASnapshotIsSentAgain(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":0}`)
	insert := r.event("c", `{"id":1}`)
	r.produce(insert, r.event("d", `{"id":1}`))
	r.drain()
	r.produce(r.snapshot(`{"id":0}`)[0], again(insert))
	r.drain()
	r.equals(ids(0, 1))
}

// The topic has grown, and neither it nor the table shows whether the row has had newer events.
func TestLateEventsThatCannotBeOrderedAreReported(t *testing.T) {
	cases := map[string]func(r *mirrorRig){
		"an earlier release has had the delete": func(r *mirrorRig) {
			r.create(nil)
			r.change("d", `{"id":1}`)
			offset := []deltaskip.Action{&deltaskip.Txn{AppID: fmt.Sprint("app-", r.partition), Version: 0}}
			must(open(r.t, r.table).AppendWith(r.t.Context(), deltaskip.AppendOptions{Actions: offset}))
		},
		"compaction may have removed it": func(r *mirrorRig) {
			must(kadm.NewClient(r.producer).AlterTopicConfigs(r.t.Context(), []kadm.AlterConfig{
				{Name: "cleanup.policy", Value: new("compact")},
				{Name: "delete.retention.ms", Value: new("0")},
			}, topic))
		},
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			r := newMirror(t, 2)
			r.partition = 1 - partitionOf(1)
			insert := r.event("c", `{"id":1}`)
			r.partition = partitionOf(1)
			prepare(r)
			r.produce(insert)
			r.drain()
			r.warned("These may bring back a deleted row")
		})
	}
}
