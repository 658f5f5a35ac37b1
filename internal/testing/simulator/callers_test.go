package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/records"
)

// TestCallersOfOneProcess lets many goroutines of a few processes run random transactions on a few rows. Then it
// replays them on a map, by their versions and positions. Each must have seen what the map has at its place. In two
// runs of three, some requests straggle, and some get no answer. No call may fail for that.
func TestCallersOfOneProcess(t *testing.T) {
	var members, reruns int
	for i := range uint64(cmp.Or(*runsFlag, allcases.Share(2, 16))) {
		synctest.Test(t, func(t *testing.T) {
			r := &callersRun{t: t, seed: *seedFlag + i}
			defer func() {
				if t.Failed() {
					t.Logf("anomaly: seed %d", r.seed)
				}
			}()
			r.play()
			for _, c := range r.calls {
				members += min(c.result.Shared, 1)
				reruns += min(len(c.result.Conflicts), 1)
			}
		})
	}
	if members == 0 || reruns == 0 {
		t.Errorf("%d calls shared a version, and %d ran again", members, reruns)
	}
}

// A ledgerRow is a row of that test. Amount and Group change, so rows move in and out of predicates and partitions.
type ledgerRow struct{ ID, Group, Amount int64 }

type ledgerMap map[int64]ledgerRow

func (m ledgerMap) where(match func(ledgerRow) bool) (rows []ledgerRow) {
	for _, id := range slices.Sorted(maps.Keys(m)) {
		if match(m[id]) {
			rows = append(rows, m[id])
		}
	}
	return rows
}

// A ledgerStep is a statement for the library and for the map. It gets a digest of all that its transaction has seen so
// far, and returns a digest of what it sees.
type ledgerStep struct {
	run   func(ctx context.Context, tx *deltaskip.Tx, seen int64) (int64, error)
	model func(m ledgerMap, seen int64) int64
	// direct is the same statement as a call on the table; nil if there is none.
	direct func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error)
}

func digestOfRows(rows []ledgerRow) (sum int64) {
	for _, r := range rows {
		sum += (r.ID*7919 + r.Group*104729 + r.Amount + 1) * (r.ID + 31) % 1_000_003
	}
	return sum
}

func digestOfCounts(r deltaskip.ChangeResult) int64 {
	return r.RowsDeleted + 100*r.RowsInserted + 10_000*r.RowsUpdated + 1_000_000*r.RowsReplaced
}

func nextDigest(seen, more int64) int64 { return (seen*31 + more) % 1_000_000_007 }

// A ledgerDice draws statements.
type ledgerDice struct {
	*rand.Rand
	keys  int64
	newID func() int64
}

func (d ledgerDice) predicate() (sql string, match func(ledgerRow) bool) {
	id, group, amount := d.Int64N(d.keys), d.Int64N(3), d.Int64N(100)
	switch d.IntN(4) {
	case 0:
		return fmt.Sprintf("id BETWEEN %d AND %d", id, id+2),
			func(r ledgerRow) bool { return r.ID >= id && r.ID <= id+2 }
	case 1:
		return fmt.Sprintf("`group` = %d AND amount BETWEEN %d AND %d", group, amount, amount+20),
			func(r ledgerRow) bool { return r.Group == group && r.Amount >= amount && r.Amount <= amount+20 }
	}
	return fmt.Sprint("id = ", id), func(r ledgerRow) bool { return r.ID == id }
}

func (d ledgerDice) reading() ledgerStep {
	sql, match := d.predicate()
	q := deltaskip.Where(sql)
	if a, b := d.Int64N(d.keys), d.Int64N(d.keys); d.IntN(2) == 0 {
		q = deltaskip.Query{}
		q.Keys, _ = records.Batch([]struct{ ID int64 }{{a}, {b}})
		match = func(r ledgerRow) bool { return r.ID == a || r.ID == b }
	}
	if d.IntN(3) == 0 {
		return ledgerStep{
			run:   func(ctx context.Context, tx *deltaskip.Tx, _ int64) (int64, error) { return tx.Count(ctx, q) },
			model: func(m ledgerMap, _ int64) int64 { return int64(len(m.where(match))) },
		}
	}
	return ledgerStep{
		run: func(ctx context.Context, tx *deltaskip.Tx, _ int64) (sum int64, _ error) {
			for r, err := range deltaskip.ScanRowsIn[ledgerRow](ctx, tx, q) {
				if err != nil {
					return 0, err
				}
				sum += digestOfRows([]ledgerRow{r})
			}
			return sum, nil
		},
		model: func(m ledgerMap, _ int64) int64 { return digestOfRows(m.where(match)) },
	}
}

func (d ledgerDice) upserting() ledgerStep {
	id, salt := d.Int64N(d.keys), d.Int64N(100)
	rowFor := func(seen int64) []ledgerRow { return []ledgerRow{{id, (seen + salt) % 3, (seen + salt) % 100}} }
	o := deltaskip.UpsertOptions{Keys: []string{"id"}}
	switch d.IntN(6) {
	case 0:
		o.InsertOnly = true
	case 1:
		o.UpdateOnly = true
	case 2:
		o.KeepNewer, o.OrderBy = true, "amount"
	}
	return ledgerStep{
		run: func(ctx context.Context, tx *deltaskip.Tx, seen int64) (int64, error) {
			result, err := deltaskip.UpsertRowsIn(ctx, tx, o, rowFor(seen))
			return digestOfCounts(result), err
		},
		direct: func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return deltaskip.UpsertRowsWith(ctx, table, o, rowFor(0))
		},
		model: func(m ledgerMap, seen int64) int64 {
			old, had := m[id]
			r := rowFor(seen)[0]
			if had && (o.InsertOnly || o.KeepNewer && old.Amount > r.Amount) || !had && o.UpdateOnly {
				return 0
			}
			m[id] = r
			if had {
				return digestOfCounts(deltaskip.ChangeResult{RowsDeleted: 1, RowsInserted: 1, RowsUpdated: 1})
			}
			return digestOfCounts(deltaskip.ChangeResult{RowsInserted: 1})
		},
	}
}

func (d ledgerDice) updating() ledgerStep {
	sql, match := d.predicate()
	salt := d.Int64N(100)
	type values struct{ Amount int64 }
	return ledgerStep{
		run: func(ctx context.Context, tx *deltaskip.Tx, seen int64) (int64, error) {
			result, err := tx.Update(ctx, sql, deltaskip.Set(values{(seen + salt) % 100}))
			return digestOfCounts(result), err
		},
		direct: func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return table.Update(ctx, sql, deltaskip.Set(values{salt}))
		},
		model: func(m ledgerMap, seen int64) int64 {
			rows := m.where(match)
			for _, r := range rows {
				m[r.ID] = ledgerRow{r.ID, r.Group, (seen + salt) % 100}
			}
			n := int64(len(rows))
			return digestOfCounts(deltaskip.ChangeResult{RowsDeleted: n, RowsReplaced: n})
		},
	}
}

func (d ledgerDice) deleting() ledgerStep {
	sql, match := d.predicate()
	s := ledgerStep{
		run: func(ctx context.Context, tx *deltaskip.Tx, _ int64) (int64, error) {
			result, err := tx.Delete(ctx, sql)
			return digestOfCounts(result), err
		},
		direct: func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return table.Delete(ctx, sql)
		},
	}
	switch id := d.Int64N(d.keys); d.IntN(5) {
	case 0, 1:
		key, _ := records.Batch([]struct{ ID int64 }{{id}})
		match, s.direct = func(r ledgerRow) bool { return r.ID == id }, nil
		s.run = func(ctx context.Context, tx *deltaskip.Tx, _ int64) (int64, error) {
			result, err := tx.DeleteKeys(ctx, key)
			return digestOfCounts(result), err
		}
	case 2: // an overwrite moves the transaction to a sandbox
		s.direct = nil
		s.run = func(ctx context.Context, tx *deltaskip.Tx, _ int64) (int64, error) {
			none := records.Batches([]ledgerRow{}, nil)
			likeADelete := deltaskip.OverwriteOptions{Where: sql, AllowEmpty: true, ReplaceConcurrent: true}
			result, err := tx.Overwrite(ctx, likeADelete, none)
			return digestOfCounts(result), err
		}
	}
	s.model = func(m ledgerMap, _ int64) int64 {
		n := len(m)
		maps.DeleteFunc(m, func(_ int64, r ledgerRow) bool { return match(r) })
		return int64(n - len(m))
	}
	return s
}

func (d ledgerDice) appending() ledgerStep {
	id := d.newID()
	return ledgerStep{
		run: func(ctx context.Context, tx *deltaskip.Tx, seen int64) (int64, error) {
			return 0, deltaskip.AppendRowsIn(ctx, tx, []ledgerRow{{id, seen % 3, seen % 100}})
		},
		model: func(m ledgerMap, seen int64) int64 {
			m[id] = ledgerRow{id, seen % 3, seen % 100}
			return 0
		},
	}
}

// pausing draws a pause, which is long enough to lose a turn only in some runs of the function.
func (d ledgerDice) pausing() ledgerStep {
	pauses := []time.Duration{0, 0, time.Millisecond, 200 * time.Millisecond, 1500 * time.Millisecond}
	next := d.IntN(len(pauses))
	return ledgerStep{
		run: func(context.Context, *deltaskip.Tx, int64) (int64, error) {
			next += 2
			time.Sleep(pauses[next%len(pauses)])
			return 0, nil
		},
		model: func(ledgerMap, int64) int64 { return 0 },
	}
}

func (d ledgerDice) call() *ledgerCall {
	changes := []func() ledgerStep{d.upserting, d.upserting, d.upserting, d.updating, d.updating, d.deleting}
	if s := changes[d.IntN(len(changes))](); s.direct != nil && d.IntN(4) == 0 {
		return &ledgerCall{steps: []ledgerStep{s}, direct: true}
	}
	all := append(changes, d.reading, d.reading, d.reading, d.appending, d.pausing)
	c := &ledgerCall{steps: []ledgerStep{d.reading()}, mayRefuse: d.IntN(4) == 0}
	for range 1 + d.IntN(3) {
		c.steps = append(c.steps, all[d.IntN(len(all))]())
	}
	return c
}

// A ledgerCall is a transaction, and what became of it.
type ledgerCall struct {
	steps     []ledgerStep
	direct    bool // the only step is a call on the table
	mayRefuse bool // the function returns an error if its digest is even

	acknowledged int64 // the newest version that any call had returned when this one began
	seen         int64
	refused      bool
	result       deltaskip.ChangeResult
}

var errLedgerRefusal = errors.New("refused")

func (c *ledgerCall) run(ctx context.Context, table *deltaskip.Table) (err error) {
	if c.direct {
		c.result, err = c.steps[0].direct(ctx, table)
		c.seen = nextDigest(0, digestOfCounts(c.result))
		return err
	}
	c.result, err = table.Transact(ctx, func(tx *deltaskip.Tx) error {
		c.seen = 0
		for _, s := range c.steps {
			more, err := s.run(ctx, tx, c.seen)
			if err != nil {
				return err
			}
			c.seen = nextDigest(c.seen, more)
		}
		if c.mayRefuse && c.seen%2 == 0 {
			return errLedgerRefusal
		}
		return nil
	})
	if c.refused = err == errLedgerRefusal; c.refused {
		return nil
	}
	return err
}

// on returns the rows after the call, and whether it sees in a map what it has seen in the table.
func (c *ledgerCall) on(m ledgerMap) (after ledgerMap, same bool) {
	after = maps.Clone(m)
	var seen int64
	for _, s := range c.steps {
		seen = nextDigest(seen, s.model(after, seen))
	}
	return after, seen == c.seen
}

type callersRun struct {
	t     *testing.T
	seed  uint64
	store bucket.Bucket

	mu           sync.Mutex
	calls        []*ledgerCall
	acknowledged int64
	lastID       int64
}

func (r *callersRun) open(line bucket.Line) *deltaskip.Table {
	on := func(bit int) string { return strconv.FormatBool(r.seed>>bit&1 == 0) }
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.enableChangeDataFeed": "true", "deltaskip.sharedVersions": on(0), "delta.enableRowTracking": on(1),
		"delta.enableDeletionVectors": strconv.FormatBool(r.seed%5 != 4),
	}}
	if r.seed%3 == 0 {
		d.PartitionBy = []string{"group"}
	}
	if r.seed%7 == 6 {
		d.Properties["delta.isolationLevel"] = "WriteSerializable"
	}
	table, err := deltaskip.CreateFor[ledgerRow](r.t.Context(), r.store.Store(line), d,
		deltaskip.Options{NoMaintenance: true, NoChecksums: true, OnError: func(err error) { r.t.Error(err) }})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(table.Close)
	return table
}

func (r *callersRun) play() {
	const callers, callsEach = 12, 4
	keys := []int64{6, 40}[r.seed/2%2]
	first := ledgerMap{}
	for id := range keys {
		first[id] = ledgerRow{id, id % 3, id}
	}
	near := r.open(bucket.Line{})
	if _, err := deltaskip.AppendRows(r.t.Context(), near, slices.Collect(maps.Values(first))); err != nil {
		r.t.Fatal(err)
	}
	r.lastID, r.acknowledged = keys, 1
	var all sync.WaitGroup
	for p := range uint64(2) {
		line := bucket.Line{Trip: 10 * time.Millisecond, Seed: r.seed + p}
		if r.seed%3 != 0 {
			line.Stragglers = true
			line.Silence = silence(line.Seed)
		}
		table := r.open(line)
		for g := range uint64(callers) {
			d := ledgerDice{rand.New(rand.NewPCG(r.seed, p*callers+g)), keys, r.newID}
			all.Go(func() {
				for range callsEach {
					r.call(table, d.call())
				}
			})
		}
		all.Go(func() {
			time.Sleep(time.Duration(p+1) * 200 * time.Millisecond)
			_, err := table.Compact(r.t.Context(), deltaskip.CompactOptions{})
			if err != nil && !errors.Is(err, deltaskip.ErrConflict) {
				r.t.Error(err)
			}
		})
	}
	all.Wait()
	time.Sleep(longestDelay) // late requests must change nothing
	if !r.t.Failed() {
		r.replay(near, first)
	}
}

// longestDelay is the time after which all requests that were held back have taken effect.
const longestDelay = 30 * time.Second

// silence leaves one request in a hundred without an answer. It may take effect at once, much later, or never.
func silence(seed uint64) func(bucket.Op) bucket.Silence {
	var mu sync.Mutex
	d := newDice(seed, 21)
	return func(bucket.Op) bucket.Silence {
		mu.Lock()
		defer mu.Unlock()
		switch d.IntN(300) {
		case 0:
			return bucket.Silence{Swallowed: true}
		case 1:
			return bucket.Silence{AnswerLost: true}
		case 2:
			due := make(chan struct{})
			time.AfterFunc(time.Duration(d.Int64N(int64(longestDelay/2))), func() { close(due) })
			return bucket.Silence{Until: due}
		}
		return bucket.Silence{}
	}
}

func (r *callersRun) newID() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastID++
	return r.lastID
}

func (r *callersRun) call(table *deltaskip.Table, c *ledgerCall) {
	r.mu.Lock()
	c.acknowledged = r.acknowledged
	r.mu.Unlock()
	if err := c.run(r.t.Context(), table); err != nil {
		r.t.Error(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acknowledged = max(r.acknowledged, c.result.Version)
	r.calls = append(r.calls, c)
}

// membersOf returns the calls that a version has committed, in their order.
func (r *callersRun) membersOf(log *deltalog.Log, version int64) (members []*ledgerCall) {
	commit, err := log.Commit(r.t.Context(), version)
	if err != nil {
		r.t.Fatal(err)
	}
	order := map[string]int{}
	if shared := conflict.SharedVersionOf(commit); shared != nil {
		for i, accepted := range shared.Accepted {
			order[accepted.TxnID] = i
		}
	}
	for _, c := range r.calls {
		if c.result.Version == version && c.result.Committed.TxnID != "" {
			members = append(members, c)
		}
	}
	slices.SortFunc(members, func(a, b *ledgerCall) int {
		return cmp.Or(order[a.result.Committed.TxnID]-order[b.result.Committed.TxnID],
			a.result.Position-b.result.Position)
	})
	return members
}

func (r *callersRun) replay(table *deltaskip.Table, now ledgerMap) {
	t := r.t
	if err := table.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	log := deltalog.Open(table.Store(), deltalog.Options{})
	states := [][]ledgerMap{nil, {now}} // by version: before it, and after each of its members
	for v := int64(2); v <= table.Head().Version; v++ {
		within := []ledgerMap{now}
		for _, c := range r.membersOf(log, v) {
			var same bool
			if now, same = c.on(now); !same || c.acknowledged >= v {
				t.Errorf("member %d of version %d saw other rows, or began after it", len(within)-1, v)
			}
			within = append(within, now)
		}
		states = append(states, within)
		r.checkVersion(table, v, within[0], now)
	}
	for _, c := range r.calls {
		sees := func(m ledgerMap) bool { _, same := c.on(m); return same }
		switch {
		case c.refused: // it has no version, so any state during the call will do
			since := states[c.acknowledged]
			if !sees(since[len(since)-1]) && !slices.ContainsFunc(slices.Concat(states[c.acknowledged+1:]...), sees) {
				t.Errorf("a call that began after version %d refused because of rows that never were", c.acknowledged)
			}
		case c.result.Committed.TxnID == "":
			m := states[c.result.Version][len(states[c.result.Version])-1]
			if after, same := c.on(m); !same || !maps.Equal(after, m) || c.result.Version < c.acknowledged {
				t.Errorf("a call that wrote nothing is wrong about version %d", c.result.Version)
			}
		}
	}
}

// checkVersion compares the rows and the change data of a version with the maps before and after it.
func (r *callersRun) checkVersion(table *deltaskip.Table, version int64, before, after ledgerMap) {
	t := r.t
	var rows []ledgerRow
	for row, err := range deltaskip.ScanRows[ledgerRow](t.Context(), table, deltaskip.Query{Version: &version}) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b ledgerRow) int { return cmp.Compare(a.ID, b.ID) })
	if want := after.where(func(ledgerRow) bool { return true }); !slices.Equal(rows, want) {
		t.Fatalf("version %d has %v, want %v", version, rows, want)
	}
	type changed struct {
		ledgerRow
		Type string `delta:"_change_type"`
	}
	left, added := maps.Clone(before), ledgerMap{}
	feed := table.Changes(t.Context(), deltaskip.ChangeQuery{From: version, To: &version})
	for c, err := range records.Structs[changed](feed) {
		if err != nil {
			t.Fatal(err)
		}
		_, twice := added[c.ID]
		old, had := left[c.ID]
		switch adds := c.Type == "insert" || c.Type == "update_postimage"; {
		case adds && !twice:
			added[c.ID] = c.ledgerRow
		case !adds && had && old == c.ledgerRow:
			delete(left, c.ID)
		default:
			t.Errorf("version %d has the change %v, which is not part of its net effect", version, c)
		}
	}
	maps.Copy(left, added)
	if !maps.Equal(left, after) {
		t.Errorf("the changes of version %d lead to %v, want %v", version, left, after)
	}
}
