package simulator

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/advice"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// TestSharedVersions plays processes that share versions, beside writers that don't. Processes die or stall at random
// requests, callers leave, the store fails, and a janitor cleans the log and tampers with offers. The rows of each
// version must be what its members make of the version before, one after the other. Callers reuse their slices,
// and the names of files that weren't committed.
//
//	go test ./internal/testing/simulator -run TestSharedVersions -runs 20000 -timeout 0 -v
//
// A seed fixes the plan of a run. Goroutines that wake at the same instant may still run in any order.
func TestSharedVersions(t *testing.T) {
	playCrowds(t, false, "versions with several changes", "offers refused")
}

// TestGroupsOfChanges is like TestSharedVersions, for a few processes whose many callers wait in a group committer.
// Some processes offer their groups, and others only share versions among their own callers.
func TestGroupsOfChanges(t *testing.T) {
	playCrowds(t, true, "groups of changes written", "groups accepted in part")
}

// playCrowds plays the runs of a test. Each of the wanted things must happen in some run.
func playCrowds(t *testing.T, groups bool, wanted ...string) {
	runs := cmp.Or(*runsFlag, allcases.Share(5, 40))
	var total counts
	for i := 0; i < runs && !t.Failed(); i++ {
		seed := *seedFlag + uint64(i)
		synctest.Test(t, func(t *testing.T) {
			c := newCrowd(seed)
			c.groups = groups
			c.world.reusesNames = true
			if err := c.play(t.Context()); err != nil {
				t.Errorf("anomaly: go test ./internal/testing/simulator -run %s -seed %d -runs 1\n%v\n%s",
					t.Name(), seed, err, c.history())
			}
			total.add(c.counts)
		})
	}
	t.Logf("%d runs: %s", runs, total)
	for _, what := range wanted {
		if runs >= 40 && !t.Failed() && total[what] == 0 {
			t.Errorf("the runs have no %s", what)
		}
	}
}

// In these runs, the log is cleaned up while a writer that has committed waits for the store. The writer must not be
// told that it has not committed. The order of goroutines varies, so each run is repeated.
func TestCleanUpWhileAnAnswerIsLate(t *testing.T) {
	for _, seed := range []uint64{
		100261, // the answer to a commit takes 15 minutes, and another late writer reuses the commit's name
		2060,   // the store repeats a write and answers "exists", and reading that version takes 3 minutes
	} {
		for range allcases.Share(2, 10) {
			synctest.Test(t, func(t *testing.T) {
				if err := newCrowd(seed).play(t.Context()); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			})
		}
	}
}

// A crowd is a table with shared versions, and the processes that write to it.
type crowd struct {
	*run
	groups bool           // the callers are in few processes
	late   sync.WaitGroup // requests, and the writes that the store makes after it has answered
	// spoilers is how many more versions with several members a foreign writer takes away at the last moment.
	spoilers atomic.Int64

	mu        sync.Mutex // guards the run, the world and what follows
	counts    counts
	anonymous map[string]*work // appends whose ids the committer makes up, by the path of their first file
	fates     map[*conflict.OutcomeUnknownError]conflict.Fate
}

func newCrowd(seed uint64) *crowd {
	d := newDice(seed, 11)
	return &crowd{
		run: &run{
			Seed: seed, works: map[string]*work{}, acks: map[string]int64{},
			open:  map[string][]*conflict.OutcomeUnknownError{},
			level: pick(d, conflict.Serializable, conflict.WriteSerializable), faulty: !d.once(3),
			world: &world{
				store: memstore.New(), partitioned: d.once(2), hot: d.once(2), shared: true, data: map[string]*data{},
			},
		},
		counts: counts{}, anonymous: map[string]*work{}, fates: map[*conflict.OutcomeUnknownError]conflict.Fate{},
	}
}

func (c *crowd) note(what string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts[what]++; c.wrong == nil {
		c.wrong = err
	}
}

func (c *crowd) play(ctx context.Context) error {
	if err := c.create(ctx, newDice(c.Seed, 2)); err != nil {
		return err
	}
	d := newDice(c.Seed, 12)
	c.spoilers.Store(pick[int64](newDice(c.Seed, 17), 0, maxSpoilers))
	var processes, janitor sync.WaitGroup
	n := 3 + d.IntN(maxProcesses-2)
	if c.groups {
		n = 1 + d.IntN(maxProcesses*maxCallers/groupCallers)
	}
	for i := range n {
		processes.Go(func() { c.newProcess(i).play(ctx) })
	}
	tidying, stop := context.WithCancel(ctx)
	if c.faulty {
		janitor.Go(func() { c.tidy(tidying, newDice(c.Seed, 13)) })
	}
	processes.Wait()
	stop()
	janitor.Wait()
	c.late.Wait()
	if c.wrong != nil {
		return c.wrong
	}
	for _, name := range slices.Sorted(maps.Keys(c.open)) {
		for _, e := range c.open[name] {
			if c.fates[e] == conflict.StillOpen {
				c.resolve(ctx, e)
			}
		}
	}
	return cmp.Or(c.wrong, c.verifyShared(ctx))
}

// resolve asks a new process with a healthy store what became of a transaction.
func (c *crowd) resolve(ctx context.Context, e *conflict.OutcomeUnknownError) {
	slow := storetest.Faulty(c.world.store, func(storetest.Call) storetest.Fault {
		return func(_ context.Context, do func() error) error {
			time.Sleep(7 * time.Millisecond)
			return do()
		}
	})
	committer, err := conflict.NewCommitter(ctx, deltalog.Open(slow, deltalog.Options{}),
		conflict.CommitOptions{SkipProbe: true})
	if err != nil {
		c.note("errors", err)
		return
	}
	defer committer.Close()
	fate, err := committer.Resolve(ctx, e)
	if err == nil && e.Offer != "" && fate == conflict.StillOpen {
		c.note("errors", fmt.Errorf("%s is still open after Resolve", e.Offer))
	}
	c.note("resolved as "+fate.String(), nil) // an error is that of a clean-up during the call
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fates[e] = fate
}

const offersDir = deltalog.Dir + "/_deltaskip/offers"

// tidy deletes and damages offers, and cleans the log as early as committers allow for.
func (c *crowd) tidy(ctx context.Context, d dice) {
	store := c.world.store
	for began := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(d.IntN(300))*time.Millisecond + time.Since(began)/4):
		}
		for e := range store.List(ctx, offersDir, "") {
			switch data, _, err := store.Get(ctx, e.Name, 1<<30); {
			case err != nil:
			case d.once(10):
				_ = store.Delete(ctx, e.Name)
			case d.once(20) && len(data) > 0: // without its last line
				_ = store.Put(ctx, e.Name, data[:bytes.LastIndexByte(data[:len(data)-1], '\n')+1])
				c.note("offers damaged", nil)
			}
		}
		if d.once(3) {
			c.cleanLog(context.WithoutCancel(ctx))
		}
	}
}

// cleanLog deletes the commits before the newest one that is well over a minute old.
func (c *crowd) cleanLog(ctx context.Context) {
	store := c.world.store
	log := deltalog.Open(store, deltalog.Options{})
	var old []string
	var keep int64
	for e := range store.List(ctx, deltalog.Dir, "") {
		digits, isCommit := strings.CutSuffix(path.Base(e.Name), ".json")
		if version, err := strconv.ParseInt(digits, 10, 64); isCommit && err == nil &&
			time.Since(e.ModTime) > 70*time.Second {
			old, keep = append(old, e.Name), version
		}
	}
	if len(old) < 2 {
		return
	}
	c.mu.Lock()
	_, err := c.world.newest(ctx) // while the commits are there
	c.mu.Unlock()
	if err != nil {
		c.note("errors", err)
		return
	}
	if _, failed := maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{Version: &keep}); failed != nil {
		return // that commit lies in the log's past
	}
	time.Sleep(time.Millisecond)
	for _, name := range old[:len(old)-1] {
		_ = store.Delete(ctx, name)
	}
	c.note("clean-ups", nil)
}

const maxSpoilers = 4

// A spoiledStore makes collectors lose versions whose members they have already rebased over each other. The foreign
// winner may conflict with the first of these members, and leave the others to be committed without it.
type spoiledStore struct {
	lazyStore
	c *crowd
}

func (s spoiledStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if bytes.Count(data, []byte(`"offer":`)) > 1 && bytes.Contains(data, []byte(`"isBlindAppend":false`)) {
		if n := s.c.spoilers.Add(-1); n >= 0 {
			s.c.spoil(context.WithoutCancel(ctx), n)
		}
	}
	return s.lazyStore.PutIfAbsent(ctx, name, data)
}

// spoil commits a transaction of a foreign writer whose requests take no time.
func (c *crowd) spoil(ctx context.Context, n int64) {
	log := deltalog.Open(lazyStore{c.world.store, c.world}, deltalog.Options{Workers: 1})
	committer, err := conflict.NewCommitter(ctx, log, conflict.CommitOptions{SkipProbe: true})
	if err != nil {
		c.note("errors", err)
		return
	}
	defer committer.Close()
	c.note("versions spoiled", nil)
	number := maxProcesses*maxCallers*callsEach + n + 1
	(&process{crowd: c, number: maxProcesses, foreign: true}).transaction(ctx, committer, number, 0)
}

// Limits of a crowd.
const maxProcesses, maxCallers, callsEach = 7, 3, 4

// groupCallers is how many callers each process has in TestGroupsOfChanges.
const groupCallers = 7

// A process has a committer, and some goroutines that call it.
type process struct {
	*crowd
	number  int
	foreign bool // it knows nothing of shared versions
	byRows  bool
	trip    time.Duration

	dicing   sync.Mutex
	d        dice
	requests int
	fateful  int // the request at which it dies or stalls
	dies     bool
}

func (c *crowd) newProcess(number int) *process {
	d := newDice(c.Seed, 14, uint64(number))
	p := &process{
		crowd: c, number: number, d: d, foreign: d.once(8), byRows: !d.once(4), fateful: -1,
		trip: pick[time.Duration](d, 10, 50, 50, 50, 120) * time.Millisecond,
	}
	if c.faulty && d.once(2) {
		p.fateful, p.dies = 5+d.IntN(60), d.once(2)
	}
	p.foreign = p.foreign || c.groups && d.once(4)
	return p
}

// fault draws the delays and the fault of a request.
func (p *process) fault(call storetest.Call) storetest.Fault {
	p.dicing.Lock()
	defer p.dicing.Unlock()
	d := p.d
	there, back := p.trip/4+time.Duration(d.Int64N(int64(p.trip/2))), p.trip/4+time.Duration(d.Int64N(int64(p.trip/2)))
	writes := call.Op == storetest.Put || call.Op == storetest.PutIfAbsent
	var fault storetest.Fault = func(_ context.Context, do func() error) error { return do() }
	p.requests++
	// Commits are the steps that matter most.
	if call.Op == storetest.PutIfAbsent && p.requests < p.fateful && d.once(6) {
		p.fateful = p.requests
	}
	switch n := d.IntN(40); {
	case p.dies && p.requests > p.fateful:
		fault = storetest.Fail(logstore.ErrDenied)
	case p.dies && p.requests == p.fateful:
		fault = pick(d, storetest.Fail(errReset), storetest.LoseAnswer(errReset))
		p.note("deaths", nil)
	case p.requests == p.fateful:
		*pick(d, &there, &back) += pick(d, time.Second, 5*time.Second, 3*time.Minute, 15*time.Minute)
		p.note("stalls", nil)
	case !p.faulty || n > 4:
	case n == 0:
		fault = storetest.Fail(errDown)
	case !writes:
	case n == 1:
		fault = storetest.LoseAnswer(errReset)
	case n == 2:
		fault = storetest.Retry()
	default:
		delay := time.Duration(d.IntN(2000)) * time.Millisecond
		fault = func(_ context.Context, do func() error) error {
			p.late.Go(func() {
				time.Sleep(delay)
				_ = do()
			})
			return errReset
		}
	}
	p.late.Add(1) // the process may abandon the request
	return func(ctx context.Context, do func() error) error {
		defer p.late.Done()
		time.Sleep(there)
		defer time.Sleep(back)
		return fault(ctx, do)
	}
}

// An anyCommitter is a [conflict.Committer] or a [conflict.GroupCommitter].
type anyCommitter interface {
	Begin(context.Context) (*conflict.Transaction, error)
	Commit(context.Context, *conflict.Transaction) (conflict.Committed, error)
	Close()
}

func (p *process) play(ctx context.Context) {
	d := newDice(p.Seed, 15, uint64(p.number))
	o := conflict.CommitOptions{Options: pick(d, Modes...).Options, SkipProbe: true}
	o.Workers, o.Observer = 1, p
	log := deltalog.Open(storetest.Faulty(spoiledStore{lazyStore{p.world.store, p.world}, p.crowd}, p.fault),
		deltalog.Options{Workers: 1})
	var c anyCommitter
	var err error
	if d.once(2) && !p.groups {
		c, err = conflict.NewCommitter(ctx, log, o)
	} else {
		c, err = conflict.NewGroupCommitter(ctx, log, conflict.GroupOptions{CommitOptions: o, ShareVersions: p.groups})
	}
	if err != nil {
		p.note("errors", err)
		return
	}
	defer c.Close()
	count, room, maxPause := pick(d, 1, 1, maxCallers), maxCallers, 150*time.Millisecond
	if p.groups {
		count, room, maxPause = groupCallers, groupCallers, 15*time.Millisecond
	}
	var callers sync.WaitGroup
	for caller := range count {
		callers.Go(func() {
			for n := range callsEach {
				p.transaction(ctx, c, int64((p.number*room+caller)*callsEach+n+1), maxPause)
			}
		})
	}
	callers.Wait()
}

// Observe implements [conflict.Observer].
func (p *process) Observe(_ context.Context, e conflict.Event) {
	switch e := e.(type) {
	case conflict.CollectorFailed:
		if p.note("collectors failed", nil); !p.faulty || errors.As(e.Err, new(*conflict.PanicError)) {
			p.note("errors", e.Err)
		}
	case conflict.Offered:
		if p.note("offers", nil); e.Refusal != "" {
			p.note("offers refused", nil)
		}
	}
}

// transaction plays a transaction after a random pause.
func (p *process) transaction(ctx context.Context, c anyCommitter, number int64, maxPause time.Duration) {
	d := newDice(p.Seed, 16, uint64(number))
	time.Sleep(time.Duration(d.IntN(150)) * (maxPause / 150))
	txn, err := c.Begin(ctx)
	if err != nil {
		return
	}
	w, err := p.prepare(ctx, d, txn, number)
	if err != nil {
		p.note("errors", err)
		return
	}
	for again := true; again; {
		limited, cancel := ctx, func() {}
		if p.faulty && d.once(6) {
			limited, cancel = context.WithTimeout(ctx, time.Duration(d.IntN(500))*time.Millisecond)
		}
		done, err := commitAndReuse(limited, c, txn)
		cancel()
		open := p.record(w, done, err)
		again = open != nil && txn.CommitInfo.TxnID() != "" && d.once(3)
		if open != nil && !again && d.once(2) {
			p.resolve(ctx, open)
		}
	}
}

// commitAndReuse commits a copy of a transaction, and then overwrites the copy, as a caller that prepares its next one.
func commitAndReuse(ctx context.Context, c anyCommitter, txn *conflict.Transaction) (conflict.Committed, error) {
	own := *txn
	own.Reads = slices.Clone(txn.Reads)
	own.ReadFiles = slices.Clone(txn.ReadFiles)
	own.Actions = slices.Clone(txn.Actions)
	adds := make([]action.Add, len(own.Actions))
	for i, a := range own.Actions {
		if add, ok := a.(*action.Add); ok {
			adds[i] = *add
			own.Actions[i] = &adds[i]
		}
	}
	done, err := c.Commit(ctx, &own)
	for i := range adds {
		adds[i] = action.Add{Path: fmt.Sprint("never-committed-", i), DataChange: true}
		own.Actions[i] = &adds[i]
	}
	clear(own.Reads)
	clear(own.ReadFiles)
	own = conflict.Transaction{}
	return done, err
}

// prepare fills in a transaction that has begun.
func (p *process) prepare(ctx context.Context, d dice, txn *conflict.Transaction, number int64) (*work, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := p.world.newest(ctx); err != nil {
		return nil, err
	}
	name := fmt.Sprintf("w%d-%d", p.number, number)
	w, err := p.world.plan(ctx, d, name, number+1, p.world.versions[txn.ReadVersion])
	if err != nil {
		return nil, err
	}
	txn.Reads, txn.ReadFiles, txn.ReadWholeTable = w.txn.Reads, w.txn.ReadFiles, w.txn.ReadWholeTable
	txn.Actions, txn.CommitInfo, txn.ByRows = w.txn.Actions, w.txn.CommitInfo, p.byRows
	txn.MarksRowsRead = (w.kind == "delete" || w.kind == "update") && d.once(2)
	if p.foreign {
		m := *txn.Metadata
		m.Configuration = maps.Clone(m.Configuration)
		delete(m.Configuration, conflict.SharedVersionsProperty)
		txn.Metadata = &m
	}
	if w.kind == "insert" && d.once(2) {
		txn.CommitInfo.Set("txnId", nil)
		p.anonymous[txn.Actions[0].(*action.Add).Path] = w
	}
	w.txn, p.works[name] = txn, w
	return w, nil
}

// record records what a caller was told. It returns the error if the outcome is unknown.
func (p *process) record(w *work, done conflict.Committed, err error) (open *conflict.OutcomeUnknownError) {
	what, wrong := "failed", advice.Check(err)
	p.mu.Lock()
	switch {
	case err == nil:
		what, p.acks[w.name] = "committed", done.Version
		if !conflict.Holds(done.Written, done.TxnID) || done.Written.Version != done.Version {
			wrong = fmt.Errorf("%s got another commit than its own", w)
		}
	case errors.As(err, &open):
		what, p.open[w.name] = "unknown", append(p.open[w.name], open)
	case errors.Is(err, conflict.ErrConflict):
		what, p.rejections = "conflicts", append(p.rejections, rejected{w, err})
	}
	if err != nil && len(p.open[w.name]) == 0 && w.txn.CommitInfo.TxnID() != "" { // others are known by their files
		p.world.giveBack(w)
	}
	p.mu.Unlock()
	isExpected := err == nil || what == "conflicts" || w.isRefusedForItsReads(err)
	if !isExpected && (!p.faulty || errors.As(err, new(*conflict.PanicError))) {
		wrong = fmt.Errorf("%s failed: %w", w, err)
	}
	p.note(what, wrong)
	return open
}

// membersOf returns the transactions of a version, in order. It reads the log's text, without the code under test.
func (c *crowd) membersOf(v *version) (members []*work) {
	ids := []string{v.info.TxnID()}
	if raw := v.info.Get("deltaskip.members"); raw != nil {
		_ = json.Unmarshal(raw, &ids) // a wrong list fails the comparison of rows
	}
	for _, id := range ids {
		if w := c.works[id]; w != nil {
			members = append(members, w)
		}
	}
	for _, a := range v.adds {
		if w := c.anonymous[a.Path]; w != nil && v.blind() && a.DataChange {
			members = append(members, w)
		}
	}
	return members
}

// verifyShared checks every version, and what every caller was told.
func (c *crowd) verifyShared(ctx context.Context) error {
	if _, err := c.world.newest(ctx); err != nil {
		return err
	}
	in, decided := map[string]int64{}, map[string]bool{}
	for _, v := range c.world.versions[1:] {
		members := c.membersOf(v)
		for _, w := range members {
			if was, twice := in[w.name]; twice {
				return fmt.Errorf("%s is committed twice, as versions %d and %d", w, was, v.number)
			}
			in[w.name] = v.number
		}
		if err := c.verifyOffers(v, decided); err != nil {
			return err
		}
		if err := c.verifyMembers(v, members); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.works)) {
		version, there := in[name]
		ackedAs, acknowledged := c.acks[name]
		may, must := acknowledged, acknowledged
		for _, e := range c.open[name] {
			may, must = may || c.fates[e] != conflict.Lost, must || c.fates[e] == conflict.Landed
		}
		if there && !may || !there && must || acknowledged && ackedAs != version {
			return fmt.Errorf(
				"%s is in the log: %t, as version %d. Its caller was told that it may be: %t, and is: %t, as "+
					"version %d",
				name, there, version, may, must, ackedAs)
		}
	}
	return nil
}

// verifyOffers checks that a version accepts no offer that was decided before, and adds those that it decides.
func (c *crowd) verifyOffers(v *version, decided map[string]bool) error {
	type named struct{ Offer string }
	var record struct{ Accepted, Refused []named }
	_ = json.Unmarshal(v.info.Get("deltaskip.offers"), &record) // most versions have none
	if len(record.Accepted) > 1 && record.Accepted[0].Offer == "" {
		c.counts["groups of changes written"]++
	}
	for _, o := range record.Accepted {
		if o.Offer != "" && decided[o.Offer] {
			return fmt.Errorf("version %d accepts %s, which was decided before", v.number, o.Offer)
		}
	}
	for _, o := range record.Refused {
		if slices.Contains(record.Accepted, o) {
			c.counts["groups accepted in part"]++
		}
	}
	for _, o := range slices.Concat(record.Accepted, record.Refused) {
		decided[o.Offer] = true
	}
	return nil
}

// verifyMembers checks that a version is what its members make of the version before, one after the other.
func (c *crowd) verifyMembers(v *version, members []*work) error {
	state := *c.world.versions[v.number-1]
	for _, w := range members {
		if v.blind() && len(w.txn.Reads)+len(w.txn.ReadFiles) > 0 {
			return fmt.Errorf("version %d is called a blind append, and %s reads", v.number, w)
		}
		isRemove := func(a action.Action) bool { _, ok := a.(*action.Remove); return ok }
		if len(v.removes) > 0 && !slices.ContainsFunc(w.txn.Actions, isRemove) {
			return fmt.Errorf("a stream that skips version %d loses the rows of %s", v.number, w)
		}
		made := w.changes
		if level := (conflict.Isolation{Level: c.level}).For(w.txn.Actions,
			w.operation).Level; level != conflict.SnapshotIsolation {
			made = w.does(state.visible(level, w.at.number))
		}
		state.rows = made.apply(state.rows)
	}
	if c.counts["versions"]++; len(members) > 1 && !v.blind() {
		c.counts["versions with several changes"]++
	}
	if text := differences(state.rows, v.rows); text != "" {
		return fmt.Errorf("version %d is not what %v would have made of the one before:%s", v.number, members, text)
	}
	return nil
}
