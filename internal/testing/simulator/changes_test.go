package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/advice"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestChangesAreSerialisable lets programs change rows by the methods of deltaskip.Table, with real data files, beside
// writers that commit transactions of their own. The rows of each version must be what its operation makes of the
// version before.
//
//	DELTASKIP_CHANGES=20000 go test ./internal/testing/simulator -run TestChangesAreSerialisable -timeout 0 -v
//	go test ./internal/testing/simulator -run TestChangesAreSerialisable -seed 7 -runs 1
func TestChangesAreSerialisable(t *testing.T) {
	runs := allcases.Share(5, 40)
	if n, err := strconv.Atoi(os.Getenv("DELTASKIP_CHANGES")); err == nil {
		runs = n
	}
	if *runsFlag > 0 {
		runs = *runsFlag
	}
	var total counts
	for i := range runs {
		seed := *seedFlag + uint64(i)
		synctest.Test(t, func(t *testing.T) {
			p := newProgram(t, seed)
			if err := p.play(); err != nil {
				t.Errorf("go test ./internal/testing/simulator -run TestChangesAreSerialisable -seed %d "+
					"-runs 1\n%v\n%s", seed, err, p.history())
			}
			total.add(p.counts)
		})
		if t.Failed() {
			break
		}
	}
	t.Logf("%d runs: %s", runs, total)
}

// counts count what happened, by operation and outcome.
type counts map[string]int

func (c *counts) add(o counts) {
	if *c == nil {
		*c = counts{}
	}
	for what, n := range o {
		(*c)[what] += n
	}
}

func (c counts) String() string {
	var b strings.Builder
	for _, what := range slices.Sorted(maps.Keys(c)) {
		fmt.Fprintf(&b, "\n    %s: %d", what, c[what])
	}
	return b.String()
}

// A program is a table that several writers change by the library. Its run verifies the result.
type program struct {
	*run
	t       *testing.T
	store   *storetest.Mem
	foreign bool // some transactions are made up by the simulator, as those of other engines
	late    sync.WaitGroup

	beside func(ctx context.Context, done <-chan struct{}) // runs as long as the writers do; may be nil

	forgetsReads bool // a planted bug: transactions don't record their first scan

	mu      sync.Mutex // guards the run, the world and what follows
	counts  counts
	merging int // commits that compactions were told of
}

func newProgram(t *testing.T, seed uint64) *program {
	d := newDice(seed, 8)
	store := &storetest.Mem{}
	r := &run{
		Seed: seed, works: map[string]*work{}, acks: map[string]int64{},
		open:  map[string][]*conflict.OutcomeUnknownError{},
		level: pick(d, conflict.Serializable, conflict.Serializable, conflict.WriteSerializable), faulty: d.once(3),
		world: &world{
			store: store, partitioned: d.once(3), hot: d.once(3), rewrites: d.once(4), data: map[string]*data{},
		},
	}
	return &program{run: r, t: t, store: store, foreign: d.once(2), counts: counts{}}
}

func (p *program) play() error {
	ctx := p.t.Context()
	if err := p.create(ctx, newDice(p.Seed, 2)); err != nil {
		return err
	}
	d := newDice(p.Seed, 9)
	var writers sync.WaitGroup
	const each = 5
	for i := range 2 + d.IntN(3) {
		writers.Go(func() {
			w := &writer{program: p, number: i, d: newDice(p.Seed, 10, uint64(i))}
			if err := w.open(ctx); err != nil {
				p.fail(err)
				return
			}
			defer w.table.Close()
			for n := range each {
				time.Sleep(time.Duration(w.d.IntN(100)) * time.Millisecond)
				if err := w.operate(ctx, int64(i*each+n+1)); err != nil {
					p.fail(err)
				}
			}
		})
	}
	done := make(chan struct{})
	var others sync.WaitGroup
	if p.beside != nil {
		others.Go(func() { p.beside(ctx, done) })
	}
	writers.Wait()
	close(done)
	others.Wait()
	p.late.Wait()
	if p.wrong != nil {
		return p.wrong
	}
	return p.check(ctx)
}

func (p *program) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.wrong == nil {
		p.wrong = err
	}
}

// check verifies the history, and that no data file was left behind.
func (p *program) check(ctx context.Context) error {
	newest, err := p.world.newest(ctx)
	if err != nil {
		return err
	}
	named := map[string]bool{}
	for _, v := range p.world.versions {
		for _, a := range v.adds {
			named[a.Path] = true
		}
		w := p.works[v.info.TxnID()]
		if w != nil && w.at == nil {
			w.at = p.world.versions[*v.info.ReadVersion()]
		}
		if w != nil && w.kind == "compact" { // its result doesn't have the ids of its commits
			p.acks[v.info.TxnID()] = v.number
			p.merging--
		}
	}
	if p.merging != 0 && !p.faulty {
		return fmt.Errorf("the number of compactions that were acknowledged and that are in the log differs by %d",
			p.merging)
	}
	if err := p.verify(ctx); err != nil {
		return err
	}
	if err := p.world.compareSnapshot(ctx, newest); err != nil {
		return err
	}
	for e, err := range p.store.Walk(ctx, func(dir string) bool { return dir == deltalog.Dir }) {
		if err != nil {
			return err
		}
		if strings.Contains(e.Name, "part-") && !named[e.Name] && !p.faulty {
			return fmt.Errorf("%s was left behind", e.Name)
		}
	}
	return nil
}

// A writer is a program that has the table open.
type writer struct {
	*program
	number int
	table  *deltaskip.Table

	rolling sync.Mutex
	d       dice // for the faults of its calls, and for what it does
	ids     int
	current *work
}

func (w *writer) roll(n int) int {
	w.rolling.Lock()
	defer w.rolling.Unlock()
	return w.d.IntN(n)
}

func (w *writer) open(ctx context.Context) (err error) {
	o := deltaskip.Options{NoMaintenance: true, NoChecksums: true}
	o.Commit.NewID, o.Commit.Workers, o.Commit.SkipProbe = w.newID, 1, true
	for range 20 {
		if w.table, err = deltaskip.Open(ctx, w.distant(), o); err == nil || !w.faulty {
			return err
		}
	}
	return err
}

// newID names an attempt of the current operation.
func (w *writer) newID() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ids++
	id := fmt.Sprintf("%s.%d", w.current.name, w.ids)
	w.works[id] = w.current
	return id
}

// distant is the store as a writer sees it. Requests that lists or write files take time, so that others get in
// between.
func (w *writer) distant() logstore.Store {
	return storetest.Faulty(lazyStore{w.store, w.world}, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.List || c.Op == storetest.Put || c.Op == storetest.PutIfAbsent {
			time.Sleep(time.Duration(1+w.roll(20)) * time.Millisecond)
		}
		if !w.faulty || w.roll(25) > 0 {
			return nil
		}
		if c.Op != storetest.PutIfAbsent {
			return storetest.Fail(errDown)
		}
		switch w.roll(5) {
		case 0:
			return storetest.Fail(errReset)
		case 1:
			return storetest.LoseAnswer(errReset)
		case 2:
			return storetest.Retry()
		case 3:
			return storetest.Fail(errDown)
		}
		wait := time.Duration(w.roll(1000)) * time.Millisecond
		return func(_ context.Context, do func() error) error { // the store writes it later
			w.late.Go(func() {
				time.Sleep(wait)
				_ = do()
			})
			return errReset
		}
	})
}

// operate changes the table once.
func (w *writer) operate(ctx context.Context, number int64) error {
	name := fmt.Sprintf("w%d-%d", w.number, number)
	if w.foreign && w.d.once(4) {
		return w.operateByHand(ctx, name, number)
	}
	p := &planner{
		world: w.world, d: newDice(w.Seed, 11, uint64(number)), name: name, firstID: (number + 1) * idsOfOne, ids: 600,
		at: &version{},
	}
	t := &work{name: name}
	w.mu.Lock()
	w.current = t
	w.mu.Unlock()
	var version int64
	var id string
	var err error
	switch what := p.d.IntN(32); {
	case what == 15:
		return w.compact(ctx, t)
	case what < 3:
		t.kind = "append"
		p.insert(t)
		batch := batchOf(sorted(changes(t.does(nil)).apply(nil)), false)
		defer batch.Release()
		var committed conflict.Committed
		committed, err = w.table.Append(ctx, batch)
		version, id = committed.Version, committed.TxnID
	default:
		var result change.Result
		switch {
		case what < 6:
			t.kind = "delete"
			p.delete(t)
			result, err = w.table.Delete(ctx, t.conds[0].sql)
		case what < 10:
			result, err = w.upsert(ctx, p, t)
		case what < 11:
			result, err = w.deleteKeys(ctx, p, t)
		case what > 23:
			result, err = w.merge(ctx, p, t)
		case what > 17:
			result, err = w.transact(ctx, p, t)
		case what > 15:
			o := p.overwriting()
			t.kind, t.does = "overwrite", o.does
			o.o.ReplaceConcurrent = true // the model lets it replace the rows that the table has at its commit
			result, err = w.table.Overwrite(ctx, o.o, o.stream)
		default:
			t.kind = "update"
			c, set := p.condition(), p.assignment()
			t.does = updating(c, set)
			result, err = w.table.Update(ctx, c.sql, settingRows(set))
		}
		version, id = result.Version, result.Committed.TxnID
		w.note(t.kind, result)
	}
	return w.outcomeOf(t, id, version, err)
}

// compact merges files. Nothing else may change.
func (w *writer) compact(ctx context.Context, t *work) error {
	t.kind, t.does = "compact", func([]row) changes { return nil }
	result, err := w.table.Compact(ctx, deltaskip.CompactOptions{Workers: 1})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.merging += result.Commits
	w.counts["compact, commits"] += result.Commits
	w.counts["compact, conflicts"] += len(result.Conflicts)
	if err != nil && !w.faulty {
		return fmt.Errorf("%s failed: %w", t, err)
	}
	return nil
}

func updating(c condition, set func(row) row) func([]row) changes {
	return func(visible []row) changes {
		out := changes{}
		for _, r := range visible {
			if c.matches(&r) {
				out[r.id] = some(set(r))
			}
		}
		return out
	}
}

// settingRows returns the function for Table.Update.
func settingRows(set func(row) row) func(arrow.RecordBatch) (arrow.RecordBatch, error) {
	return func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		rows, err := rowsOf(old, false, opt[int32]{})
		for i := range rows {
			rows[i] = set(rows[i])
		}
		return batchOf(rows, false), err
	}
}

func (w *writer) note(kind string, r change.Result) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[kind+", attempts"] += r.Attempts
	w.counts[kind+", conflicts"] += len(r.Conflicts)
	w.counts[kind+", rows"] += int(r.RowsDeleted)
	if r.Committed.Passed > 0 {
		w.counts[kind+", committed after others without a conflict"]++
	}
}

// outcomeOf records what a writer was told.
func (w *writer) outcomeOf(t *work, id string, version int64, err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if mixed := advice.Check(err); mixed != nil {
		return mixed
	}
	open := (*conflict.OutcomeUnknownError)(nil)
	switch {
	case err == nil && id == "":
		w.counts[t.kind+", no row"]++
		newest, err := w.world.newest(context.Background())
		if err != nil {
			return err
		}
		if version > newest.number {
			return fmt.Errorf("%s found no row in version %d, which doesn't exist", t, version)
		}
		if c := t.does(sorted(w.world.versions[version].rows)); len(c) > 0 {
			return fmt.Errorf("%s found no row in version %d, which has %d", t, version, len(c))
		}
	case err == nil:
		w.counts[t.kind+", committed"]++
		w.acks[id] = version
	case errors.As(err, &open):
		w.counts[t.kind+", unknown"]++
		w.run.open[open.TxnID] = append(w.run.open[open.TxnID], open)
	case w.faulty:
		w.counts[t.kind+", failed"]++
	default:
		return fmt.Errorf("%s failed: %w", t, err)
	}
	return nil
}

// operateByHand commits a transaction as other engines make them.
func (w *writer) operateByHand(ctx context.Context, name string, number int64) error {
	w.mu.Lock()
	at, err := w.world.newest(ctx)
	var t *work
	if err == nil {
		t, err = w.world.plan(ctx, newDice(w.Seed, 12, uint64(number)), name, number+1, at)
	}
	if err == nil {
		w.works[name] = t
	}
	w.mu.Unlock()
	if err != nil {
		return err
	}
	t.kind = "by hand"
	o := conflict.CommitOptions{Workers: 1, SkipProbe: true}
	committer, err := conflict.NewCommitter(ctx, deltalog.Open(w.distant(), deltalog.Options{}), o)
	if err != nil {
		return err
	}
	var committed conflict.Committed
	if t.misusesFlag {
		committed, err = w.world.appendUnchecked(ctx, t)
	} else {
		committed, err = committer.Commit(ctx, t.txn)
	}
	if errors.Is(err, conflict.ErrConflict) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.counts["by hand, conflicts"]++
		return nil
	}
	return w.outcomeOf(t, committed.TxnID, committed.Version, err)
}
