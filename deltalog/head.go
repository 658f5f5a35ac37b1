package deltalog

import (
	"fmt"
	"iter"
	"maps"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Head is the state of a table at one version without its files. It has what a writer needs for the next commit. A
// Head is immutable and safe for concurrent use; [Head.After] returns the next one.
type Head struct {
	Version  int64
	Protocol *action.Protocol
	Metadata *action.Metadata
	Domains  map[string]*action.DomainMetadata // by domain, without removed ones

	Entry    logstore.Entry // the version's commit; its name is empty if the commit is gone
	TxnID    string         // of the version's commit; empty if unknown
	Size     *Size          // nil if unknown
	NewestAt time.Time      // when the version was the newest, by this machine's clock; zero if that is unknown

	hash     uint64                       // of the commit's text; 0 if it wasn't read
	inCommit *int64                       // in-commit timestamp
	txns     layered[string, *action.Txn] // by application id
	partial  bool                         // the log may have applications that txns lacks
	summed   bool                         // txns stems from a checksum file
	safe     hazards.SafeRun              // ends with this version

	arbitrated bool     // as in [Log]
	listed     *segment // from which the head was read; nil if it was derived from another one
	ledgerView
}

// A ledgerView lets other packages of this module call [ledger.BasisOf] on the type that embeds it.
type ledgerView = ledger.View

// ListsBatches reports whether the head has the batches of all applications, even if the log has yet to confirm them.
func (h *Head) ListsBatches() bool { return !h.partial }

// Txn returns the last batch that an application has committed, or nil if it has committed none. The second result is
// false if only the log can tell. The first is then nil, or what a checksum file lists.
func (h *Head) Txn(appID string) (txn *action.Txn, known bool) {
	txn, ok := h.txns.get(appID)
	return txn, !h.doubted() && (ok || !h.partial)
}

// Txns yields the last batch of each application, in any order. The second result is false if the list may be
// incomplete, or may have the batch of an overwritten commit.
func (h *Head) Txns() (txns iter.Seq2[string, *action.Txn], complete bool) {
	return h.txns.all(), !h.partial && !h.doubted()
}

// doubted reports whether txns may describe a lost commit. Each checksum file inherits its list from the one before. So
// the list keeps the batch of an overwritten commit, and lacks that of the new commit. Neither the times of the files
// nor their ids reliably show that.
//
// It asks the ledger each time, because a committer that trusts Spark may be made after the head.
func (h *Head) doubted() bool { return h.summed && ledger.BasisOf(h).MayBeOverwritten() }

// SafeSince returns the version from which on all commits are known to be by writers that can't overwrite commits: see
// conflict.SparkPolicy. Nothing is known about earlier versions. It is Version+1 if there is no such commit.
func (h *Head) SafeSince() int64 { return h.safe.First(h.Version) }

// Timestamp returns the time of the version's commit like [Commit.Timestamp], or nil if it is unknown.
func (h *Head) Timestamp() *int64 {
	if h.inCommit != nil || h.Entry.ModTime.IsZero() {
		return h.inCommit
	}
	millis := h.Entry.ModTime.UnixMilli()
	return &millis
}

// After returns the state after the next commit. Its NewestAt is zero; a caller that knows the time sets it before it
// shares the result. After fails if the commit isn't the next one, or makes the table unreadable for this package.
func (h *Head) After(c *Commit) (*Head, error) {
	if c.Version != h.Version+1 {
		return nil, fmt.Errorf("version %d doesn't follow version %d", c.Version, h.Version)
	}
	if c.Protocol != nil {
		if err := checkReadable(c.Protocol, h.arbitrated); err != nil {
			return nil, err
		}
	}
	next := h.after(c)
	if h.Size != nil {
		next.Size = h.Size.after(c.fileCounts(), operationOf(c.Info))
	}
	return next, nil
}

// after is After without the checks and the size.
func (h *Head) after(c *Commit) *Head {
	next := *h
	next.Version, next.Entry = c.Version, c.Entry
	next.TxnID, next.inCommit = "", nil
	next.hash = c.hash
	next.safe = h.safe.After(c.Version, c.Info, c.Entry)
	next.Size = nil
	next.NewestAt, next.listed = time.Time{}, nil
	if c.Info != nil {
		next.TxnID, next.inCommit = c.Info.TxnID(), c.Info.InCommitTimestamp()
	}
	if c.Protocol != nil {
		next.Protocol = c.Protocol
	}
	if c.Metadata != nil {
		next.Metadata = c.Metadata
	}
	if len(c.Domains) > 0 {
		next.Domains = make(map[string]*action.DomainMetadata, len(h.Domains)+len(c.Domains))
		maps.Copy(next.Domains, h.Domains)
		for _, d := range c.Domains {
			if d.Removed {
				delete(next.Domains, d.Domain)
			} else {
				next.Domains[d.Domain] = d
			}
		}
	}
	if len(c.Txns) > 0 {
		next.txns = h.txns.next()
		for _, txn := range c.Txns {
			next.txns.put(txn.AppID, txn)
		}
	}
	return &next
}

func operationOf(info *action.CommitInfo) string {
	if info == nil {
		return ""
	}
	return info.Operation()
}

// Head returns the state without the files. Its size is unknown.
func (s *Snapshot) Head() *Head {
	h := &Head{
		Version: s.Version, Protocol: s.Protocol, Metadata: s.Metadata, Domains: s.Domains, NewestAt: s.newestAt(),
		txns: layered[string, *action.Txn]{old: s.Txns}, arbitrated: s.log != nil && s.log.arbitrated,
	}
	if s.segment != nil {
		h.ledgerView = ledger.ViewAt(s.segment.basis)
	}
	if s.segment != nil && s.segment.head != nil {
		h.Entry = s.segment.head.Entry
	}
	if s.replay != nil && len(s.replay.prints) > 0 {
		h.hash = s.replay.prints[len(s.replay.prints)-1].Text()
	}
	if s.Info != nil {
		h.TxnID, h.inCommit = s.Info.TxnID(), s.Info.InCommitTimestamp()
		h.safe = h.safe.After(s.Version, s.Info, h.Entry)
	}
	return h
}
