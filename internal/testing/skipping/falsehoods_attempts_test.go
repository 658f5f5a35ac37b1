package skipping

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const day = 24 * time.Hour

// An eventLog is a table of times, whose files have no bounds in their footers. Another writer commits to it directly.
type eventLog struct {
	t     *testing.T
	files *storetest.Mem
	next  int64 // version

	mu    sync.Mutex
	opens map[string]int
}

func newEventLog(t *testing.T) *eventLog {
	l := &eventLog{t: t, files: new(storetest.Mem), next: 1, opens: map[string]int{}}
	table, err := deltaskip.CreateFor[struct{ At time.Time }](t.Context(), l.files, withVectors, deltaskip.Options{})
	check(t, err)
	table.Close()
	return l
}

// write writes a file of some events, and returns an add which says that all are as old as the first.
func (l *eventLog) write(name string, ages ...time.Duration) *action.Add {
	instant := &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}
	columns := arrow.NewSchema([]arrow.Field{{Name: "at", Type: instant}}, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, columns)
	defer b.Release()
	for _, age := range ages {
		b.Field(0).(*array.TimestampBuilder).AppendTime(time.Now().Add(-age))
	}
	var data bytes.Buffer
	noBounds := parquet.NewWriterProperties(parquet.WithStats(false))
	w, err := pqarrow.NewFileWriter(b.Schema(), &data, noBounds, pqarrow.DefaultWriterProps())
	check(l.t, err)
	check(l.t, w.Write(b.NewRecordBatch()))
	check(l.t, w.Close())
	check(l.t, l.files.Put(l.t.Context(), name, data.Bytes()))
	stats := fmt.Sprintf(`{"numRecords":%d,"minValues":{"at":%[2]q},"maxValues":{"at":%[2]q},"nullCount":{"at":0}}`,
		len(ages), time.Now().Add(-ages[0]).UTC().Format(time.RFC3339Nano))
	return &action.Add{Path: name, Size: int64(data.Len()), DataChange: true, Stats: stats}
}

// marking returns an add with a new deletion vector.
func (l *eventLog) marking(f *action.Add, rows ...int64) *action.Add {
	vectors := []*deletionvector.Vector{deletionvector.Of(rows...)}
	packed, descriptors, err := deletionvector.Pack(vectors, deletionvector.PackOptions{})
	check(l.t, err)
	check(l.t, l.files.Put(l.t.Context(), packed[0].Path, packed[0].Data))
	marked := *f
	marked.DeletionVector = &descriptors[0]
	return &marked
}

func (l *eventLog) commit(actions ...action.Action) {
	var text []byte
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	check(l.t, l.files.PutIfAbsent(l.t.Context(), deltalog.CommitName(l.next), text))
	l.next++
}

func (l *eventLog) replace(old, new *action.Add) { l.commit(old.Removal(nil, true), new) }

// open opens the table. Each rival commits just before an attempt does, and a second passes.
func (l *eventLog) open(rivals ...func()) *deltaskip.Table {
	store := storetest.Faulty(l.files, func(c storetest.Call) storetest.Fault {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.Op == storetest.Open {
			l.opens[c.Name]++
		}
		if c.Op != storetest.PutIfAbsent || c.Name != deltalog.CommitName(l.next) || len(rivals) == 0 {
			return nil
		}
		rivals[0]()
		rivals = rivals[1:]
		return func(_ context.Context, do func() error) error {
			time.Sleep(time.Second)
			return do()
		}
	})
	return open(l.t, store, deltaskip.Options{Zone: time.UTC, NoMaintenance: true})
}

// appendLate commits an event that conflicts with a delete of old ones.
func (l *eventLog) appendLate() { l.commit(l.write(fmt.Sprint("late", l.next), 50*day)) }

func (l *eventLog) count() int64 {
	n, err := l.open().Count(l.t.Context(), deltaskip.Query{})
	check(l.t, err)
	return n
}

func TestFilesAreAskedOnceInACall(t *testing.T) {
	const rows = 6000 // more than a transaction keeps in memory
	predicates := []string{
		"at < TIMESTAMP '1999-12-01 00:00:00'",
		"at < now() - INTERVAL 30 DAYS",
		"at BETWEEN now() - INTERVAL 90 DAYS AND now() - INTERVAL 30 DAYS",
	}
	for _, route := range routes {
		for _, where := range predicates {
			deletes := strings.HasPrefix(route.name, "delete")
			overwrites := strings.HasPrefix(route.name, "overwrite") && !strings.Contains(where, "now()")
			if !deletes && !overwrites {
				continue
			}
			synctest.Test(t, func(t *testing.T) {
				l := newEventLog(t)
				ages := make([]time.Duration, rows)
				for i := range ages {
					ages[i] = 50 * day
				}
				plain, marked, lost := l.write("plain", ages...), l.write("marked", ages...), l.write("lost", ages...)
				check(t, l.files.Delete(t.Context(), "lost"))
				first := l.marking(marked, 1)
				l.commit(plain, first, lost)
				markMore := func() {
					l.replace(first, l.marking(marked, 1, 2))
					l.appendLate()
				}
				done, err := route.run(call{ctx: t.Context(), table: l.open(l.appendLate, markMore), where: where})
				check(t, err)
				if done.Attempts != 3 || l.count() != 0 {
					t.Errorf("%s, %s: %d attempts left %d rows", route.name, where, done.Attempts, l.count())
				}
				if l.opens["plain"] != 1 || l.opens["marked"] != 1 || l.opens["lost"] != 2 {
					t.Errorf("%s, %s: want one open each, and two of the lost file: %v", route.name, where, l.opens)
				}
			})
		}
	}
}

// In each case the file confirms its false statistics in the first attempt, and has a row that must stay in the second.
func TestProofsCoverOnlyWhatTheFileHasShown(t *testing.T) {
	for name, prepare := range map[string]func(*eventLog) (where string, rival func()){
		"the clock moves on": func(l *eventLog) (string, func()) {
			l.commit(l.write("file", 50*day, 90*day-time.Second/2))
			return "at > now() - INTERVAL 90 DAYS", l.appendLate
		},
		"a row is restored": func(l *eventLog) (string, func()) {
			file := l.write("file", 50*day, day, 50*day)
			marked := l.marking(file, 1)
			l.commit(marked)
			return "at < now() - INTERVAL 30 DAYS", func() { l.replace(marked, l.marking(file, 2)) }
		},
		"all rows are restored": func(l *eventLog) (string, func()) {
			file := l.write("file", 50*day, day)
			marked := l.marking(file, 1)
			l.commit(marked)
			return "at < now() - INTERVAL 30 DAYS", func() { l.replace(marked, file) }
		},
		"the path gets another file": func(l *eventLog) (string, func()) {
			file := l.write("file", 50*day)
			l.commit(file)
			return "at < now() - INTERVAL 30 DAYS", func() {
				l.commit(file.Removal(nil, true))
				l.commit(l.write("file", 50*day, day))
			}
		},
		"the definition changes": func(l *eventLog) (string, func()) {
			l.commit(l.write("file", 50*day, 51*day))
			changed := *l.open().Head().Metadata
			changed.Configuration = map[string]string{"owner": "another"}
			return "at < now() - INTERVAL 30 DAYS", func() {
				l.write("file", 50*day, day) // of the same size
				l.commit(&changed)
			}
		},
	} {
		for _, route := range routes {
			if !strings.HasPrefix(route.name, "delete") {
				continue
			}
			synctest.Test(t, func(t *testing.T) {
				l := newEventLog(t)
				where, rival := prepare(l)
				done, err := route.run(call{ctx: t.Context(), table: l.open(rival), where: where})
				if err != nil || done.Attempts != 2 || l.count() != 1 {
					t.Errorf("%s, %s: %d attempts left %d rows: %v", name, route.name, done.Attempts, l.count(), err)
				}
			})
		}
	}
}

// Without a time zone, binding can't replace current_date() by a constant. The text is then the same on every day.
func TestProofsDoNotOutlastTheDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newEventLog(t)
		l.commit(l.write("file", -50*day, -5*day))
		table := open(t, l.files, deltaskip.Options{NoMaintenance: true})
		runs := 0
		_, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
			_, err := tx.Overwrite(t.Context(), deltaskip.OverwriteOptions{Where: "false"}, noRows) // leaves memory
			check(t, err)
			_, err = tx.Delete(t.Context(), "at > current_date()")
			if runs++; runs == 1 {
				time.Sleep(10 * day)
				l.commit(l.write("late", -50*day))
			}
			return err
		})
		if runs != 2 || l.count() == 0 { // the second run may also fail, and ask for a zone
			t.Errorf("%d runs left %d rows: %v", runs, l.count(), err)
		}
	})
}

func TestProofsEndWithTheirCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const where = "at < now() - INTERVAL 30 DAYS"
		l := newEventLog(t)
		l.commit(l.write("file", 50*day, day))
		data, _, err := l.files.Get(t.Context(), "file", 1<<20)
		check(t, err)
		check(t, l.files.Delete(t.Context(), "file"))
		table := l.open()
		_, err = table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
			_, err := tx.Delete(t.Context(), where)
			check(t, err)
			return logstore.ErrGone
		})
		if err == nil {
			t.Fatal("the transaction was committed")
		}
		check(t, l.files.Put(t.Context(), "file", data))
		if done, err := table.Delete(t.Context(), where); err != nil || done.RowsDeleted != 1 {
			t.Errorf("%d rows were deleted: %v", done.RowsDeleted, err)
		}
	})
}
