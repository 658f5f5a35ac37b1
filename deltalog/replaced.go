package deltalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrReplaced means that the log no longer continues a version that was read from it. Its folder has another table or
// none, or the log was restored from a backup.
var ErrReplaced = errors.New("the table was deleted or replaced")

// CheckNotReplaced returns an error that matches [ErrReplaced] if the log is no longer the one that a head was read
// from. It usually takes one request.
func (l *Log) CheckNotReplaced(ctx context.Context, known *Head) error {
	// Version numbers prove nothing, and neither do sizes: a program that fills a table again writes commits of the
	// same lengths. So it compares the transaction id of the head's commit, or without one the store's entry for the
	// file. If the commit has been cleaned up, or the table was copied, the id of the table decides.
	same, decided, err := l.compareCommit(ctx, known)
	if err == nil && !decided {
		same, err = l.continuesTable(ctx, known)
	}
	if err != nil || same {
		return err
	}
	return replaced(known.Version)
}

func replaced(version int64) error {
	return fmt.Errorf("deltalog: the log no longer has version %d as it was read: %w", version, ErrReplaced)
}

// compareCommit compares the commit of a head with the one that the log has now.
func (l *Log) compareCommit(ctx context.Context, known *Head) (same, decided bool, err error) {
	if known.Entry.Name == "" {
		return false, false, nil
	}
	file := CommitFile{known.Version, known.Entry}
	file.Entry.Name = CommitName(known.Version)
	if l.hasSameTag(ctx, file.Entry) {
		return true, true, nil
	}
	if known.TxnID != "" {
		var info *action.CommitInfo
		info, _, err = l.infoAndEntry(ctx, file)
		same, decided = info != nil && info.TxnID() == known.TxnID, true
		if err == nil && !same { // the head may have come from a checksum file, and the next one must not
			l.ledger.Suspect(known.Version)
		}
	} else {
		var entry logstore.Entry
		entry, err = l.entryOf(ctx, file.Entry.Name)
		same = sameFile(entry, known.Entry)
		decided = same || entry.Size != known.Entry.Size
	}
	switch {
	case errors.Is(err, logstore.ErrNotFound):
		return false, false, nil
	case errors.Is(err, logstore.ErrTooLarge): // it was smaller
		return false, true, nil
	}
	return same, decided, err
}

// largeCommit is the size from which a commit isn't read again just to compare it. Every query pays for that.
const largeCommit = 32 << 10

// hasSameTag reports whether a large commit in a distant store still has its ETag. Anything else is left to the usual
// comparison, which also reports errors.
func (l *Log) hasSameTag(ctx context.Context, known logstore.Entry) bool {
	if !storeOps.IsRemote(l.store) || known.ETag == "" || known.Size < largeCommit {
		return false
	}
	opener, ok := l.store.(logstore.TailOpener)
	if !ok {
		entry, err := l.entryOf(ctx, known.Name)
		return err == nil && sameFile(entry, known)
	}
	f, _, err := opener.OpenTail(ctx, known.Name, 1)
	if err != nil {
		return false
	}
	defer f.Close() // only read: nothing is lost when closing fails
	return sameFile(f.Entry(), known)
}

func (l *Log) entryOf(ctx context.Context, name string) (logstore.Entry, error) {
	f, err := l.store.Open(ctx, name)
	if err != nil {
		return logstore.Entry{}, errtext.Errorf("deltalog: %w", err)
	}
	defer f.Close() // only read: nothing is lost when closing fails
	return f.Entry(), nil
}

// sameFile reports whether two entries of one name certainly describe the same contents. An ETag counts more than a
// time, which listings and reads of some stores round differently.
func sameFile(a, b logstore.Entry) bool {
	if a.ETag != "" || b.ETag != "" {
		return a.Size == b.Size && a.ETag == b.ETag
	}
	return a.Size == b.Size && a.ModTime.Equal(b.ModTime)
}

// continuesTable reports whether the newest version belongs to the table of a head, and is not older than it.
func (l *Log) continuesTable(ctx context.Context, known *Head) (bool, error) {
	if known.Metadata == nil { // there is nothing to compare
		return true, nil
	}
	newest, err := l.Head(ctx)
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
