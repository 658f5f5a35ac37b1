package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/testing/advice"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	maxWriters = 5
	maxEach    = 6
	// MaxTransactions is the greatest number that a transaction in a run can have.
	MaxTransactions = maxWriters * maxEach
)

// Config defines a run.
type Config struct {
	Seed uint64 // determines everything that the other fields don't
	Mode Mode
	Skip map[int64]bool // transactions to leave out, by their number from 1; used to find the shortest run that fails
	// Store is the table's store. nil means a new one in memory, where data files are only written when they are read.
	Store logstore.Store
	// Slow adds stragglers and silence to the faults. The run then needs a bubble of testing/synctest.
	Slow bool
	// Turns makes commits so slow that writers make claims, and adds pauses. The run then needs a bubble, too.
	Turns bool
}

// A Mode is a named set of options for the checks.
type Mode struct {
	Name    string
	Options conflict.Options
	ByRows  bool // transactions ask for the checks of the last mode themselves
}

// Modes range from Delta's own checks to everything that the project can do.
var Modes = []Mode{
	{Name: "off"},
	{Name: "stats", Options: conflict.Options{Mode: conflict.Stats}},
	{Name: "exact", Options: conflict.Options{Mode: conflict.Exact}},
	{Name: "merged marks", Options: conflict.Options{Mode: conflict.Stats, RowLevel: true}},
	{Name: "removed rows", Options: conflict.Options{Mode: conflict.Exact, RemovedRows: true}},
	{Name: "rearranged", Options: conflict.Options{Mode: conflict.Stats, Rearranged: true, Compaction: true}},
	{
		Name: "row level", Options: conflict.Options{
			Mode: conflict.Exact, RemovedRows: true, RowLevel: true, Rearranged: true, Compaction: true,
		},
	},
}

// A Report summarizes the results of a run's transactions.
type Report struct {
	Faults       bool // the store had faults
	Transactions int
	Commits      int // acknowledged commits
	Conflicts    int
	Unknown      int // transactions whose writers never learned the outcome
	Failed       int // because of the store, or because the writer gave up
	// Claims and Pauses count those that were made, Deaths those that were left behind, and Held the waits for a pause.
	Claims, Pauses, Deaths, Held int
	// Needless counts conflicts of transactions that a perfect oracle, which knows the rows, would have let commit with
	// the same file actions. Redoable counts conflicts where the transaction would change the rows in the same way, but
	// would have to rewrite their files.
	Needless int
	Redoable int
	// Blameless counts conflicts where no changed row matches any read of the transaction, and its actions could be
	// applied. A checker that knows all rows and reads, but not what the transaction does with them, could avoid these.
	Blameless int
	Why       map[string]int // number of needless conflicts by kind of transaction and reason
}

// Add adds the counts of another run.
func (r *Report) Add(o Report) {
	r.Transactions += o.Transactions
	r.Commits += o.Commits
	r.Conflicts += o.Conflicts
	r.Unknown += o.Unknown
	r.Failed += o.Failed
	r.Claims += o.Claims
	r.Pauses += o.Pauses
	r.Deaths += o.Deaths
	r.Held += o.Held
	r.Needless += o.Needless
	r.Redoable += o.Redoable
	r.Blameless += o.Blameless
	if r.Why == nil {
		r.Why = map[string]int{}
	}
	for k, n := range o.Why {
		r.Why[k] += n
	}
}

// protocol is the protocol of the table.
var protocol = &action.Protocol{
	MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: []string{"deletionVectors"},
	WriterFeatures: []string{"deletionVectors"},
}

const schemaString = `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}},` +
	`{"name":"k","type":"integer","nullable":true,"metadata":{}},{"name":"x","type":"integer","nullable":true,` +
	`"metadata":{}},` +
	`{"name":"f","type":"double","nullable":true,"metadata":{}},{"name":"s","type":"string","nullable":true,` +
	`"metadata":{}},` +
	`{"name":"by","type":"string","nullable":true,"metadata":{}},{"name":"p","type":"integer","nullable":true,` +
	`"metadata":{}}]}`

// An Anomaly reports a result that must not happen.
type Anomaly struct {
	What    error
	History string
}

func (a *Anomaly) Error() string { return a.What.Error() + "\n" + a.History }
func (a *Anomaly) Unwrap() error { return a.What }

// A run is a table and its writers.
type run struct {
	Config
	world *world
	stage *stage
	works map[string]*work // by transaction id
	acks  map[string]int64 // versions of acknowledged transactions, by transaction id
	// open has, for transactions with an unknown outcome, one error for each time that the writer got one.
	open       map[string][]*conflict.OutcomeUnknownError
	level      conflict.Level
	faulty     bool
	keeps      bool // each writer keeps its committer, and mostly begins transactions from what that knows
	report     Report
	wrong      error // first error found during the run
	rejections []rejected
}

// A rejected is a transaction, and the conflict that ended it.
type rejected struct {
	work *work
	err  error
}

// Run plays one run and checks the result. The error is an [*Anomaly], or an error of the simulator itself.
func Run(ctx context.Context, c Config) (Report, error) {
	r, err := play(ctx, c)
	return r.report, err
}

func play(ctx context.Context, c Config) (*run, error) {
	d := newDice(c.Seed)
	r := &run{
		Config: c, works: map[string]*work{}, acks: map[string]int64{},
		open:   map[string][]*conflict.OutcomeUnknownError{},
		stage:  &stage{d: newDice(c.Seed, 1)},
		level:  pick(d, conflict.Serializable, conflict.WriteSerializable),
		faulty: d.once(3), keeps: newDice(c.Seed, 6).once(2),
		world: &world{
			store: c.Store, partitioned: d.once(2), hot: d.once(3), eager: c.Store != nil, data: map[string]*data{},
		},
	}
	r.report.Why, r.report.Faults = map[string]int{}, r.faulty
	if c.Store == nil {
		r.world.store = &storetest.Mem{}
	}
	if c.Turns {
		r.stage.turns = &turns{run: r, files: map[string]claimFile{}}
	}
	if err := r.create(ctx, newDice(c.Seed, 2)); err != nil {
		return r, err
	}
	actors := make([]*actor, 2+d.IntN(maxWriters-1))
	each := 2 + d.IntN(maxEach-1)
	for i := range actors {
		actors[i] = &actor{stage: r.stage, number: i, faulty: r.faulty, d: newDice(c.Seed, 3, uint64(i)), seed: c.Seed}
		if c.Slow && r.faulty {
			actors[i].line = &line{delays: map[string]delay{}}
		}
	}
	cache := conflict.NewWinnerCache(0)
	defer cache.Close()
	r.stage.play(actors, func(a *actor) {
		defer a.close()
		for i := range each {
			number := int64(a.number*each + i + 1)
			if r.wrong == nil && !c.Skip[number] {
				if err := r.transaction(ctx, a, number, cache); err != nil {
					r.wrong = err
				}
			}
		}
	})
	if c.Slow || c.Turns { // no committer is closed, so a confirmation may be in flight, and mustn't outlive the bubble
		time.Sleep(2 * silentWait)
	}
	err := r.wrong
	if err == nil {
		err = r.verify(ctx)
	}
	if err != nil {
		return r, &Anomaly{err, r.history()}
	}
	return r, nil
}

// create writes version 0: the table with some files.
func (r *run) create(ctx context.Context, d dice) error {
	r.world.metadata = &action.Metadata{
		ID: "simulated", Format: action.Format{Provider: "parquet"}, SchemaString: schemaString,
		PartitionColumns: []string{},
		Configuration: map[string]string{
			"delta.isolationLevel":        r.level.String(),
			"delta.enableDeletionVectors": strconv.FormatBool(!r.world.rewrites),
		},
	}
	maps.Copy(r.world.metadata.Configuration, r.world.properties)
	if r.world.shared {
		r.world.metadata.Configuration[conflict.SharedVersionsProperty] = "true"
	}
	if r.world.partitioned {
		r.world.metadata.PartitionColumns = []string{"p"}
	}
	const spark = false
	p := &planner{world: r.world, d: d, name: "first", dataChange: true, habit: d.habit(spark), at: &version{}}
	files, each := 2+d.IntN(4), 2+d.IntN(5)
	if r.world.hot {
		files, each = 1+d.IntN(2), 8
	}
	for range files {
		centre := d.small(keys)
		var rows []row
		partition := d.partition()
		for range each {
			rows = append(rows, d.row(p.firstID, centre, partition, p.name))
			p.firstID++
		}
		if err := p.writeByPartition(ctx, rows); err != nil {
			return err
		}
	}
	text := append(action.Append(nil, protocol), '\n')
	text = append(action.Append(text, r.world.metadata), '\n')
	for _, a := range p.actions {
		text = append(action.Append(text, a), '\n')
	}
	return r.world.store.PutIfAbsent(ctx, deltalog.CommitName(0), text)
}

// transaction lets an actor read the table, plan a transaction, and commit it.
func (r *run) transaction(ctx context.Context, a *actor, number int64, cache *conflict.WinnerCache) error {
	d := newDice(r.Seed, 4, uint64(number))
	for range d.IntN(3) {
		a.pause()
	}
	committer, err := r.committer(ctx, a, d, cache)
	if err != nil {
		return err
	}
	begun := r.begin(ctx, a, newDice(r.Seed, 7, uint64(number)))
	at, err := r.world.newest(ctx)
	if err != nil {
		return err
	}
	lag := int64(d.IntN(5) - 2)
	if begun != nil {
		at = r.world.versions[begun.ReadVersion]
	} else if lag > 0 {
		at = r.world.versions[max(at.number-lag, 0)]
	}
	name := fmt.Sprintf("w%d-%d", a.number, number)
	w, err := r.world.plan(ctx, d, name, number+1, at)
	if err != nil {
		return fmt.Errorf("simulator: planning %s: %w", name, err)
	}
	if w.misusesFlag {
		r.works[name] = w
		done, err := r.world.appendUnchecked(ctx, w)
		return r.outcome(w, done, err)
	}
	if begun != nil {
		begun.Reads = w.txn.Reads
		begun.ReadFiles = w.txn.ReadFiles
		begun.ReadWholeTable = w.txn.ReadWholeTable
		begun.Actions, begun.CommitInfo = w.txn.Actions, w.txn.CommitInfo
		w.txn = begun
	}
	w.txn.ByRows = r.Mode.ByRows
	r.works[name] = w
	a.name = name
	if begun != nil && number%2 == 0 { // the committer makes up the id
		w.txn.CommitInfo.Fields = slices.DeleteFunc(w.txn.CommitInfo.Fields, func(f action.Field) bool {
			return f.Name == "txnId"
		})
	}
	for range d.IntN(5) {
		a.pause()
	}
	commit := func() (conflict.Committed, error) {
		a.epoch.Store(0)
		defer a.cached.Store(true)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		a.cancel = cancel
		return committer.Commit(ctx, w.txn)
	}
	a.read = at.number
	ctx, endPause := r.stage.turns.mayPause(ctx, a, w, newDice(r.Seed, 8, uint64(number)))
	done, err := commit()
	endPause(done, err)
	var open *conflict.OutcomeUnknownError
	for err != nil && errors.As(err, &open) {
		if mixed := advice.Check(err); mixed != nil {
			return mixed
		}
		r.open[w.name] = append(r.open[w.name], open)
		w.txn.CommitInfo.SetString("txnId", open.TxnID)
		if d.once(2) {
			break
		}
		// Committing again finds out the outcome, or commits. If it fails, the outcome stays unknown, because the first
		// write may still be made.
		if again, failure := commit(); failure == nil || errors.As(failure, &open) {
			done, err = again, failure
		} else {
			break
		}
	}
	return r.outcome(w, done, err)
}

// committer returns the writer's committer: a new one, or the one that it keeps.
func (r *run) committer(
	ctx context.Context, a *actor, d dice, cache *conflict.WinnerCache,
) (*conflict.Committer, error) {
	if a.committer != nil && r.keeps {
		return a.committer, nil
	}
	a.close()
	o := conflict.CommitOptions{
		Options: r.Mode.Options, SkipProbe: true, Clock: a, Random: a.d.Float64, Retries: 50,
		NewID: func() string { return a.name },
	}
	o.Table = "t"
	o.Cache = cache
	o.Workers = 1
	o.PartialCompaction = (r.Mode.Options.Compaction || r.Mode.ByRows) && d.once(2)
	if r.faulty {
		// The content of a shared cache depends on the timing of goroutines, and so would the calls that can fail.
		a.cache = conflict.NewWinnerCache(0)
		o.Cache = a.cache
		o.Retries = pick(d, -1, 0, 50)
	}
	a.cached.Store(false)
	if r.Turns {
		o.Budget = time.Hour // the waits of all actors add up on one clock
		o.Observer = r.stage.turns
	}
	log := deltalog.Open(a.store(lazyStore{r.world.store, r.world}), deltalog.Options{Workers: 1})
	a.claims = claims.NewLine(log.Guarded(), a)
	o.SetOwner(opening.Owner{Line: a.claims})
	var err error
	a.committer, err = conflict.NewCommitter(ctx, log, o)
	return a.committer, err
}

// begin returns a transaction that the writer's committer begins, or an earlier one on which the writer only sets the
// read version, as some programs do. It returns nil if the writer fills in its transaction by hand.
func (r *run) begin(ctx context.Context, a *actor, d dice) *conflict.Transaction {
	if !r.keeps || d.once(4) {
		return nil
	}
	txn, err := a.committer.Begin(ctx)
	if err != nil { // the store has faults
		return nil
	}
	if a.begun == nil {
		a.begun = txn
	}
	if d.once(2) {
		kept := *a.begun
		kept.ReadVersion = txn.ReadVersion
		return &kept
	}
	return txn
}

// outcome records what a writer was told.
func (r *run) outcome(w *work, done conflict.Committed, err error) error {
	r.report.Transactions++
	var f *conflict.Conflict
	switch {
	case err == nil:
		r.report.Commits++
		r.acks[w.name] = done.Version
	case errors.As(err, &f):
		r.report.Conflicts++
		r.rejections = append(r.rejections, rejected{w, err})
		return r.judge(w, f)
	case errors.Is(err, conflict.ErrOutcomeUnknown):
		r.report.Unknown++
	case w.isRefusedForItsReads(err):
		r.report.Failed++
	case !r.faulty:
		return fmt.Errorf("%s failed: %w", w.describe(), err)
	default:
		r.report.Failed++
	}
	return nil
}

// isRefusedForItsReads reports whether err refuses a work that names files but no predicate. Nothing proves that such
// a work may pass a winner's new files.
func (w *work) isRefusedForItsReads(err error) bool {
	return errors.Is(err, conflict.ErrTransaction) && len(w.files) > 0 && len(w.conds)+len(w.opaque) == 0 && !w.whole
}

// judge asks the oracle about a conflict.
func (r *run) judge(w *work, f *conflict.Conflict) error {
	now, err := r.world.newest(context.Background())
	if err != nil {
		return err
	}
	if w.same(f.Isolation.Level, now) {
		if w.applicable(now) {
			r.report.Needless++
			r.report.Why[fmt.Sprintf("%s: %s", w.kind, f.Reason)]++
		} else {
			r.report.Redoable++
		}
	}
	if !w.readsChanged(f.Isolation.Level, now) && w.applicable(now) {
		r.report.Blameless++
	}
	if err := r.truthful(w, f); err != nil {
		return fmt.Errorf("%s is told what is not true: %w: %w", w.describe(), err, f)
	}
	return nil
}

// truthful checks the claims of a conflict about rows.
func (r *run) truthful(w *work, f *conflict.Conflict) error {
	before, after := r.world.versions[f.Winner.Version-1], r.world.versions[f.Winner.Version]
	switch f.Reason {
	case conflict.SameRows:
		if w.same(f.Isolation.Level, after) && w.applicable(after) {
			return errors.New("it marks none of the rows that the winner marked")
		}
	case conflict.RowsMatch:
		if f.Read >= len(w.conds) {
			return nil // the simulator can't evaluate this read
		}
		for _, row := range union(before.in(f.Path), after.in(f.Path)) {
			if w.conds[f.Read].matches(&row) {
				return nil
			}
		}
		return errors.New("no row that the winner added or removed matches")
	}
	return nil
}

// in returns the rows of a file that are not deleted.
func (v *version) in(path string) map[int64]row {
	rows := map[int64]row{}
	if f := v.files[path]; f != nil {
		for _, r := range f.live() {
			rows[r.id] = r
		}
	}
	return rows
}

// describe describes a transaction for people.
func (w *work) describe() string {
	if w.txn == nil { // the library made up the transaction
		return fmt.Sprintf("%s: %s\n", w.name, w.kind)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s, %s at version %d", w.name, w.kind, w.operation, w.at.number)
	for _, read := range w.txn.Reads {
		fmt.Fprintf(&b, "; reads %s", read)
	}
	if w.whole {
		b.WriteString("; reads the whole table")
	}
	for _, f := range w.txn.ReadFiles {
		fmt.Fprintf(&b, "; file %s", f.Path)
	}
	b.WriteString("\n")
	for _, id := range slices.Sorted(maps.Keys(w.changes)) {
		fmt.Fprintf(&b, "      %d becomes %s\n", id, w.changes[id])
	}
	return b.String()
}

// history describes all versions for people.
func (r *run) history() string {
	var b strings.Builder
	fmt.Fprintf(&b, "mode %s, %s, partitioned %t, faults %t\n", r.Mode.Name, r.level, r.world.partitioned, r.faulty)
	for _, v := range r.world.versions {
		fmt.Fprintf(&b, "version %d", v.number)
		if w := r.works[v.info.TxnID()]; w != nil {
			fmt.Fprintf(&b, " (%s, blind %t): %s", v.info.IsolationLevel(), v.blind(), w.describe())
		} else {
			fmt.Fprintf(&b, " %s\n", v.info.Get("deltaskip.offers"))
		}
		for _, a := range v.removes {
			fmt.Fprintf(&b, "    - %s\n", a.Path)
		}
		for _, a := range v.adds {
			f := v.files[a.Path]
			fmt.Fprintf(&b, "    + %s dataChange %t, deleted %s, stats %s\n", a.Path, a.DataChange, f.deleted, a.Stats)
			for i, row := range f.rows {
				fmt.Fprintf(&b, "        %d %t %s\n", i, f.deleted.Contains(int64(i)), row)
			}
		}
	}
	for _, t := range r.rejections {
		fmt.Fprintf(&b, "conflict: %s    %s\n", t.work.describe(), lasting(t.err.Error()))
	}
	return b.String()
}
