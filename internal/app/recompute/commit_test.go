package recompute

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

// A moment is when a rival commits.
type moment string

const (
	whileReading moment = "while the rows are read"
	atTheCommit  moment = "just before the commit"
)

var moments = []moment{whileReading, atTheCommit}

// A preempted store lets a rival commit first.
type preempted struct {
	logstore.Store
	rival func()
}

func (s preempted) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if strings.Contains(string(data), "COMPUTE STATS") {
		s.rival()
	}
	return s.Store.PutIfAbsent(ctx, name, data)
}

// repairBeside runs a repair, and a rival once.
func (f fixture) repairBeside(at moment, rival func()) (Result, error) {
	rival = sync.OnceFunc(rival)
	var o Options
	if at == whileReading {
		o.Progress = func(int64, int64) { rival() }
	} else {
		f.store = preempted{f.store, rival}
	}
	return f.try(f.Context(), o)
}

func deleting(where string) func(fixture) error {
	return func(f fixture) error {
		_, err := f.open().Delete(f.Context(), where)
		return err
	}
}

// rivals change a table whose first two files need a repair. The first has lost the row 10 in version 4.
var rivals = []struct {
	name     string
	commit   func(fixture) error
	repaired int64 // files
	err      error
}{
	{name: "removes a file with a vector", commit: deleting("id < 20"), repaired: 1},
	{name: "removes a file without one", commit: deleting("id BETWEEN 20 AND 29"), repaired: 1},
	{name: "removes both", commit: deleting("id < 30")},
	{name: "removes another file", commit: deleting("id >= 30"), repaired: 2},
	{name: "gives a file its first vector", commit: deleting("id = 25"), repaired: 2},
	{name: "replaces a vector", commit: deleting("id = 15"), repaired: 2},
	{name: "compacts", commit: func(f fixture) error {
		_, err := f.open().Compact(f.Context(), deltaskip.CompactOptions{})
		return err
	}},
	{name: "takes a vector away", repaired: 2, commit: func(f fixture) error {
		_, err := f.open().Restore(f.Context(), deltaskip.RestoreOptions{Version: new(int64(3))})
		return err
	}},
	{name: "appends", repaired: 2, commit: func(f fixture) error {
		_, err := deltaskip.AppendRows(f.Context(), f.open(), rowsFrom(40))
		return err
	}},
	{name: "repairs", commit: func(f fixture) error {
		_, err := f.try(f.Context(), Options{})
		return err
	}},
	{name: "renames a column", repaired: 2, commit: func(f fixture) error {
		_, err := f.open().RenameColumn(f.Context(), "amount", "total")
		return err
	}},
	{name: "widens a column", err: errColumnsChanged, commit: func(f fixture) error {
		_, err := f.open().ChangeType(f.Context(), "amount", arrow.PrimitiveTypes.Int64, deltaskip.TypeOptions{})
		return err
	}},
	{name: "drops a column", err: errColumnsChanged, commit: func(f fixture) error {
		_, err := f.open().DropColumns(f.Context(), "site")
		return err
	}},
}

// Invariants 1 and 2.
func TestRivalsLoseNothing(t *testing.T) {
	for _, rival := range rivals {
		for i, at := range moments {
			for j, more := range []string{rowTracking, "isolationLevel=WriteSerializable"} {
				if !allcases.Includes(2, i+j) {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/%s", rival.name, at, more), func(t *testing.T) {
					f := newFixture(t, 3, properties(vectors, mapped, "enableTypeWidening=true", more))
					f.lowerMaximum(1)
					f.lowerMaximum(2)
					f.check(deleting("id = 10")(f))
					var want []int64
					result, err := f.repairBeside(at, func() {
						if err := rival.commit(f); err != nil {
							t.Error(err)
						}
						want = f.ids(f.open(), "true")
					})
					if got := f.ids(f.open(), "true"); !slices.Equal(got, want) {
						t.Errorf("the rows are %v, want %v", got, want)
					}
					if !errors.Is(err, rival.err) || result.Repaired != rival.repaired {
						t.Fatalf("%+v, %v", result, err)
					}
					if err != nil {
						f.repair(2)
					} else if result.Left != 2-result.Repaired {
						t.Errorf("%+v", result)
					}
					f.checkSound()
				})
			}
		}
	}
}

func TestNewColumnDoesNotStopARepair(t *testing.T) {
	f := newFixture(t, 1, deltaskip.Definition{})
	f.lowerMaximum(1)
	result, err := f.repairBeside(atTheCommit, func() {
		field := arrow.Field{Name: "note", Type: arrow.BinaryTypes.String, Nullable: true}
		if _, err := f.open().AddColumns(t.Context(), field); err != nil {
			t.Error(err)
		}
	})
	if err != nil || result.Repaired != 1 {
		t.Errorf("%+v, %v", result, err)
	}
}

func TestReusedPathGetsNoStatisticsOfItsOldContents(t *testing.T) {
	for _, at := range moments {
		f := newFixture(t, 2, deltaskip.Definition{})
		f.lowerMaximum(1)
		f.lowerMaximum(2)
		reused := f.adds()[0]
		reused.ModificationTime++
		result, err := f.repairBeside(at, func() {
			table := f.open()
			txn, err := table.Begin(t.Context())
			f.check(err)
			txn.Actions = append(txn.Actions, reused)
			_, err = table.Commit(t.Context(), txn)
			f.check(err)
		})
		if err != nil || result.Repaired != 1 || result.Left != 1 || f.adds()[0].Stats != reused.Stats {
			t.Errorf("%s: %+v, %v", at, result, err)
		}
	}
}

func TestFileIsKnownByItsSizeTimeAndRowIDs(t *testing.T) {
	adds := []action.Add{{}, {Size: 1}, {ModificationTime: 1}, {BaseRowID: new(int64(0))}, {BaseRowID: new(int64(1))}}
	for i := range adds {
		for j := range adds {
			if same := isSameFile(&adds[i], &adds[j]); same != (i == j) {
				t.Errorf("adds %d and %d are the same file: %t", i, j, same)
			}
		}
	}
}

func TestStatisticsHoldWhileColumnsAreReadAlike(t *testing.T) {
	column := func(name, kind string, id int) string {
		const mapping = `{"delta.columnMapping.id":%d,"delta.columnMapping.physicalName":"c%d"}`
		metadata := fmt.Sprintf(mapping, id, id%10) // so the ids 1 and 11 have the same physical name
		return fmt.Sprintf(`{"name":%q,"type":%s,"nullable":true,"metadata":%s}`, name, kind, metadata)
	}
	structOf := func(fields ...string) string {
		return `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`
	}
	listOf := func(kind string) string { return `{"type":"array","containsNull":true,"elementType":` + kind + `}` }
	snapshot := func(table, mapping, inner, list string) *deltalog.Snapshot {
		f := newFixture(t, 0, properties(mapped))
		text := structOf(column("s", inner, 2), column("l", list, 3))
		f.edit(0, `("metaData":\{"id":")[^"]*`, "${1}"+table)
		f.edit(0, `("delta.columnMapping.mode":")name`, "${1}"+mapping)
		f.edit(0, `("schemaString":)".*?\]\}"`, "${1}"+strconv.Quote(text))
		return f.snapshot()
	}
	const integer, long = `"integer"`, `"long"`
	inner := structOf(column("x", integer, 1))
	list := listOf(integer)
	read := snapshot("a", "name", inner, list)
	for name, later := range map[string]*deltalog.Snapshot{
		"renamed field":  snapshot("a", "name", structOf(column("y", integer, 1)), list),
		"further field":  snapshot("a", "name", structOf(column("x", integer, 1), column("y", long, 4)), list),
		"wider elements": snapshot("a", "name", inner, listOf(long)),
	} {
		if err := checkColumns(read, later); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, later := range map[string]*deltalog.Snapshot{
		"another table":   snapshot("b", "name", inner, list),
		"another mapping": snapshot("a", "id", inner, list),
		"another id":      snapshot("a", "name", structOf(column("x", integer, 11)), list),
		"wider field":     snapshot("a", "name", structOf(column("x", long, 1)), list),
		"no list":         snapshot("a", "name", inner, long),
	} {
		if err := checkColumns(read, later); !errors.Is(err, errColumnsChanged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The rival ignores claims, and changes a file of the batch before each of the first attempts.
func TestBusyRivalDoesNotStarveABatch(t *testing.T) {
	const files, raced = 8, 3
	f := newFixture(t, files, properties(vectors))
	for version := range int64(files) {
		f.lowerMaximum(version + 1)
	}
	rival := f.open()
	var attempts int
	f.store = preempted{f.store, func() {
		if attempts++; attempts%2 == 1 && attempts < 2*raced { // a second attempt follows each lost race
			_, err := rival.Delete(t.Context(), fmt.Sprintf("id = %d", 10+attempts))
			f.check(err)
		}
	}}
	var progress []int64
	_, err := f.try(t.Context(), Options{Committed: func(_, repaired int64) { progress = append(progress, repaired) }})
	if err != nil || !slices.Equal(progress, []int64{files - 1, files}) {
		t.Errorf("the commits have repaired %v files: %v", progress, err)
	}
	f.checkSound()
}

// A writer that loses to a repair must not put the false statistics back.
func TestChangeThatLosesToARepairKeepsIt(t *testing.T) {
	f := newFixture(t, 1, properties(vectors))
	f.lowerMaximum(1)
	repair := sync.OnceFunc(func() { f.repair(1) })
	_, err := f.open().Transact(t.Context(), func(tx *deltaskip.Tx) error {
		_, err := tx.Delete(t.Context(), "id = 15")
		repair()
		return err
	})
	f.check(err)
	if ids := f.ids(f.open(), "id = 15 OR amount = 1900"); !slices.Equal(ids, []int64{19}) {
		t.Errorf("found %v", ids)
	}
	f.checkSound()
}
