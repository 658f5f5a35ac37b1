package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrUnrelated reports that two logs have no common version, so they are not copies of one table.
var ErrUnrelated = errors.New("the logs have no version in common")

// A Branch is the result of comparing a table with a diverged copy of its log: can the commits of the copy follow those
// of the table?
type Branch struct {
	Base  int64 // the last version that both have in common
	Table int64 // the table's newest version
	// Isolation is the level that the branch's commits are judged at: what the table asks for at Base, or Serializable
	// if that would excuse a commit of the table as a blind append that may not be one.
	Isolation conflict.Isolation
	Commits   []Followed // the branch's after Base, by version
}

// Mergeable returns the number of commits of the branch, from the first on, that can follow the newest version of the
// table.
func (b *Branch) Mergeable() int {
	for i, c := range b.Commits {
		if c.Outcome != conflict.Clear {
			return i
		}
	}
	return len(b.Commits)
}

// A Followed is a commit of a branch, and the verdict on whether it can follow the commits of the table.
type Followed struct {
	Commit conflict.WinnerInfo
	Reads  Reads
	Verdict
}

// Merge checks each commit that a branch got since it diverged against the commits that the table got since then. In a
// merged log, the commits of the branch would follow those of the table. Merge writes nothing. The caller declares what
// the commits read (Options.BranchReads), because a predicate in the log is written for people and proves nothing. Two
// kinds of commits need no declaration: a blind append by an engine that tracks reads read nothing, and a commit that
// only rearranged rows read the files that it removed. Without a declaration, any other commit counts as having read
// the whole table. Options.To is ignored.
func Merge(ctx context.Context, table, branch *deltalog.Log, mode conflict.Mode, o Options) (*Branch, error) {
	o = o.withDefaults()
	base, err := forkOf(ctx, table, branch, o)
	if err != nil {
		return nil, err
	}
	read, err := table.Snapshot(ctx, deltalog.SnapshotOptions{Version: &base})
	if err != nil {
		return nil, err
	}
	defer read.Close()
	m := merger{o: o, read: read}
	if m.schema, err = read.Table(); err != nil {
		return nil, err
	}
	if m.named, err = newNamedReads(ctx, o.BranchReads, read, m.env(), o); err != nil {
		return nil, fmt.Errorf("what the branch read: %w", err)
	}
	cache := conflict.NewWinnerCache(0)
	defer cache.Close()
	if m.checker, err = conflict.NewChecker(table, conflict.Options{
		Mode: mode, Table: o.Table, Cache: cache, Workers: o.Workers, PartitionZone: o.Zone,
	}); err != nil {
		return nil, err
	}
	return m.run(ctx, table, branch, base)
}

// forkOf returns the last version up to which two logs hold the same commits.
func forkOf(ctx context.Context, table, branch *deltalog.Log, o Options) (int64, error) {
	o.To = nil
	ours, err := list(ctx, table, o)
	if err != nil {
		return 0, err
	}
	theirs, err := list(ctx, branch, o)
	if err != nil {
		return 0, err
	}
	first := max(ours.base.version, theirs.base.version)
	last := min(ours.base.version+int64(len(ours.files)), theirs.base.version+int64(len(theirs.files)))
	var versions []int64
	for v := first; v <= last; v++ {
		versions = append(versions, v)
	}
	firstMissing := false // both logs may begin with a checkpoint
	same := func(ctx context.Context, version int64) (bool, error) {
		equal, err := sameFile(ctx, table.Guarded(), branch.Guarded(), deltalog.CommitName(version))
		if version == first && errors.Is(err, logstore.ErrNotFound) {
			firstMissing = true
			return true, nil
		}
		return equal, err
	}
	base := first - 1
	o.Step("commits compared", len(versions))
	for equal, err := range ordered.Map(ctx, o.Workers, ordered.Items(versions), same, nil) {
		if err != nil {
			return 0, err
		}
		if !equal {
			break
		}
		o.Progress()
		base++
	}
	if base < first || base == first && firstMissing {
		return 0, fmt.Errorf("%w: they already differ in version %d", ErrUnrelated, base+1)
	}
	return base, nil
}

// sameFile reports whether two stores hold the same bytes under a name.
func sameFile(ctx context.Context, a, b logstore.Store, name string) (bool, error) {
	x, err := a.Open(ctx, name)
	if err != nil {
		return false, err
	}
	defer x.Close() // only read: nothing is lost when closing fails
	y, err := b.Open(ctx, name)
	if err != nil {
		return false, err
	}
	defer y.Close()
	if x.Size() != y.Size() {
		return false, nil
	}
	const step = 1 << 20
	p := make([]byte, min(x.Size(), step))
	q := make([]byte, min(x.Size(), step))
	for offset := int64(0); offset < x.Size(); offset += step {
		n := min(x.Size()-offset, step)
		if _, err := x.ReadAt(p[:n], offset); err != nil && err != io.EOF {
			return false, err
		}
		if _, err := y.ReadAt(q[:n], offset); err != nil && err != io.EOF {
			return false, err
		}
		if !bytes.Equal(p[:n], q[:n]) {
			return false, nil
		}
	}
	return true, nil
}

// A merger checks the commits of a branch one after the other.
type merger struct {
	o       Options
	checker *conflict.Checker
	read    *deltalog.Snapshot // that the branch began from
	schema  *schema.Table
	named   *namedReads // nil if the caller named none
}

// env is the environment of the caller's predicates. It has no current time: it is unknown when the commits evaluated
// now().
func (m *merger) env() predicate.Env { return predicate.Env{Zone: m.o.Zone} }

// reads returns what a commit of the branch counts as having read.
func (m *merger) reads(c *deltalog.Commit) (Reads, error) {
	estimate, err := readsOf(c, m.schema, m.env())
	if err != nil {
		return Reads{}, err
	}
	reads := proven(c, estimate)
	if m.named != nil && reads.Source != Nothing && reads.Source != Files {
		reads = Reads{Source: Named, Predicate: m.named.text}
	}
	return reads, nil
}

func (m *merger) run(ctx context.Context, table, branch *deltalog.Log, base int64) (*Branch, error) {
	winners, err := table.Since(ctx, base)
	if err != nil {
		return nil, err
	}
	files, err := branch.Since(ctx, base)
	if err != nil {
		return nil, err
	}
	b := &Branch{Base: base, Table: base + int64(len(winners))}
	if b.Isolation, err = m.isolation(ctx, table, winners); err != nil {
		return nil, err
	}
	read := func(ctx context.Context, f deltalog.CommitFile) (*deltalog.Commit, error) {
		return branch.Commit(ctx, f.Version)
	}
	m.o.Step("commits checked", len(files))
	for c, err := range ordered.Map(ctx, m.o.Workers, ordered.Items(files), read, nil) {
		if err != nil {
			return nil, err
		}
		f, err := m.follow(ctx, c, b)
		if err != nil {
			return nil, err
		}
		b.Commits = append(b.Commits, f)
		m.o.Progress()
	}
	return b, nil
}

// isolation returns the isolation level for the check. WriteSerializable ignores files that blind appends added, so
// every winner that is marked as a blind append must be proven to be one.
func (m *merger) isolation(
	ctx context.Context, table *deltalog.Log, winners []deltalog.CommitFile,
) (conflict.Isolation, error) {
	asked := conflict.TableIsolation(m.read.Metadata)
	if asked.Level != conflict.WriteSerializable {
		return asked, nil
	}
	read := func(ctx context.Context, f deltalog.CommitFile) (*deltalog.Commit, error) {
		return table.Commit(ctx, f.Version)
	}
	for c, err := range ordered.Map(ctx, m.o.Workers, ordered.Items(winners), read, nil) {
		if err != nil {
			return asked, err
		}
		if conflict.InfoOf(c).BlindAppend && !readNothing(c) {
			return conflict.Isolation{
				Source: fmt.Sprintf("version %d may not be a blind append, although its commitInfo says so", c.Version),
			}, nil
		}
	}
	return asked, nil
}

// follow checks one commit. It only returns errors of the context; errors of the commit are in the verdict.
func (m *merger) follow(ctx context.Context, c *deltalog.Commit, b *Branch) (Followed, error) {
	f := Followed{Commit: conflict.InfoOf(c)}
	reads, err := m.reads(c)
	f.Reads = reads
	if err != nil {
		f.Err = err
		return f, nil
	}
	txn, err := transaction(c, reads, m.env())
	if err == nil {
		txn.Isolation = &b.Isolation
		if reads.Source != Files {
			txn.Actions = changing(txn.Actions)
		}
		if reads.Source == Named {
			txn.Reads = m.named.reads
			txn.ReadFiles = append(txn.ReadFiles, m.named.files...)
		}
		err = readFrom(txn, m.read)
	}
	if err != nil {
		f.Err = err
		return f, nil
	}
	result, err := m.checker.Check(ctx, txn, b.Table)
	if ctx.Err() != nil {
		return f, ctx.Err()
	}
	f.Verdict = Verdict{Outcome: result.Outcome, Conflict: result.Conflict, Err: err}
	return f, nil
}
