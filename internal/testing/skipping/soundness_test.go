package skipping

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// The files soundness*_test.go test that no form of a read is clear if a live row of a winner matches it.
//
// The test shares no logic with the engine. It writes its own data files and statistics, and needs no SQL evaluator:
// values come from ascending lists, so comparing two values means comparing their ranks. For more cases, run
//
//	go test ./internal/testing/skipping -run TestMatchingRowIsNeverClear -tables 1000

var tables = flag.Uint64("tables", allcases.Share[uint64](6, 20), "number of random tables")

// A conflict proves little if any alternative may have caused it. So each matching alternative is hidden among others
// that are clear by themselves. Several readers share the winners of a table, and so their decoded statistics.
func TestMatchingRowIsNeverClear(t *testing.T) {
	const readers = 3
	var ran, hidden atomic.Uint64
	for seed := range *tables {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			ran.Add(1)
			table := newTable(t.Context(), dice{rand.New(rand.NewPCG(seed, readers))})
			var group sync.WaitGroup
			for i := range uint64(readers) {
				r := newReader(t, dice{rand.New(rand.NewPCG(seed, i))}, table)
				group.Go(func() { hidden.Add(r.run()) })
			}
			group.Wait()
		})
	}
	t.Logf("%d matching alternatives were hidden among clear ones", hidden.Load())
	if hidden.Load() < ran.Load() {
		t.Error("too few alternatives are clear for the test to prove anything")
	}
}

// A reader checks one statement, with one choice of options.
type reader struct {
	*statement
	t        *testing.T
	engine   conflict.Engine
	txn      conflict.Transaction
	snapshot *deltalog.Snapshot
}

func newReader(t *testing.T, d dice, table *table) *reader {
	r := &reader{statement: newStatement(d, table), t: t}
	r.engine = conflict.Engine{Open: table.open, PartitionsOnly: d.oneIn(10), PartitionZone: pick(d, table.zone, nil)}
	r.txn = conflict.Transaction{Protocol: table.protocol, Metadata: table.metadata, ByRows: d.oneIn(4)}
	r.txn.Env.Zone = pick(d, table.zone, table.zone, nil)
	r.snapshot = must(table.log().Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	t.Cleanup(func() { r.snapshot.Close() })
	return r
}

// run returns how many matching alternatives it could hide.
func (r *reader) run() (hidden uint64) {
	matching, cleared := r.sortAlternatives(pick(r.dice, 3, 40, 70, 70, 200))
	for _, match := range matching[:min(len(matching), 2)] {
		alternatives := slices.Insert(slices.Clone(cleared), r.IntN(len(cleared)+1), match)
		for form, reads := range r.forms(alternatives) {
			about := fmt.Sprintf("%s among %d others, as %s", r.text(match), len(cleared), form)
			result := r.check(about, r.matchingFile(match), reads...)
			r.checkStepwise(about, result, reads)
			if len(reads) == 1 {
				r.checkSelected(about, r.matchingFile(match), reads[0])
			}
		}
		if len(cleared) > 0 {
			hidden++
		}
	}
	return hidden
}

// sortAlternatives checks n random alternatives one by one.
func (r *reader) sortAlternatives(n int) (matching, cleared []arguments) {
	for range n {
		args := r.anyArguments()
		sql := r.text(args)
		file := r.matchingFile(args)
		if r.check(sql, file, conflict.Read{SQL: sql}).Outcome == conflict.Clear {
			cleared = append(cleared, args)
		} else if file != "" {
			matching = append(matching, args)
		}
	}
	return matching, cleared
}

// check checks reads that match a row of a file, or no row if the file is "".
func (r *reader) check(about, file string, reads ...conflict.Read) conflict.Result {
	r.txn.Reads = reads
	result, err := r.engine.Check(r.t.Context(), &r.txn, r.table.winners...)
	if err != nil || file != "" && result.Outcome == conflict.Clear {
		r.t.Errorf("%s matches a row of %q, but is %s: %v\nschema: %s",
			about, file, result.Outcome, err, r.table.metadata.SchemaString)
	}
	return result
}

// checkStepwise compares the result of one Check with that of a Resume for each winner.
func (r *reader) checkStepwise(about string, want conflict.Result, reads []conflict.Read) {
	r.txn.Reads = reads
	got, err := r.engine.Check(r.t.Context(), &r.txn)
	for _, w := range r.table.winners {
		if got.Outcome == conflict.Clear {
			got, err = got.Resume(r.t.Context(), w)
		}
	}
	if got.Counts != want.Counts || fmt.Sprint(got.Conflict) != fmt.Sprint(want.Conflict) {
		r.t.Errorf("%s: Resume finds %v, %v, and Check finds %v", about, got.Conflict, err, want.Conflict)
	}
}

func (r *reader) checkSelected(about, file string, read conflict.Read) {
	txn := &conflict.Transaction{Env: r.txn.Env}
	files, err := must(txn, txn.ReadFrom(r.snapshot)).SelectFiles(r.t.Context(), r.snapshot, read)
	if !slices.ContainsFunc(files, func(a *action.Add) bool { return a.Path == file }) {
		r.t.Errorf("%s doesn't select %s: %v", about, file, err)
	}
}
