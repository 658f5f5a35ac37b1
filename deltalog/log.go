package deltalog

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// Dir is the folder of the log.
const Dir = "_delta_log"

// CommitName returns the name of the commit file of a version.
func CommitName(version int64) string { return fmt.Sprintf("%s/%020d.json", Dir, version) }

// Options control how a log is read. The zero value works.
type Options struct {
	Workers        int // goroutines that read and decode in parallel; 0 means GOMAXPROCS, up to 8
	MaxActionBytes int // bytes of one line of a commit; 0 means 64 MiB. A longer line is an error.
	// MaxCommitBytes limits a commit that is read as a whole (Log.Commit, not snapshots); 0 means 1 GiB. A larger
	// one is an error. So committers and tables refuse to write a larger one, with an error that matches
	// [action.ErrLimit]. Give all programs that use a table the same limit.
	MaxCommitBytes int64
	Checkpoint     checkpoint.Options
}

func (o Options) withDefaults() Options {
	if o.Workers <= 0 {
		o.Workers = ordered.Decoders()
	}
	if o.MaxCommitBytes <= 0 {
		o.MaxCommitBytes = 1 << 30
	}
	if o.Checkpoint.Workers <= 0 {
		o.Checkpoint.Workers = o.Workers
	}
	return o
}

// A Log is the log of one table. It caches no versions and no files, and is safe for concurrent use. Indexes,
// committers and maintenance that use the same Log share what they learn, such as that a commit was overwritten.
type Log struct {
	given      logstore.Store
	store      logstore.Store // given, with a guard against slow requests
	o          Options
	arbitrated bool // the store is a [storekind.Arbiter]

	state *tablestate.State
}

// Open returns the log of the table in a store. It doesn't read anything yet. The log gives up requests that make no
// progress, and sends stragglers again, so keep it for as long as you use the table.
func Open(store logstore.Store, o Options) *Log {
	arbitrated := storekind.ArbiterOf(store) != nil
	return &Log{
		given: store, store: hedge.Store(store), o: o.withDefaults(), arbitrated: arbitrated,
		state: tablestate.New(store),
	}
}

// WithOptions returns a log that reads with other options, and shares its store and its state with l.
func (l *Log) WithOptions(o Options) *Log {
	other := *l
	other.o = o.withDefaults()
	return &other
}

// SharedState returns what the users of the log know together. Callers that read nothing may have a nil log, and
// share nothing.
func (l *Log) SharedState() *tablestate.State {
	if l == nil || l.state == nil {
		return tablestate.New(nil)
	}
	return l.state
}

// Store returns the store that contains the log, as it was passed to [Open].
func (l *Log) Store() logstore.Store { return l.given }

// Guarded returns the store as the log uses it: its requests always end, and its stragglers are sent again.
func (l *Log) Guarded() logstore.Store { return l.store }

// Options returns the options of the log, with the defaults filled in.
func (l *Log) Options() Options { return l.o }

// A CommitFile is a commit in a listing.
type CommitFile struct {
	Version int64
	Entry   logstore.Entry
}

// Since lists the commits after a version, in order. If a commit is missing between them, or right after the given
// version, the error is a [GapError]. Writers should use [Log.After].
func (l *Log) Since(ctx context.Context, version int64) ([]CommitFile, error) {
	return withoutGaps(func() ([]CommitFile, error) {
		ls, err := l.listNew(ctx, version+1)
		if err != nil {
			return nil, err
		}
		return ls.after(version)
	})
}

// TrustedSince is like [Log.Since], but a commit in doubt counts as missing: see place_doubt.go.
func (l *Log) TrustedSince(ctx context.Context, version int64) ([]CommitFile, error) {
	return withoutGaps(func() ([]CommitFile, error) {
		ls, err := l.listNew(ctx, l.listFrom(version+1, version))
		if err != nil {
			return nil, err
		}
		return l.trustedAfter(ctx, ls, version)
	})
}

// After is like [Log.Since], for a transaction that read the given version, maybe long ago. If the log no longer has
// that version or a later one, the error is a [GapError]. A commit also counts as missing if it may have been written
// after a clean-up freed its name: see [Log.Locate]. Such a commit isn't part of the table, and the one that it
// replaced is gone.
func (l *Log) After(ctx context.Context, version int64) ([]CommitFile, error) {
	if version < 0 {
		return l.TrustedSince(ctx, version)
	}
	_, commits, err := l.listAfter(ctx, version)
	return commits, err
}

// AfterWithHead is like [Log.After], for a caller that may skip the commits if they are many. head is like [Log.Head],
// but uses the same listing if that has a checkpoint. The version must not be negative.
func (l *Log) AfterWithHead(
	ctx context.Context, version int64,
) (commits []CommitFile, head func(context.Context) (*Head, error), err error) {
	ls, commits, err := l.listAfter(ctx, version)
	if err != nil || len(ls.checkpoints) == 0 {
		return commits, l.Head, err
	}
	head = func(ctx context.Context) (*Head, error) {
		return buildVersion(ctx, l, nil, hint{version: ls.checkpoints[0].version, listed: ls}, l.head)
	}
	return commits, head, nil
}

// listAfter is like [Log.After]. It also returns the listing, which includes the version itself.
func (l *Log) listAfter(ctx context.Context, version int64) (ls *listing, later []CommitFile, err error) {
	later, err = withoutGaps(func() (_ []CommitFile, err error) {
		ls, err = l.listNew(ctx, l.listFrom(version, version))
		if err != nil {
			return nil, err
		}
		if newest, _ := ls.newest(); newest < version {
			return nil, &GapError{Version: version, Missing: []Range{{version, version}}}
		}
		return l.trustedAfter(ctx, ls, version)
	})
	return ls, later, err
}

// after returns the commits after a version. The listing must include all of them.
func (ls *listing) after(version int64) ([]CommitFile, error) {
	newest, ok := ls.newest()
	if !ok || newest <= version {
		return nil, nil
	}
	// A checkpoint also counts as a newer version.
	if missing := gaps(between(ls.commits, version+1, newest), version+1, newest); missing != nil {
		last := missing[len(missing)-1].Last
		return nil, &GapError{
			Version: newest, Missing: missing, CleanedUp: len(ls.checkpoints) > 0 && ls.checkpoints[0].version >= last,
		}
	}
	return between(ls.commits, version+1, newest), nil
}
