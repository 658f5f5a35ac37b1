package conflict

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/vectorized"
)

// IndexOptions configure an [Index]. The zero value works.
type IndexOptions struct {
	// MaxBytes limits what the index keeps in memory; 0 means 256 MiB. With a negative limit, it keeps no files. The
	// limit affects only speed. While the index takes up a newer checkpoint, it may hold twice as much.
	// A maintenance.Schedule of the same log writes checkpoints often enough for the limit.
	//
	// A store that reads files whole, such as one from [logstore.FromKV], also needs room for the checkpoint's files.
	MaxBytes int64
	// Observer receives a [Scanned] for each selection that had to scan. Without one, the index logs a single warning
	// to slog if MaxBytes is too low.
	Observer Observer
	// SharedLimit bounds the index together with other tables; it may be nil. With it, a MaxBytes of 0 means half of
	// that limit.
	SharedLimit *SharedLimit `json:"-"`
}

// An Index follows the log of a table, begins transactions, and selects their files. It keeps the bounds of the columns
// that reads use in memory. So after the first selection, each costs about as much as the files that it finds.
//
// An Index never writes. It is safe for concurrent use, so open one for each table, and keep it. Call Close when done.
type Index struct {
	log     *deltalog.Log
	name    string // for profiles; empty means the table's own
	memory  *budget.Account
	hazards *hazards.Record // of the log, for its committers
	files   *fileindex.Index
	polls   *gather.Reads[struct{}, pollResult] // of the log

	mu       sync.Mutex
	head     *deltalog.Head
	jumps    int   // how often head was read from the log instead of moved on by commits
	supplied int64 // the newest version that Supply has named
	// How many commits the last poll has found, and the poll before it.
	foundLast, foundBefore int
}

// OpenIndex reads the newest version of a table, without its files. Once it has returned, canceling ctx doesn't affect
// the index.
func OpenIndex(ctx context.Context, log *deltalog.Log, o IndexOptions) (_ *Index, err error) {
	defer host.Recover(&err)
	if log == nil {
		return nil, errors.New("conflict: an index needs a log: pass the result of deltalog.Open")
	}
	ctx, explain := TrackCall(ctx, hedge.Requests(log.Guarded()))
	defer explain(&err)
	x := &Index{log: log, memory: o.SharedLimit.shared().Table(0, o.MaxBytes).Files}
	x.hazards = &log.SharedState().Hazards
	x.head, err = log.Head(ctx)
	if err == nil && !x.head.ListsBatches() { // programs may read the batches from Head before any Begin
		x.head, err = log.WithBatches(ctx, x.head)
	}
	if err != nil {
		return nil, fmt.Errorf("opening an index: %w", err)
	}
	x.name = labels.Name(ctx)
	// After Skip, unlike Begin, a committer checks files from before this moment even if the store's clock is wrong.
	x.hazards.Skip(x.head.Version, x.head.Metadata, x.head.Timestamp())
	x.polls = &gather.Reads[struct{}, pollResult]{Read: x.poll, Opened: host.Detach(ctx)}
	x.files = fileindex.New(ctx, log, fileindex.Options{
		Memory: x.memory, Head: x.Head, Scanned: o.scanReporter(log), Warn: x.warn,
	})
	return x, nil
}

// Close frees the memory of the index, and ends its work in the background. Later selections scan the log.
func (x *Index) Close() {
	x.files.Close()
	x.log.SharedState().Strays.Evict()
}

// Head returns the newest version that the index has seen in the log, without a request.
func (x *Index) Head() *deltalog.Head {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.head
}

// Bytes returns about how much memory the index keeps.
func (x *Index) Bytes() int64 { return x.memory.Used() }

// An origin names a stretch of commits that an index has followed one by one.
type origin struct {
	index *Index
	jumps int
}

func (x *Index) origin() origin {
	x.mu.Lock()
	defer x.mu.Unlock()
	return origin{index: x, jumps: x.jumps}
}

// Begin returns a transaction that reads the newest version, filled in as by [Transaction.ReadFrom]. It takes one round
// trip, and a second one if the log has new commits that the index didn't expect.
//
// Calls that wait together share one poll of the log. That poll begins after the calls, so a transaction sees every
// commit that was acknowledged before its Begin. A call may first have to wait for the poll that is under way.
//
// The transaction's Protocol, its Metadata and the values of its Txns are the index's own objects, which all its
// transactions share. Don't change them: to alter the table, put a changed copy into Actions.
func (x *Index) Begin(ctx context.Context) (_ *Transaction, err error) {
	ctx, explain := TrackCall(ctx, hedge.Requests(x.log.Guarded()))
	defer explain(&err)
	defer host.Recover(&err)
	ctx, end := labels.Begin(ctx, labels.Select, x.name, x.Head().Metadata)
	defer end()
	const polls = true
	confirmation := x.log.SharedState().ExpectCommit(polls)
	newest, err := x.polls.Do(ctx, struct{}{})
	if err != nil {
		return nil, fmt.Errorf("reading the newest version: %w", err)
	}
	txn := &Transaction{}
	if err := txn.readHead(x.log.ForSelection(newest.head)); err != nil {
		return nil, err
	}
	txn.origin = origin{index: x, jumps: newest.jumps}
	txn.removes = removesUpTo(x.log, txn.ReadVersion)
	txn.confirmation = confirmation
	return txn, nil
}

// SelectFiles is like [Transaction.SelectFiles], for the version that the transaction reads. That need not be the
// newest one, but a version from before the index's checkpoint takes a scan of the log.
//
// The transaction may also come from a [Committer], or from [Transaction.ReadFrom]. The index then polls the log
// first. The error matches [deltalog.ErrReplaced] if the table has been recreated, or restored from a backup.
func (x *Index) SelectFiles(ctx context.Context, txn *Transaction, read Read) (_ []*action.Add, err error) {
	ctx, explain := TrackCall(ctx, hedge.Requests(x.log.Guarded()))
	defer explain(&err)
	defer host.Recover(&err)
	if txn == nil || txn.head == nil || txn.Metadata == nil || txn.ReadVersion != txn.head.Version {
		return nil, invalid("to select files, pass a transaction from Begin, and don't change its ReadVersion")
	}
	at := txn.head
	ctx, end := labels.Begin(ctx, labels.Select, x.name, at.Metadata)
	defer end()
	return txn.selectFiles(at.Metadata, read, func(p *vectorized.Program) ([]fileindex.Match, error) {
		if txn.origin.index != x {
			if _, err := x.polls.Do(ctx, struct{}{}); err != nil {
				return nil, err
			}
		}
		matches, err := x.files.Select(ctx, fileindex.Version{Number: at.Version, TableID: at.Metadata.ID}, p)
		if err == nil {
			err = x.confirmHistory(ctx, txn)
		}
		return matches, err
	})
}

// Listing is like SelectFiles for a transaction from this index's Begin, but selects no files yet.
func (x *Index) Listing(txn *Transaction, read Read) (fileindex.Listing, error) {
	at := txn.head
	program, err := CompileReads(at.Metadata, txn.Env, []Read{read}, vectorized.Options{})
	if err != nil {
		return nil, err
	}
	confirm := func(ctx context.Context) error { return x.confirmHistory(ctx, txn) }
	return x.files.Listing(fileindex.Version{Number: at.Version, TableID: at.Metadata.ID}, program, confirm), nil
}

// confirmHistory returns an error if the index may have selected from another history with the same numbers.
func (x *Index) confirmHistory(ctx context.Context, txn *Transaction) error {
	if txn.origin == x.origin() {
		return nil
	}
	return x.log.CheckNotReplaced(ctx, txn.head)
}
