package silence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
)

// These tests silence the requests of groups that change files. The table has one file, and each member marks a row of
// it and adds that row again under another id. So the members' marks have to be merged, with each other and with those
// of a rival that has taken the next version.

const (
	groupSize = 3
	rivalRow  = 9    // the last one of the file
	updated   = 1000 // is added to the id of a row by its update
)

// A groupPlay is a run of one group in each of some processes.
type groupPlay struct {
	Stage
	t          *testing.T
	offers     bool
	file       *action.Add
	committers []*conflict.GroupCommitter
	members    []*groupMember
}

// A groupMember is the update of one row.
type groupMember struct {
	id        int64
	txn       *conflict.Transaction
	committer *conflict.GroupCommitter
	committed conflict.Committed
	err       error
}

func (p *groupPlay) ok(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// newGroupPlay prepares one process, or two that offer their groups.
func newGroupPlay(t *testing.T, c Case, processes int) *groupPlay {
	p := &groupPlay{Stage: stageFor(nil, c), t: t, offers: processes > 1}
	p.create()
	for range processes {
		g := p.committer(p.Troubled)
		p.ok(g.Refresh(t.Context()))
		p.committers = append(p.committers, g)
		for range groupSize {
			id := int64(len(p.members))
			p.members = append(p.members, &groupMember{id: id, txn: p.update(id), committer: g})
		}
	}
	rival, txn := p.committer(p.Healthy), p.update(rivalRow)
	txn.CommitInfo.SetBool("deltaskip.collecting", p.offers) // so that the others offer after they have lost to it
	txn.OwnVersion = true
	_, err := rival.Commit(t.Context(), txn)
	p.ok(err)
	rival.Close()
	return p
}

func (p *groupPlay) create() {
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.enableDeletionVectors":   "true",
		conflict.SharedVersionsProperty: fmt.Sprint(p.offers),
	}}
	table, err := deltaskip.CreateFor[marker](p.t.Context(), p.Healthy, d, quiet)
	p.ok(err)
	defer table.Close()
	p.file = p.dataFile(0, 1, 2, 3, 4, 5, 6, 7, 8, rivalRow)
	g := p.committer(p.Healthy)
	defer g.Close()
	txn, err := g.Begin(p.t.Context())
	p.ok(err)
	txn.Actions = []action.Action{p.file}
	_, err = g.Commit(p.t.Context(), txn)
	p.ok(err)
}

func (p *groupPlay) committer(store logstore.Store) *conflict.GroupCommitter {
	o := conflict.GroupOptions{
		ShareVersions: true, MaxDelay: time.Millisecond,
		Mode:      conflict.Stats,
		SkipProbe: true,
		Random:    func() float64 { return 0.5 },
	}
	g, err := conflict.NewGroupCommitter(p.t.Context(), deltalog.Open(store, deltalog.Options{}), o)
	p.ok(err)
	return g
}

// dataFile writes a file with some ids.
func (p *groupPlay) dataFile(ids ...int64) *action.Add {
	const stats = `{"numRecords":%d,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`
	name, data := uuid.New().String()+".parquet", parquettest.FileOf(p.t, ids...)
	p.ok(p.Healthy.Put(p.t.Context(), name, data))
	return &action.Add{
		Path: name, PartitionValues: map[string]*string{}, Size: int64(len(data)), DataChange: true,
		Stats: fmt.Sprintf(stats, len(ids), slices.Min(ids), slices.Max(ids)),
	}
}

// update returns the transaction that updates a row, with its files written.
func (p *groupPlay) update(id int64) *conflict.Transaction {
	ctx := p.t.Context()
	reader := p.committer(p.Healthy)
	defer reader.Close()
	txn, err := reader.Begin(ctx)
	p.ok(err)
	txn.Reads = []conflict.Read{{SQL: fmt.Sprint("id = ", id)}}
	txn.ReadFiles = []conflict.ReadFile{{Path: p.file.Path}}
	txn.ByRows = true
	actions, vectors, err := conflict.Engine{}.MarkRows(ctx, txn, p.file, deletionvector.Of(id))
	p.ok(err)
	p.ok(p.Healthy.Put(ctx, vectors[0].Path, vectors[0].Data))
	txn.Actions = append(actions, p.dataFile(id+updated))
	txn.Describe("UPDATE", "test")
	return txn
}

// commit commits all members at once, and waits for their answers.
func (p *groupPlay) commit() {
	ctx, limit := p.t.Context(), selfEnding
	if p.Deadline > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.Deadline)
		defer cancel()
		limit = p.Deadline + p.Grace
	}
	p.Trouble.count(true)
	defer p.Trouble.count(false)
	timer := time.AfterFunc(limit, p.Trouble.end)
	var callers sync.WaitGroup
	for _, m := range p.members {
		callers.Go(func() { m.committed, m.err = m.committer.Commit(ctx, m.txn) })
		synctest.Wait()
	}
	callers.Wait()
	if !timer.Stop() {
		p.t.Errorf("a caller had no answer after %v", limit)
	}
	p.Settle()
}

// commitNext commits one more transaction in each process. A request that is held back then finds its version taken.
func (p *groupPlay) commitNext() {
	if p.Trouble.Kind == Outage {
		p.Trouble.end()
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), selfEnding)
	defer cancel()
	for _, g := range p.committers {
		txn, err := g.Begin(ctx)
		if err == nil {
			txn.Actions = []action.Action{p.dataFile(-1)}
			_, err = g.Commit(ctx, txn)
		}
		if err != nil {
			p.t.Errorf("the next call: %v", err)
		}
	}
	p.Trouble.end()
	p.Settle()
}

// landed reports whether a member is committed, by what its caller can find out.
func (p *groupPlay) landed(m *groupMember) bool {
	if m.err != nil && p.Deadline == 0 {
		p.t.Errorf("one silent request has failed the update of %d: %v", m.id, m.err)
	}
	unknown, ok := errors.AsType[*conflict.OutcomeUnknownError](m.err)
	if !ok {
		return m.err == nil
	}
	fate, err := m.committer.Resolve(p.t.Context(), unknown)
	if err != nil || fate != conflict.Landed && fate != conflict.Lost {
		p.t.Errorf("resolving %v: %v, %v", m.err, fate, err)
	}
	return fate == conflict.Landed
}

// play commits the groups, and compares the table with what the callers were told.
func (p *groupPlay) play() {
	p.commit()
	p.commitNext()
	want := map[int64]int{-1: len(p.committers), rivalRow + updated: 1}
	for id := range int64(rivalRow) {
		want[id] = 1
	}
	for _, m := range p.members {
		if p.landed(m) {
			delete(want, m.id)
			want[m.id+updated] = 1
		}
	}
	for _, g := range p.committers {
		g.Close() // deletes the vectors that it takes for unused
	}
	p.Settle()
	if got := p.countIDs(); !maps.Equal(got, want) {
		p.t.Errorf("the table has the ids %v, want %v", got, want)
	}
	p.checkVersions()
}

// checkVersions checks that no member is in the log twice, and that callers were told the right version.
func (p *groupPlay) checkVersions() {
	log := deltalog.Open(p.Healthy, deltalog.Options{})
	head, err := log.Head(p.t.Context())
	p.ok(err)
	versions := map[*groupMember][]int64{}
	for version := range head.Version + 1 {
		commit, err := log.Commit(p.t.Context(), version)
		p.ok(err)
		for _, m := range p.members {
			if conflict.Holds(commit, m.txn.CommitInfo.TxnID()) {
				versions[m] = append(versions[m], version)
			}
		}
	}
	for _, m := range p.members {
		if len(versions[m]) > 1 || m.err == nil && !slices.Contains(versions[m], m.committed.Version) {
			p.t.Errorf("the update of %d is in the versions %v, and its answer is %d, %v",
				m.id, versions[m], m.committed.Version, m.err)
		}
	}
}

// countIDs returns how often the table has each id.
func (p *groupPlay) countIDs() map[int64]int {
	counts := map[int64]int{}
	p.ok(withTable(p.t.Context(), p.Healthy, func(table *deltaskip.Table) error {
		for row, err := range deltaskip.ScanRows[marker](p.t.Context(), table, deltaskip.Query{}) {
			if err != nil {
				return err
			}
			counts[row.ID]++
		}
		return nil
	}))
	return counts
}

// TestGroupsOfChanges plays some cases, unless all are wanted.
func TestGroupsOfChanges(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 2))
	for _, processes := range []int{1, 2} {
		t.Run(fmt.Sprint("processes=", processes), func(t *testing.T) {
			cases := rehearseGroups(t, processes)
			random.Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
			for _, c := range cases[:allcases.Share(12, len(cases))] {
				t.Run(c.String(), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { newGroupPlay(t, c, processes).play() })
				})
			}
		})
	}
}

// rehearseGroups plays the groups without silence, and returns the cases.
func rehearseGroups(t *testing.T, processes int) (cases []Case) {
	synctest.Test(t, func(t *testing.T) {
		p := newGroupPlay(t, Case{}, processes)
		p.play()
		for _, m := range p.members {
			p.ok(m.err)
			if len(conflict.Members(m.committed.Written)) < groupSize || m.committed.Shared != p.offers {
				t.Fatalf("the update of %d has not shared its version as expected: %+v", m.id, m.committed)
			}
		}
		cases = p.Trouble.Cases()
	})
	return cases
}
