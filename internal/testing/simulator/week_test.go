package simulator

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/advice"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var weeksFlag = flag.Int("weeks", 0, "weeks of TestWeekOfCleanUps; 0 means a few short ones")

// A week is a table whose log is cleaned up at random moments, while committers that read it minutes to hours ago
// continue. It records which commits became part of the table: those that were created as the version after the newest
// one.
type week struct {
	*storetest.Mem
	t         *testing.T
	retention string
	kept      time.Duration // how long the log is kept according to retention
	end       time.Time

	mu      sync.Mutex
	d       dice
	ahead   time.Duration // how far the store's clock is ahead
	head    int64
	inForce map[string][]int64 // versions that are part of the table, by the path of an added file
	buried  int                // commits that were created in the log's past
	acks    map[string]int64   // versions that writers were told, by path
	counts  map[string]int
}

// roll draws from the week's dice.
func roll[T any](w *week, draw func(d dice) T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return draw(w.d)
}

func (w *week) once(n int) bool { return roll(w, func(d dice) bool { return d.once(n) }) }

// some draws a duration below a limit. Most are short.
func (w *week) some(limit time.Duration) time.Duration {
	return roll(w, func(d dice) time.Duration { x := d.Float64(); return time.Duration(x * x * x * float64(limit)) })
}

func (w *week) count(what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[what]++
}

// PutIfAbsent implements [logstore.Store].
func (w *week) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.Mem.PutIfAbsent(ctx, name, data)
	if err != nil {
		return err
	}
	w.SetModTime(name, time.Now().Add(w.ahead))
	var version int64
	if _, err := fmt.Sscanf(strings.TrimPrefix(name, deltalog.Dir+"/"), "%020d.json", &version); err != nil ||
		!strings.HasSuffix(name, ".json") {
		return nil
	}
	if version != w.head+1 {
		if version > w.head {
			w.t.Errorf("version %d was created after version %d", version, w.head)
		}
		w.buried++
		return nil
	}
	w.head = version
	for a, err := range action.All(bytes.NewReader(data), 0) {
		if err != nil {
			w.t.Error(err)
			return nil
		}
		if a, ok := a.(*action.Add); ok {
			w.inForce[a.Path] = append(w.inForce[a.Path], version)
		}
	}
	return nil
}

// Put implements [logstore.Store].
func (w *week) Put(ctx context.Context, name string, data []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.Mem.Put(ctx, name, data)
	if err == nil {
		w.SetModTime(name, time.Now().Add(w.ahead))
	}
	return err
}

// longestHang limits the delay of a write on its way to the store, and that of its answer.
const longestHang = 3 * time.Hour

// distant is the store as a committer sees it: requests take time, and some fail.
func (w *week) distant() logstore.Store {
	return storetest.Faulty(counting{w}, func(c storetest.Call) storetest.Fault {
		time.Sleep(5*time.Millisecond + w.some(100*time.Millisecond))
		switch {
		case !w.once(12):
			return nil
		case c.Op != storetest.PutIfAbsent:
			return storetest.Fail(errDown)
		}
		switch roll(w, func(d dice) int { return d.IntN(5) }) {
		case 0:
			return storetest.Fail(errReset)
		case 1:
			return storetest.LoseAnswer(errReset)
		case 2:
			return storetest.Retry()
		case 3: // the program or the network hangs for a while
			return func(_ context.Context, do func() error) error {
				time.Sleep(w.some(longestHang))
				err := do()
				time.Sleep(w.some(longestHang))
				return err
			}
		}
		return func(_ context.Context, do func() error) error {
			go func() {
				time.Sleep(w.some(longestHang))
				_ = do()
			}()
			return errReset
		}
	})
}

// counting counts requests.
type counting struct{ *week }

func (s counting) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	s.count("LIST")
	return s.week.List(ctx, dir, startAfter)
}

func (s counting) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	s.count("PUT")
	return s.week.PutIfAbsent(ctx, name, data)
}

// jumping is a clock that is changed now and then.
type jumping struct{ *week }

func (c jumping) Now() time.Time {
	jump := time.Duration(0)
	if hour := time.Now().Unix() / 3600; hour%5 == 0 {
		jump = time.Duration(hour%7-3) * 20 * time.Minute
	}
	return time.Now().Add(jump)
}

func (c jumping) Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A committer is a [conflict.Committer] or a [conflict.GroupCommitter].
type committer interface {
	Commit(context.Context, *conflict.Transaction) (conflict.Committed, error)
}

// snapshot reads the table. It starts again if files are deleted meanwhile.
func (w *week) snapshot() *deltalog.Snapshot {
	for {
		s, err := deltalog.Open(w, deltalog.Options{Workers: 1}).Snapshot(context.Background(),
			deltalog.SnapshotOptions{})
		if err == nil {
			return s
		}
		if !errors.Is(err, logstore.ErrNotFound) {
			w.t.Errorf("the table cannot be read: %v", err)
			panic(err)
		}
	}
}

// write lets a writer add files. It tries to commit each one until the commit is acknowledged, or its outcome stays
// unknown.
func (w *week) write(c committer, name string) {
	var read conflict.Transaction
	for n := 0; time.Now().Before(w.end); n++ {
		time.Sleep(w.some(time.Hour))
		path := fmt.Sprintf("%s-%d", name, n)
		for try := range 20 {
			if try > 0 || n == 0 || !w.once(4) { // some writers continue from the version that they read last time
				s := w.snapshot()
				if err := read.ReadFrom(s); err != nil {
					w.t.Error(err)
				}
				s.Close()
			}
			time.Sleep(w.some(4 * time.Hour)) // the writer's work
			txn := read
			txn.Actions = []action.Action{&action.Add{
				Path: path, PartitionValues: map[string]*string{}, Size: 1, DataChange: true,
				Stats: `{"numRecords":1,"minValues":{"id":9},"maxValues":{"id":9},"nullCount":{"id":0}}`,
			}}
			txn.CommitInfo = &action.CommitInfo{}
			txn.CommitInfo.SetString("txnId", fmt.Sprint(path, " ", try))
			if w.once(3) {
				txn.Reads = []conflict.Read{{SQL: "id < 5"}}
			}
			if w.tell(c, &txn, path) {
				break
			}
		}
	}
}

// tell commits a transaction, and reports whether the writer is done with it.
func (w *week) tell(c committer, txn *conflict.Transaction, path string) bool {
	ctx, cancel := context.Background(), func() {}
	if w.once(10) {
		ctx, cancel = context.WithTimeout(ctx, w.some(10*time.Second))
	}
	defer cancel()
	done, err := c.Commit(ctx, txn)
	again := false
	for errors.Is(err, conflict.ErrOutcomeUnknown) && w.once(2) {
		again = true
		time.Sleep(w.some(time.Hour))
		done, err = c.Commit(context.Background(), txn)
	}
	if mixed := advice.Check(err); mixed != nil {
		w.t.Error(mixed)
	}
	w.resolve(err, path)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case err == nil:
		w.counts["acknowledged"]++
		w.acks[path] = done.Version
		return true
	case errors.Is(err, conflict.ErrOutcomeUnknown), again:
		// The result of a later attempt says nothing about the first one.
		w.counts["unknown"]++
		return true
	case errors.Is(err, conflict.ErrCleanedUp):
		w.counts["read too long ago"]++
	default:
		w.counts["refused for other reasons"]++
	}
	if in := w.inForce[path]; in != nil {
		w.t.Errorf("%s is version %d, and its writer was told: %v", path, in, err)
	}
	return false
}

// resolve finds the result of a commit with an unknown outcome, some time later.
func (w *week) resolve(err error, path string) {
	var open *conflict.OutcomeUnknownError
	if !errors.As(err, &open) {
		return
	}
	time.Sleep(w.some(time.Hour))
	c, err := conflict.NewCommitter(context.Background(), deltalog.Open(w, deltalog.Options{}),
		conflict.CommitOptions{SkipProbe: true})
	if err != nil {
		w.t.Error(err)
		return
	}
	fate, err := c.Resolve(context.Background(), open)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts["fate "+fate.String()]++
	if in := slices.Contains(w.inForce[path], open.Version); err != nil || fate == conflict.Landed && !in ||
		fate == conflict.Lost && in {
		w.t.Errorf("%s is in the table as version %d: %t; its fate is told as %s, %v",
			path, open.Version, in, fate, err)
	}
}

// tidy writes checkpoints and cleans up the log. It follows the table's retention, or deletes everything but the last
// minute by hand.
func (w *week) tidy() {
	for time.Now().Before(w.end) {
		time.Sleep(w.some(6 * time.Hour))
		s := w.snapshot()
		state, err := s.State(context.Background())
		if err == nil {
			_, err = checkpoint.Write(context.Background(), w, state, checkpoint.WriteOptions{})
		}
		s.Close()
		if err != nil {
			w.t.Errorf("checkpoint: %v", err)
			return
		}
		if w.once(3) {
			continue
		}
		w.count("clean-ups")
		spare, ahead := time.Minute, roll(w, func(dice) time.Duration { return w.ahead })
		if w.once(2) {
			spare = w.kept
		}
		var old []string
		for e, err := range w.List(context.Background(), deltalog.Dir, "") {
			if err != nil {
				w.t.Error(err)
			}
			age := time.Now().Add(ahead).Sub(e.ModTime)
			if e.Name < fmt.Sprintf("%s/%020d", deltalog.Dir, state.Version) && age >= spare {
				old = append(old, e.Name)
			}
		}
		for _, name := range old {
			if err := w.Delete(context.Background(), name); err != nil && !errors.Is(err, logstore.ErrNotFound) {
				w.t.Error(err)
			}
			if w.once(50) {
				time.Sleep(w.some(time.Second))
			}
		}
	}
}

// play plays a week or less. It checks that the table has every acknowledged commit exactly once.
func (w *week) play(length time.Duration) {
	w.end = time.Now().Add(length)
	metadata := &action.Metadata{
		ID: "simulated", Format: action.Format{Provider: "parquet"}, SchemaString: schemaString,
		PartitionColumns: []string{}, Configuration: map[string]string{},
	}
	if w.retention != "" {
		metadata.Configuration["delta.logRetentionDuration"] = w.retention
	}
	first := append(action.Append(nil, &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}), '\n')
	if err := w.PutIfAbsent(w.t.Context(), deltalog.CommitName(0),
		append(action.Append(first, metadata), '\n')); err != nil {
		w.t.Fatal(err)
	}
	var all sync.WaitGroup
	o := conflict.CommitOptions{
		Mode: conflict.Stats, Workers: 1, SkipProbe: true,
		Random: func() float64 { return roll(w, func(d dice) float64 { return d.Float64() }) },
	}
	var groups []*conflict.GroupCommitter
	for i := range 3 {
		if i == 1 {
			o.Clock = jumping{w}
		}
		log := deltalog.Open(w.distant(), deltalog.Options{Workers: 1})
		alone, err := conflict.NewCommitter(w.t.Context(), log, o)
		if err != nil {
			w.t.Fatal(err)
		}
		group, err := conflict.NewGroupCommitter(w.t.Context(), log,
			conflict.GroupOptions{CommitOptions: o, MaxDelay: time.Minute})
		if err != nil {
			w.t.Fatal(err)
		}
		groups = append(groups, group)
		for j := range 2 {
			all.Go(func() { w.write(alone, fmt.Sprintf("alone%d%d", i, j)) })
			all.Go(func() { w.write(group, fmt.Sprintf("group%d%d", i, j)) })
		}
	}
	all.Go(w.tidy)
	all.Go(func() { // changes the store's clock
		for time.Now().Before(w.end) {
			time.Sleep(w.some(24 * time.Hour))
			forward, back := w.some(4*time.Hour), w.some(4*time.Hour)
			w.mu.Lock()
			w.ahead = forward - back
			w.mu.Unlock()
		}
	})
	all.Wait()
	for _, g := range groups {
		g.Close()
	}
	time.Sleep(3 * longestHang) // writes go on after their callers have been answered, or have given them up
	w.verify()
}

func (w *week) verify() {
	live := map[string]bool{}
	s := w.snapshot()
	defer s.Close()
	for a, err := range s.Adds(w.t.Context()) {
		if err != nil {
			w.t.Fatal(err)
		}
		live[a.Path] = true
	}
	for _, path := range slices.Sorted(maps.Keys(w.acks)) {
		if in := w.inForce[path]; len(in) != 1 || in[0] != w.acks[path] || !live[path] {
			w.t.Errorf("%s was acknowledged as version %d, is version %d, and in the table: %t",
				path, w.acks[path], in, live[path])
		}
	}
	for path, in := range w.inForce {
		if len(in) > 1 {
			w.t.Errorf("%s is in the table twice: versions %d", path, in)
		}
	}
	w.counts["versions"], w.counts["created in the log's past"] = int(w.head), w.buried
}

// retentions are values of the table property for how long the log is kept.
var retentions = []struct {
	text string
	kept time.Duration
}{
	{"", 720 * time.Hour}, {"interval 1 hour", time.Hour}, {"interval 2 minutes",
		2 * time.Minute}, {"interval 0 days", 0},
	{"interval 12 hours", 12 * time.Hour},
}

// TestWeekOfCleanUps plays tables whose logs are cleaned up at random moments.
//
//	go test ./internal/testing/simulator -run TestWeekOfCleanUps -weeks 20 -v
func TestWeekOfCleanUps(t *testing.T) {
	weeks, length := *weeksFlag, 7*24*time.Hour
	if weeks == 0 {
		weeks, length = allcases.Share(1, 5), 12*time.Hour
	}
	total := map[string]map[string]int{}
	for i := range weeks {
		kept := retentions[i%len(retentions)]
		seed := *seedFlag + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &week{
					Mem: &storetest.Mem{}, t: t, d: newDice(seed, 5), retention: kept.text, kept: kept.kept, head: -1,
					inForce: map[string][]int64{},
					acks:    map[string]int64{}, counts: map[string]int{},
				}
				w.play(length)
				if total[kept.text] == nil {
					total[kept.text] = map[string]int{}
				}
				for what, n := range w.counts {
					total[kept.text][what] += n
				}
			})
		})
	}
	for retention, counts := range total {
		t.Logf("retention %q: %v", retention, counts)
	}
}
