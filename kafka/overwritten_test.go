package kafka_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// overwritable is an object store in which Spark overwrites commits.
type overwritable struct{ *storetest.Mem }

func (overwritable) SparkOverwrites() bool { return true }

func (r *rig) overwrite(version int64) {
	const text = `{"commitInfo":{"timestamp":1,"operation":"WRITE","txnId":"other"}}` + "\n"
	check(r.table.Put(r.t.Context(), deltalog.CommitName(version), []byte(text)))
}

// The checksum file of a later version has inherited the offset of the lost commit.
func TestNewSinkRepeatsAnOverwrittenBatch(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.Table = overwritable{r.table}
	r.send(ids(0, 1)...)
	r.drain()
	other := open(t, r.table)
	lost := other.Head().Version
	must(other.SetProperties(t.Context(), map[string]string{"later": "true"}))
	other.Close()
	_ = r.table.Delete(t.Context(), fmt.Sprintf("%s/%020d.crc", deltalog.Dir, lost)) // it may have none
	r.overwrite(lost)

	r.send(ids(1, 2)...)
	r.drain()
	expect(t, rowsOf(t, r.table, "id"), ids(0, 2)...)
}

func TestIdleSinkRepeatsAnOverwrittenBatch(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.Table = overwritable{r.table}
	r.send(ids(0, 1)...)
	var report func(error)
	s := r.start(func(s *kafka.Sink) { report = s.OnTableError() })
	eventually(t, "the message is written", func() bool { return s.Messages("written") == 1 })
	lost := open(t, r.table).Head().Version
	r.overwrite(lost)
	report(&conflict.OverwrittenError{Version: lost}) // the table itself would take a minute
	eventually(t, "it is written again", func() bool { return s.Messages("written") == 2 })
	s.stop()
	expect(t, rowsOf(t, r.table, "id"), ids(0, 1)...)
}

func TestSinkStopsBesideSpark(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.Table = overwritable{r.table}
	r.send(ids(0, 1)...)
	r.drain()
	const text = `{"commitInfo":{"timestamp":%d,"operation":"WRITE","engineInfo":"Apache-Spark/4.1.0"}}` + "\n"
	next := deltalog.CommitName(open(t, r.table).Head().Version + 1)
	check(r.table.Put(t.Context(), next, fmt.Appendf(nil, text, time.Now().UnixMilli())))

	r.send(ids(1, 2)...)
	r.start().fails(conflict.ErrSpark, "deltaskip.trustSpark")
	must(open(t, r.Table).SetProperties(t.Context(), map[string]string{"deltaskip.trustSpark": "true"}))
	r.drain()
	expect(t, rowsOf(t, r.table, "id"), ids(0, 2)...)
}
