package deltalog

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/logstore"
)

// A checksum file stays when its commit is overwritten, or deleted and written again. The commit then decides: a head
// ignores that file, and the later ones that may be derived from it. The files stay as evidence for maintenance.

var errOtherCommit = errors.New("a checksum file describes another commit than the log has")

// A checksumPair is a checksum file and the commit of its version.
type checksumPair struct{ checksum, commit CommitFile }

// reversedPair returns the newest pair up to a version whose commit was written after its checksum file, or nil.
func (ls *listing) reversedPair(version int64) *checksumPair {
	for _, sum := range slices.Backward(between(ls.checksums, 0, version)) {
		if pair := ls.reversedAt(sum.Version); pair != nil {
			return pair
		}
	}
	return nil
}

// reversedAt returns the pair of a version if it is reversed, and otherwise nil.
func (ls *listing) reversedAt(version int64) *checksumPair {
	sum := between(ls.checksums, version, version)
	own := between(ls.commits, version, version)
	if len(sum) == 0 || len(own) == 0 || !own[0].Entry.ModTime.After(sum[0].Entry.ModTime) {
		return nil
	}
	return &checksumPair{checksum: sum[0], commit: own[0]}
}

// confirmedHead returns the state in the checksum file of a segment's shortcut, unless a commit contradicts it.
//
// In a remote store, it reads a commit only if the times are suspicious, so that a healthy table pays no request. There
// [Log.CheckNotReplaced] finds a commit that was overwritten before its checksum file was written.
func (l *Log) confirmedHead(ctx context.Context, seg *segment) (*Head, error) {
	s := seg.shortcut
	l.state.Ledger.Skip(ledger.Range{First: seg.checkpoint.version + 1, Last: s.checksum.Version})
	ownReversed := s.reversed != nil && s.reversed.commit.Version == s.checksum.Version
	readsOwn := s.own != nil && (ownReversed || logstore.IsLocal(l.store))
	var reading errgroup.Group
	var info *action.CommitInfo
	if readsOwn {
		reading.Go(func() (err error) {
			info, err = l.info(ctx, *s.own)
			return err
		})
	}
	if s.reversed != nil && !ownReversed && s.reversed.commit.Version >= seg.checkpoint.version {
		reading.Go(func() error { return l.comparePair(ctx, s.reversed) })
	}
	h, err := l.headInChecksum(ctx, s.checksum)
	if err := errors.Join(err, reading.Wait()); err != nil {
		return nil, err
	}
	h.safe = h.safe.Without(seg.newestRewritten(), h.Version)
	if readsOwn {
		return h, compareTxnID(h.TxnID, info)
	}
	return h, nil
}

// newestRewritten returns the newest version up to the shortcut's whose commit is younger than the next commit, or than
// its checksum file. Later files may describe the commit that it has replaced. The result is -1 if there is none.
func (seg *segment) newestRewritten() int64 {
	newest := int64(-1)
	if pair := seg.shortcut.reversed; pair != nil {
		newest = min(pair.commit.Version, seg.shortcut.checksum.Version)
	}
	commits := between(seg.commits, 0, seg.shortcut.checksum.Version+1)
	for i := 1; i < len(commits); i++ {
		if commits[i-1].Entry.ModTime.After(commits[i].Entry.ModTime) {
			newest = max(newest, commits[i-1].Version)
		}
	}
	return newest
}

func (l *Log) comparePair(ctx context.Context, p *checksumPair) error {
	sum, err := l.checksum(ctx, p.checksum)
	if err != nil {
		return err
	}
	info, err := l.info(ctx, p.commit)
	if err != nil {
		return err
	}
	return compareTxnID(sum.TxnID, info)
}

// compareTxnID compares the transaction id of a checksum file with a commit. The id is optional, and info may be nil.
func compareTxnID(id string, info *action.CommitInfo) error {
	if ledger.Compare(ledger.Fingerprint{}.WithTxnID(id), ledger.OfInfo(info)) == ledger.Different {
		return errOtherCommit
	}
	return nil
}
