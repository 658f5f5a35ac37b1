package conflict

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/cleanup"
	"github.com/deltaskip/deltaskip/internal/base/gather"
)

// GroupOptions configure how transactions of one process are committed together. The zero GroupOptions is valid.
type GroupOptions struct {
	CommitOptions

	// MaxDelay is how long a group of appends waits for more appends. 0 means no wait: appends that arrive while a
	// commit is being written form the next group. Clock measures the delay.
	MaxDelay   time.Duration
	MaxMembers int // per group; 0 means 1000
	MaxBytes   int // per commit of a group with more than one member; 0 means 8 MiB
}

// ErrClosed is returned by a [GroupCommitter] that has been closed.
var ErrClosed = errors.New("conflict: the committer is closed")

// A GroupCommitter commits the transactions of one process one after another, so that they don't race with each other.
// Many goroutines may call Commit. Blind appends that wait together become one version; every other transaction gets a
// version of its own. Transactions are served in order of arrival. Each is checked in memory against those before it,
// and against other writers as by a [Committer].
//
//	Commit ─► prepared by its caller ─► queue ─► append, append, append ─► one version
//	                                             DELETE                 ─► the next one
//	                                             append, …
//
// An invalid or conflicting member doesn't affect the other members of its group. If a caller leaves early, its
// transaction is removed from the queue. If the transaction is being written at that moment, its outcome is unknown to
// the caller.
type GroupCommitter struct {
	c       *Committer
	o       GroupOptions
	queue   gather.Queue[*member]
	absence gather.Absence

	life     context.Context // of the units; ends when Shutdown has run out of time
	abort    context.CancelCauseFunc
	cleanups *cleanup.Owner
}

// NewGroupCommitter is like [NewCommitter] for a group committer. The caller must close it.
func NewGroupCommitter(ctx context.Context, log *deltalog.Log, o GroupOptions) (*GroupCommitter, error) {
	if o.MaxMembers == 0 {
		o.MaxMembers = 1000
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = 8 << 20
	}
	if o.MaxMembers < 0 || o.MaxBytes < 0 || o.MaxDelay < 0 {
		return nil, errors.New("conflict: the limits in GroupOptions must not be negative")
	}
	c, err := NewCommitter(ctx, log, o.CommitOptions)
	if err != nil {
		return nil, err
	}
	if c.watch != nil {
		c.watch.patient = true
	}
	g := &GroupCommitter{c: c, o: o}
	g.life, g.abort = context.WithCancelCause(context.Background())
	g.cleanups = cleanup.NewOwner(g.life)
	g.queue = gather.Queue[*member]{Begin: g.newGroup, Commit: g.commit, Clock: c.o.Clock}
	return g, nil
}

// closeTime is how long Close waits for transactions.
const closeTime = time.Minute

// Close is [GroupCommitter.Shutdown] with a minute for the transactions in the queue.
func (g *GroupCommitter) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	g.Shutdown(ctx)
}

// Shutdown rejects new transactions, and waits until those in the queue have their answers. If ctx ends first, they
// fail with [ErrClosed]; the one that is being written has an unknown outcome. The rest is like [Committer.Close],
// which takes a few seconds at most.
func (g *GroupCommitter) Shutdown(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { g.abort(ErrClosed) })()
	g.queue.Close()
	g.cleanups.Wait()
	g.c.Close()
}

// Commit is like [Committer.Commit]. If ctx ends while the transaction is being written, the error is an
// [*OutcomeUnknownError]. If ctx ends earlier, nothing is written.
func (g *GroupCommitter) Commit(ctx context.Context, txn *Transaction) (Committed, error) {
	if err := g.c.line.Admit(ctx); err != nil {
		return Committed{}, notCommitted(err)
	}
	m, err := g.c.prepare(ctx, txn)
	if err != nil {
		return Committed{}, err
	}
	// All callers wait for a unit, so a long search comes before the queue. The unit then reads only newer commits.
	if g.c.needsSweepSearch(m) && g.c.inDanger(m) {
		_ = g.c.findSweep(ctx, m) // after an error, the unit searches again and reports it
	}
	m.ticket = &ticket{ctx: ctx, done: make(chan struct{}), bytes: len(encode(m.candidate))}
	g.absence.Called(g.c.o.Clock.Now())
	if !g.queue.Join(m) { // another goroutine goes on with commit
		return Committed{}, ErrClosed
	}
	select {
	case <-m.ticket.done:
	case <-ctx.Done():
		err, left := m.ticket.leave()
		if !left {
			break
		}
		g.queue.Leave(m)
		if !errors.Is(err, ErrOutcomeUnknown) || !gather.Stay(ctx, err, m.ticket.done) {
			return Committed{}, err
		}
	}
	return m.committed, m.err
}

// Begin is like [Committer.Begin].
func (g *GroupCommitter) Begin(ctx context.Context) (*Transaction, error) { return g.c.Begin(ctx) }

// Refresh is like [Committer.Refresh].
func (g *GroupCommitter) Refresh(ctx context.Context) error { return g.c.Refresh(ctx) }

// Start is like [Committer.Start].
func (g *GroupCommitter) Start(newest *deltalog.Head) { g.c.Start(newest) }

// Restarts returns how often the committer has found that the log doesn't continue the versions that it knew. It
// distinguishes two kinds of gaps for CommitOptions.Moved, which may call it: unless the number has grown, the
// committer has only skipped commits.
func (g *GroupCommitter) Restarts() int { return g.c.tail.restartCount() }

// Head is like [Committer.Head].
func (g *GroupCommitter) Head() *deltalog.Head { return g.c.Head() }

// SetSize records the Size of a version whose files the caller has counted. Head then has a Size for that version and
// for those after it. SetSize ignores a version that the committer doesn't know.
func (g *GroupCommitter) SetSize(counted *deltalog.Head) { g.c.tail.setSize(counted) }

// Resolve is like [Committer.Resolve].
func (g *GroupCommitter) Resolve(ctx context.Context, e *OutcomeUnknownError) (Fate, error) {
	return g.c.Resolve(ctx, e)
}

// A ticket coordinates a caller with the unit that its transaction is in.
type ticket struct {
	ctx   context.Context
	done  chan struct{} // closed when the member has its answer
	bytes int           // size of the member's own commit

	mu      sync.Mutex
	left    bool
	unknown *OutcomeUnknownError // about the write or offer that has the member; nil if none can take effect
}

// beginWrite marks the member as about to be written. It returns false if the caller has left.
func (t *ticket) beginWrite(write OutcomeUnknownError) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.left {
		return false
	}
	t.unknown = &write
	return true
}

// endWrite records that no write of the member can take effect any more.
func (t *ticket) endWrite() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unknown = nil
}

// deliver passes the answer to the caller, if the caller is still waiting.
func (t *ticket) deliver() {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.done)
}

// leave ends the caller's wait, unless the answer has arrived. No further version or offer will have the member. It
// still gets its answer if it is being written.
func (t *ticket) leave() (err error, left bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-t.done:
		return nil, false
	default:
	}
	t.left = true
	if t.unknown != nil {
		t.unknown.Err = t.ctx.Err()
		return t.unknown, true
	}
	return notCommitted(t.ctx.Err()), true
}

// newGroup admits a transaction that must be committed alone, or a run of appends.
func (g *GroupCommitter) newGroup() gather.Group[*member] {
	g.AwaitInterval(0)
	var f folding
	var ended bool
	admit := func(m *member) (joins, complete bool) {
		if ended || !f.takes(m, g.o.MaxBytes) {
			ended = true
			return false, true
		}
		f.add(m)
		ended = len(f.members) == g.o.MaxMembers || !foldable(m)
		return true, ended
	}
	return gather.Group[*member]{Admit: admit, Delay: g.o.MaxDelay}
}

// commit commits a group. Only the committer limits how long it tries, not a caller's context, because a unit belongs
// to many callers.
func (g *GroupCommitter) commit(members []*member) gather.Outcome[*member] {
	id := members[0].candidate.info.TxnID()
	if len(members) > 1 {
		id = g.c.o.NewID()
		for _, m := range members {
			m.candidate.ids = append(m.candidate.ids, id)
		}
	}
	u := g.c.unit(id, members...)
	u.commit(g.cleanups.Adopt(g.life))
	took := u.pacer.WriteTime
	return gather.Outcome[*member]{Took: took, Away: g.absence.Answered(len(members), took, g.c.o.Clock.Now())}
}

// Validate returns the error with which [GroupCommitter.Commit] would reject a transaction before its first attempt,
// such as a table feature that this writer doesn't support. It writes nothing, and doesn't look for conflicts.
func (g *GroupCommitter) Validate(ctx context.Context, txn *Transaction) error {
	_, err := g.c.prepare(ctx, txn)
	return err
}

// foldable reports whether a transaction may share a version with others. It must be a blind append of new data that
// changes nothing else.
func foldable(m *member) bool {
	t := m.candidate
	return t.blind && !t.txn.OwnVersion && !slices.ContainsFunc(t.actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return !a.DataChange // one commit must not mix true and false
		case *action.Txn:
			return false
		case *action.DomainMetadata:
			return a.Domain != rowTrackingDomain
		}
		return true
	})
}

// A folding describes the members that a group has so far.
type folding struct {
	members  []*member
	table    string            // id of the table
	outdated bool              // the same for every member
	paths    map[dataFile]bool // paths of the added files
	appIDs   map[string]bool
	bytes    int
}

// takes reports whether a member may join the group. The group must remain valid as one commit, and the member must not
// miss a change by an earlier member.
func (f *folding) takes(m *member, maxBytes int) bool {
	if len(f.members) == 0 {
		return true
	}
	if !foldable(f.members[0]) || !foldable(m) || m.candidate.txn.tableID() != f.table || m.outdated != f.outdated ||
		f.bytes+m.ticket.bytes > maxBytes {
		return false
	}
	if string(m.candidate.info.Get("userMetadata")) != string(f.members[0].candidate.info.Get("userMetadata")) {
		return false // the commit has room for one text
	}
	if slices.ContainsFunc(m.candidate.appIDs, func(id string) bool { return f.appIDs[id] }) {
		return false
	}
	return !slices.ContainsFunc(m.candidate.actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return f.paths[dataFileOf(a.Path)]
		case *action.Txn:
			return f.appIDs[a.AppID]
		}
		return false
	})
}

func (f *folding) add(m *member) {
	if f.paths == nil {
		f.paths, f.appIDs = map[dataFile]bool{}, map[string]bool{}
	}
	f.table, f.outdated = m.candidate.txn.tableID(), m.outdated
	f.members = append(f.members, m)
	f.bytes += m.ticket.bytes
	for _, a := range m.candidate.actions {
		switch a := a.(type) {
		case *action.Add:
			f.paths[dataFileOf(a.Path)] = true
		case *action.Txn:
			f.appIDs[a.AppID] = true
		}
	}
}

// foldMembers combines blind appends into one transaction. A member may be behind, because a listing was. Its next
// version then exists already: that version is tried, and then read.
func foldMembers(id string, members []*member) (*candidate, error) {
	// Any member's view of the table would do, but the one with the latest read version is the most recent.
	newest := members[0].candidate
	for _, m := range members {
		if m.candidate.txn.ReadVersion > newest.txn.ReadVersion {
			newest = m.candidate
		}
	}
	t := *newest
	t.next = nextOf(members)
	t.info, t.actions = &action.CommitInfo{}, nil
	t.ids, t.appIDs = []string{id}, nil
	var all []*candidate
	records := map[string]int64{}
	for _, m := range members {
		all = append(all, m.candidate)
		t.appIDs = append(t.appIDs, m.candidate.appIDs...)
		t.mark = max(t.mark, m.candidate.mark)
		t.ids = append(t.ids, m.candidate.ids[0])
		maps.Copy(records, m.candidate.records)
		for _, a := range m.candidate.actions {
			if d, ok := a.(*action.DomainMetadata); !ok || d.Domain != rowTrackingDomain {
				t.actions = append(t.actions, a)
			}
		}
	}
	describeGroup(t.info, t.ids[1:], all)
	t.info.SetString("txnId", id)
	t.records = records
	return &t, t.countRows()
}

// describeGroup writes the commitInfo of several transactions: the fields on which all agree, the sums of their
// operationMetrics, and the given transaction ids.
func describeGroup(info *action.CommitInfo, ids []string, members []*candidate) {
	for _, f := range members[0].info.Fields {
		if !slices.ContainsFunc(members, func(t *candidate) bool {
			return string(t.info.Get(f.Name)) != string(f.Value)
		}) {
			info.Set(f.Name, f.Value)
		}
	}
	pick := func(name string, get func(*action.CommitInfo) *int64, of func([]int64) int64) {
		var values []int64
		for _, t := range members {
			if v := get(t.info); v != nil {
				values = append(values, *v)
			}
		}
		if values != nil {
			info.SetInt(name, of(values))
		}
	}
	pick("timestamp", (*action.CommitInfo).Timestamp, slices.Max)
	pick("inCommitTimestamp", (*action.CommitInfo).InCommitTimestamp, slices.Max)
	pick("readVersion", (*action.CommitInfo).ReadVersion, slices.Min)
	switch {
	case info.Operation() != "":
	case members[0].blind:
		info.SetString("operation", "WRITE")
	default:
		info.SetString("operation", "MERGE") // the operation that may do anything to rows
		info.Set("operationParameters", nil)
	}
	if info.Get("operationParameters") == nil {
		info.Set("operationParameters", []byte("{}"))
	}
	// Readers rely on the tag being true only if it holds for every member.
	for _, value := range []string{"true", "false"} {
		n := 0
		for _, t := range members {
			if t.info.Tags()[rowTrackingPreservedTag] == value {
				n++
			}
		}
		if n == len(members) || n > 0 && value == "false" {
			setTag(info, rowTrackingPreservedTag, value)
		}
	}
	if len(members) > 1 {
		info.Set("operationMetrics", sumMetrics(members))
	}
	list, _ := json.Marshal(ids) // strings always marshal
	info.Set(membersKey, list)
}

// sumMetrics returns the operationMetrics of a group, or nil if there are none. It has the sums of the counts that all
// members report. Other metrics, such as times, don't add up.
func sumMetrics(members []*candidate) []byte {
	var sums map[string]string
	for i, t := range members {
		var metrics map[string]string
		if json.Unmarshal(t.info.Get("operationMetrics"), &metrics) != nil {
			return nil
		}
		if i == 0 {
			sums = maps.Clone(metrics)
		}
		for name := range sums {
			n, err := strconv.ParseUint(metrics[name], 10, 50) // small enough for the sum to fit
			if err != nil || !strings.HasPrefix(name, "num") {
				delete(sums, name)
			} else if i > 0 {
				sum, _ := strconv.ParseUint(sums[name], 10, 64)
				sums[name] = strconv.FormatUint(sum+n, 10)
			}
		}
	}
	if len(sums) == 0 {
		return nil
	}
	text, _ := json.Marshal(sums) // strings always marshal
	return text
}
