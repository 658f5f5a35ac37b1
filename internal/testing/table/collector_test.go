package table

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// collecting runs f in a bubble with a collector of an empty table.
func collecting(t *testing.T, f func(t *testing.T, c *deltaskip.Collector)) {
	synctest.Test(t, func(t *testing.T) {
		table, err := deltaskip.Create(t.Context(), &storetest.Mem{}, arrow.NewSchema([]arrow.Field{idField}, nil),
			definition.Options{}, deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		f(t, &deltaskip.Collector{Table: table, MaxRows: 50})
	})
}

func TestRowsOfManyCallersBecomeOneFile(t *testing.T) {
	collecting(t, func(t *testing.T, c *deltaskip.Collector) {
		appendAll := func(callers int) (took time.Duration) {
			began := time.Now()
			var wait sync.WaitGroup
			for i := range callers {
				wait.Go(func() {
					if _, err := c.Append(t.Context(), "", 0,
						rowsOf(t, fmt.Sprintf(`[{"id": %d}]`, i), idField)); err != nil {
						t.Error(err)
					}
				})
			}
			wait.Wait()
			return time.Since(began)
		}
		if took := appendAll(49); took != time.Second {
			t.Errorf("a few rows were committed after %v, want a second", took)
		}
		if took := appendAll(50); took != 0 {
			t.Errorf("enough rows were committed after %v, want at once", took)
		}
		s, err := c.Table.Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		files := 0
		for range s.Adds(t.Context()) {
			files++
		}
		if s.Version != 2 || files != 2 {
			t.Errorf("version %d has %d files, want one for each group", s.Version, files)
		}
	})
}

func TestCallersDoNotSpoilTheRowsOfOthers(t *testing.T) {
	collecting(t, func(t *testing.T, c *deltaskip.Collector) {
		c.Options.AddColumns = true
		nullable, text := idField, arrow.Field{Name: "text", Type: arrow.BinaryTypes.String, Nullable: true}
		nullable.Nullable = true
		if _, err := c.Append(t.Context(), "old", 7, rowsOf(t, `[{"id": 1}]`, nullable)); err != nil {
			t.Fatal(err)
		}
		good := rowsOf(t, `[{"id": 2}]`, nullable)
		var bad *datafile.RowError
		var wait sync.WaitGroup
		for i, call := range []struct {
			source string
			batch  int64
			rows   arrow.RecordBatch
			want   func(error) bool
		}{
			{"old", 7, good, func(err error) bool { return errors.Is(err, conflict.ErrAlreadyCommitted) }},
			{"a", 1, good, func(err error) bool { return err == nil }},
			{"b", 1, rowsOf(t, `[{"id": null}]`, nullable), func(err error) bool { return errors.As(err, &bad) }},
			{"c", 1, good, func(err error) bool { return err == nil }},
			{"d", 1, rowsOf(t, `[{"id": 3, "text": "x"}]`, idField, text), func(err error) bool { return err == nil }},
			{"", 0, good, func(err error) bool { return err == nil }},
		} {
			wait.Go(func() {
				if _, err := c.Append(t.Context(), call.source, call.batch, call.rows); !call.want(err) {
					t.Errorf("call %d: %v", i, err)
				}
			})
		}
		// The same batch is on its way twice.
		results := make([]error, 2)
		for i := range results {
			wait.Go(func() { _, results[i] = c.Append(t.Context(), "twice", 1, good) })
		}
		wait.Wait()
		if (results[0] == nil) == (results[1] == nil) ||
			!errors.Is(errors.Join(results...), conflict.ErrAlreadyCommitted) {
			t.Errorf("a batch that was sent twice: %v", results)
		}
	})
}

// A brokenBatch looks whole at first, and then makes its readers panic.
type brokenBatch struct{ arrow.RecordBatch }

type brokenArray struct{ arrow.Array }

func (brokenArray) DataType() arrow.DataType { panic("broken") }

func (b brokenBatch) Column(i int) arrow.Array { return b.Columns()[i] }

func (b brokenBatch) Columns() (columns []arrow.Array) {
	for _, a := range b.RecordBatch.Columns() {
		columns = append(columns, brokenArray{a})
	}
	return columns
}

func TestBrokenBatchFailsAlone(t *testing.T) {
	collecting(t, func(t *testing.T, c *deltaskip.Collector) {
		good := rowsOf(t, `[{"id": 1}]`, idField)
		released := array.NewRecordBatch(good.Schema(), good.Columns(), 1)
		released.Release()
		text := rowsOf(t, `[{"id": "x"}]`, arrow.Field{Name: "id", Type: arrow.BinaryTypes.String})
		calls := map[string][]arrow.RecordBatch{
			"panics": {brokenBatch{good}}, "released": {released}, "nil": {nil}, "nil pointer": {(*brokenBatch)(nil)},
			"other type":                   {text},
			"second batch of another type": {good, text}, "good": {good}, "good again": {good},
		}
		var wait sync.WaitGroup
		for name, rows := range calls {
			wait.Go(func() {
				_, err := c.Append(t.Context(), "", 0, rows...)
				if (err == nil) != strings.HasPrefix(name, "good") || errors.Is(err, conflict.ErrOutcomeUnknown) {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		wait.Wait()
	})
}

// No mutex is held while the store works, or simulated time would stand still.
func TestCollectorOnADistantStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &storetest.Mem{}
		usersTable(t, store, "true").Close()
		table := openDistant(t, store, deltaskip.Options{})
		c := &deltaskip.Collector{Table: table, MaxDelay: time.Millisecond}
		var wait sync.WaitGroup
		for i := range 100 {
			wait.Go(func() {
				if _, err := c.Append(t.Context(), "", 0, user(t, 10+i, "x")); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(roundTrip / 10)
		}
		wait.Wait()
		if rows, commits := len(contents(t, store)), table.Head().Version-2; rows != 103 || commits > 6 {
			t.Errorf("%d rows after %d commits", rows, commits)
		}
	})
}
