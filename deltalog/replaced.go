package deltalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrReplaced means that the log no longer continues a version that was read from it. Its folder has another table or
// none, or the log was restored from a backup.
var ErrReplaced = errors.New("the table was deleted or replaced")

// CheckNotReplaced returns an error that matches [ErrReplaced] if the log is no longer the one that a head was read
// from. It usually takes one request.
func (l *Log) CheckNotReplaced(ctx context.Context, known *Head) error {
	return l.checkNotReplaced(ctx, known, l.continuesTable)
}

// CheckWritable is like [Log.CheckNotReplaced] for a caller that is about to write. It also fails if the head's commit
// is missing, although no checkpoint covers it. The later commits then stem from writers that haven't noticed a drop.
func (l *Log) CheckWritable(ctx context.Context, known *Head) error {
	return l.checkNotReplaced(ctx, known, func(ctx context.Context, known *Head) (bool, error) {
		newest, err := l.Head(ctx)
		isKnown := func(r Range) bool { return r.First <= known.Version && known.Version <= r.Last }
		if gap, ok := errors.AsType[*GapError](err); ok && !gap.CleanedUp && slices.ContainsFunc(gap.Missing, isKnown) {
			return false, nil
		}
		return isSameTable(known, newest, err)
	})
}

// checkNotReplaced calls continues if the commit of a head doesn't decide.
func (l *Log) checkNotReplaced(
	ctx context.Context, known *Head, continues func(context.Context, *Head) (bool, error),
) error {
	// Version numbers prove nothing, and neither do sizes: a program that fills a table again writes commits of the
	// same lengths. So it compares the head's commit. If that leaves it open, as after a clean-up, the id of the table
	// decides.
	verdict, err := l.compareCommit(ctx, known)
	same := verdict == ledger.Same
	if err == nil && verdict == ledger.Unknown {
		same, err = continues(ctx, known)
	}
	if err != nil || same {
		return err
	}
	return replaced(known.Version)
}

func replaced(version int64) error {
	return fmt.Errorf("the log no longer has version %d as it was read: %w", version, ErrReplaced)
}

// compareCommit compares the commit of a head with the one that the log has now.
func (l *Log) compareCommit(ctx context.Context, known *Head) (ledger.Verdict, error) {
	if known.Entry.Name == "" {
		return ledger.Unknown, nil
	}
	l = l.Uncached()
	file := CommitFile{known.Version, known.Entry}
	file.Entry.Name = CommitName(known.Version)
	before := ledger.OfEntry(known.Entry).WithTxnID(known.TxnID).WithText(known.hash)
	for _, fetch := range l.fetchesFor(known) {
		now, err := fetch(ctx, file)
		switch {
		case errors.Is(err, logstore.ErrNotFound):
			return ledger.Unknown, nil
		case errors.Is(err, logstore.ErrTooLarge): // it was smaller
			return ledger.Different, nil
		case err != nil:
			return ledger.Unknown, err
		}
		verdict := ledger.Compare(before, now)
		if verdict == ledger.Different { // the head may have come from a checksum file, and the next one must not
			l.state.Ledger.Suspect(known.Version)
			l.forgetVersion(ctx, known.Version)
		}
		if verdict != ledger.Unknown {
			return verdict, nil
		}
	}
	l.state.Ledger.EntriesVary.Store(true)
	return ledger.Unknown, nil
}

// largeCommit is the size from which a commit is read again only if nothing else decides. Every query pays for that.
const largeCommit = 32 << 10

// A fingerprintFetch asks the store about a commit.
type fingerprintFetch func(context.Context, CommitFile) (ledger.Fingerprint, error)

// fetchesFor returns the requests that may decide about the commit of a head, the cheapest first. The head's entry
// stems from a download or from a listing, and may match only the same kind.
func (l *Log) fetchesFor(known *Head) []fingerprintFetch {
	large := known.Entry.Size >= largeCommit
	switch {
	case known.hash != 0 && !large && known.TxnID == "":
		return []fingerprintFetch{l.openFingerprint, l.readFingerprint}
	case known.hash != 0 && !large:
		return []fingerprintFetch{l.readFingerprint}
	case known.TxnID != "" && large && known.Entry.ETag != "" && storekind.IsRemote(l.store):
		return []fingerprintFetch{l.openFingerprint, l.infoFingerprint}
	case known.TxnID != "":
		return []fingerprintFetch{l.infoFingerprint}
	case known.hash != 0:
		return []fingerprintFetch{l.openFingerprint, l.listFingerprint, l.readFingerprint}
	}
	return []fingerprintFetch{l.openFingerprint, l.listFingerprint}
}

func (l *Log) readFingerprint(ctx context.Context, c CommitFile) (ledger.Fingerprint, error) {
	opened, err := l.openCommit(ctx, c)
	if err != nil {
		return ledger.Fingerprint{}, err
	}
	defer opened.close()
	return opened.fingerprint()
}

func (l *Log) infoFingerprint(ctx context.Context, c CommitFile) (ledger.Fingerprint, error) {
	info, _, err := l.infoAndEntry(ctx, c)
	return ledger.OfInfo(info), err
}

func (l *Log) openFingerprint(ctx context.Context, c CommitFile) (ledger.Fingerprint, error) {
	opener, ok := l.store.(logstore.TailOpener)
	if !ok || c.Entry.Size < largeCommit {
		entry, err := l.entryOf(ctx, c.Entry.Name)
		return ledger.OfEntry(entry), err
	}
	f, _, err := opener.OpenTail(ctx, c.Entry.Name, 1)
	if err != nil {
		return ledger.Fingerprint{}, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	return ledger.OfEntry(f.Entry()), nil
}

func (l *Log) listFingerprint(ctx context.Context, c CommitFile) (ledger.Fingerprint, error) {
	ls, err := l.listBetween(ctx, c.Version, c.Version)
	if err != nil || len(ls.commits) == 0 {
		return ledger.Fingerprint{}, err
	}
	return ledger.OfEntry(ls.commits[0].Entry), nil
}

func (l *Log) entryOf(ctx context.Context, name string) (logstore.Entry, error) {
	f, err := l.store.Open(ctx, name)
	if err != nil {
		return logstore.Entry{}, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	return f.Entry(), nil
}

// continuesTable reports whether the newest version belongs to the table of a head, and is not older than it.
func (l *Log) continuesTable(ctx context.Context, known *Head) (bool, error) {
	if known.Metadata == nil { // there is nothing to compare
		return true, nil
	}
	newest, err := l.Head(ctx)
	return isSameTable(known, newest, err)
}

// isSameTable is [Log.continuesTable], given the results of [Log.Head].
func isSameTable(known, newest *Head, err error) (bool, error) {
	switch {
	case errors.Is(err, ErrNoTable):
		return false, nil
	case unreadable(err): // this proves nothing, and callers that need the damaged part get their own errors
		return true, nil
	case err != nil:
		return false, err
	}
	return newest.Version >= known.Version && newest.Metadata.ID == known.Metadata.ID, nil
}

// headIfReadable is like [Log.Head], for callers that also work on a table which can't be opened. It returns nil for
// such a table.
func (l *Log) headIfReadable(ctx context.Context) (*Head, error) {
	h, err := l.Head(ctx)
	if unreadable(err) {
		return nil, nil
	}
	return h, err
}

// unreadable reports whether an error is about what the log contains, and not about the store.
func unreadable(err error) bool {
	for _, cause := range []error{
		ErrNoTable, ErrNoProtocol, ErrNoMetadata, ErrCorrupt, ErrCatalogManaged, checkpoint.ErrCorrupt,
		action.ErrCorrupt, action.ErrLimit,
	} {
		if errors.Is(err, cause) {
			return true
		}
	}
	_, unsupported := errors.AsType[*UnsupportedError](err)
	return unsupported
}
