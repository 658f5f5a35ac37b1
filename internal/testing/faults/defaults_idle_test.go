package faults

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// This file has writers whose view of the table is older than their call.

func TestAnIdleWriterCallsAResentBatchCommitted(t *testing.T) {
	for _, pause := range []time.Duration{time.Millisecond, time.Hour} {
		eachRoute(t, func(t *testing.T, w *world, route string) {
			idle := routes[route](w.connect())
			defer idle.close()
			if err := idle.write(1, noWork, batch(1)); err != nil {
				t.Fatal(err)
			}
			w.commitBatches(5)
			time.Sleep(pause)
			if err := idle.write(2, noWork, batch(2)); !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
				t.Errorf("after %v: %v", pause, err)
			}
		})
	}
}

// commitVersion commits actions by a writer whose clock is ahead by some time. The clock of the store is right.
func (w *world) commitVersion(version int64, ahead time.Duration, actions ...action.Action) {
	info := &action.CommitInfo{}
	info.SetInt("timestamp", time.Now().Add(ahead).UnixMilli())
	var text []byte
	for _, a := range append([]action.Action{info}, actions...) {
		text = append(action.Append(text, a), '\n')
	}
	if err := w.files.PutIfAbsent(ctx, deltalog.CommitName(version), text); err != nil {
		panic(err)
	}
	w.files.SetModTime(deltalog.CommitName(version), time.Now())
}

// The writer of the later batch dates it within the call, and the store before it.
func TestClocksThatDisagreeDecideNoBatch(t *testing.T) {
	eachRoute(t, func(t *testing.T, w *world, route string) {
		idle := routes[route](w.connect())
		defer idle.close()
		if err := idle.write(1, noWork, batch(1)); err != nil {
			t.Fatal(err)
		}
		w.commitVersion(2, 5*time.Second+10*time.Millisecond, batch(5))
		time.Sleep(5 * time.Second)
		err := idle.write(2, noWork, batch(2))
		if err == nil || errors.Is(err, deltaskip.ErrOvertaken) {
			t.Errorf("got %v", err)
		}
		if err := idle.write(2, noWork, batch(2)); !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("the second time: %v", err)
		}
	})
}

func TestAResentBatchDoesNotVouchForAnother(t *testing.T) {
	eachRoute(t, func(t *testing.T, w *world, route string) {
		idle := routes[route](w.connect())
		defer idle.close()
		if err := idle.write(1, noWork, batch(1)); err != nil {
			t.Fatal(err)
		}
		w.commitBatches(5)
		time.Sleep(10 * time.Second)
		err := idle.write(2, noWork, batch(2), &action.Txn{AppID: "another source", Version: 1})
		if !errors.Is(err, deltaskip.ErrConflict) || errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("got %v", err)
		}
	})
}

func TestTheSearchForABatchDoesNotGrowWithTheIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commits = 1000
		w := &world{files: &storetest.Mem{}}
		w.create()
		var requests atomic.Int64
		line := bucket.Line{Sent: func(bucket.Op, string, int64) { requests.Add(1) }}
		idle := routes["Upsert"](bucket.Over(w.files).Connect(line))
		defer idle.close()
		w.commitVersion(1, 0, batch(5))
		for version := range int64(commits - 2) {
			w.commitVersion(2+version, 0)
		}
		w.append(1) // with a checkpoint
		time.Sleep(time.Hour)
		requests.Store(0)
		err := idle.write(2, noWork, batch(2))
		if !errors.Is(err, deltaskip.ErrAlreadyCommitted) || requests.Load() > commits/2 {
			t.Errorf("%d requests: %v", requests.Load(), err)
		}
	})
}

// deleteID commits a transaction that has found no file with an id. work runs after its Begin.
func deleteID(c *conflict.Committer, id int64, level *conflict.Isolation, work func()) error {
	txn := must(c.Begin(ctx))
	work()
	txn.Isolation = level
	txn.Reads = []conflict.Read{{SQL: fmt.Sprint("id = ", id)}}
	txn.Describe("DELETE", "test")
	_, err := c.Commit(ctx, txn)
	return err
}

func TestBeginMissesNoAcknowledgedAppend(t *testing.T) {
	weak := map[string]string{"delta.isolationLevel": "WriteSerializable"}
	ownLevel := &conflict.Isolation{Level: conflict.WriteSerializable}
	for name, tt := range map[string]struct {
		properties map[string]string
		level      *conflict.Isolation
		mode       conflict.Mode
	}{
		"the table's level":       {properties: weak, mode: conflict.Stats},
		"the transaction's level": {level: ownLevel, mode: conflict.Stats},
		"no actions":              {mode: conflict.Off},
	} {
		w := &world{files: &storetest.Mem{}, properties: tt.properties}
		w.create()
		o := conflict.CommitOptions{Mode: tt.mode}
		c := must(conflict.NewCommitter(ctx, deltalog.Open(w.files, deltalog.Options{}), o))
		if err := committing(c.Begin, c.Commit, nil).write(1, noWork); err != nil {
			t.Fatal(err)
		}
		w.append(5)
		if err := deleteID(c, 5, tt.level, noWork); !errors.Is(err, conflict.ConcurrentAppend) {
			t.Errorf("%s: an append before Begin: %v", name, err)
		}
		if tt.mode != conflict.Off {
			if err := deleteID(c, 6, tt.level, func() { w.append(6) }); err != nil {
				t.Errorf("%s: an append after Begin: %v", name, err)
			}
		}
		c.Close()
	}
}

func TestAnEmptyValidationDoesNotCountAsAnAppend(t *testing.T) {
	w := &world{files: &storetest.Mem{}, properties: map[string]string{"delta.isolationLevel": "WriteSerializable"}}
	w.create()
	c := must(conflict.NewCommitter(ctx, deltalog.Open(w.files, deltalog.Options{}), conflict.CommitOptions{}))
	defer c.Close()
	if err := c.Validate(ctx, must(c.Begin(ctx))); err != nil {
		t.Fatal(err)
	}
	if err := deleteID(c, 5, nil, func() { w.append(5) }); err != nil {
		t.Errorf("an append after Begin: %v", err)
	}
}

func TestATableDoesNotReadPastAppendsAfterBegin(t *testing.T) {
	w := &world{files: &storetest.Mem{}, properties: map[string]string{"delta.isolationLevel": "WriteSerializable"}}
	w.create()
	table := must(deltaskip.Open(ctx, w.files, quiet))
	defer table.Close()
	w.append(5)
	txn := must(table.Begin(ctx))
	txn.Reads = []conflict.Read{{SQL: "id = 5"}}
	txn.Actions = []action.Action{fileOf(5)}
	if _, err := table.Commit(ctx, txn); !errors.Is(err, conflict.ConcurrentAppend) {
		t.Errorf("got %v", err)
	}
}

func TestAppendsCostTheSameAtEachLevel(t *testing.T) {
	requestsAt := func(level string) (requests int) {
		synctest.Test(t, func(t *testing.T) {
			w := &world{files: &storetest.Mem{}, properties: map[string]string{"delta.isolationLevel": level}}
			w.create()
			far := storetest.Distant(w.files)
			writer := routes["NewCommitter"](far)
			defer writer.close()
			_, sent := far.Trips(func() {
				for id := range int64(3) {
					if err := writer.write(id, noWork); err != nil {
						t.Error(err)
					}
				}
			})
			requests = len(sent)
		})
		return requests
	}
	if weak, strict := requestsAt("WriteSerializable"), requestsAt("Serializable"); weak != strict {
		t.Errorf("%d requests instead of %d", weak, strict)
	}
}
