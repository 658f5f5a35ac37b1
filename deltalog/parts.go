package deltalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/logstore"
)

// Parts are what the newest version of a table consists of, for callers that replay the log themselves.
type Parts struct {
	Version    int64
	Checkpoint *checkpoint.Checkpoint // nil if there is none
	Metadata   *action.Metadata       // in the checkpoint; nil if there is none
	Commits    []CommitFile           // after the checkpoint, in order; none of them was read
	Entry      logstore.Entry         // the commit of Version; its name is empty if the commit is gone

	// NewestCheckpoint is the version of the newest checkpoint, even if it is unusable, or -1.
	NewestCheckpoint int64

	ledgerView
}

// Close closes the checkpoint, if there is one.
func (p *Parts) Close() error {
	if p.Checkpoint == nil {
		return nil
	}
	return p.Checkpoint.Close()
}

// newestParts lists the log, and returns the parts of its newest version.
func (l *Log) newestParts(ctx context.Context) (*Parts, error) {
	h := l.hint(ctx)
	hinted := l.openCheckpointEarly(ctx, h)
	defer hinted.discard()
	return buildVersion(ctx, l, nil, h, func(ctx context.Context, seg *segment) (*Parts, error) {
		return l.parts(ctx, seg, hinted)
	})
}

// freshListing is for how long the listing behind a head replaces a new one.
const freshListing = 2 * time.Second

// PartsAfterHead opens the newest checkpoint, and lists the commits after it. If h has just come from [Log.Head], it
// returns the parts of that version instead, which saves the two round trips of a listing. h may be nil.
//
// Once it has returned, canceling ctx doesn't affect the checkpoint. The caller closes the result, or its checkpoint.
func (l *Log) PartsAfterHead(ctx context.Context, h *Head) (*Parts, error) {
	if h != nil && h.listed != nil && l.isFresh(h.listed) {
		if p, err := l.parts(ctx, h.listed, nil); !isBadCheckpoint(err) {
			return p, err
		}
	}
	return l.newestParts(ctx)
}

// isFresh reports whether the listing behind a segment can replace a new one.
func (l *Log) isFresh(seg *segment) bool {
	return time.Since(seg.newestAt) < freshListing && !seg.basis.Outdated() &&
		!l.state.Ledger.Foreign().Supersedes(seg.basis.Checkpoint)
}

func (l *Log) parts(ctx context.Context, seg *segment, hinted *earlyOpen[*checkpoint.Checkpoint]) (*Parts, error) {
	p := &Parts{Version: seg.version, Commits: seg.commits, NewestCheckpoint: seg.newestCheckpoint()}
	p.ledgerView = ledger.ViewAt(seg.basis)
	if seg.head != nil {
		p.Entry = seg.head.Entry
	}
	if len(seg.checkpoint.names) == 0 {
		return p, nil
	}
	var err error
	if p.Checkpoint, err = l.openCheckpoint(ctx, seg.checkpoint, hinted); err != nil {
		return nil, err
	}
	if p.Metadata, err = l.metadataOf(ctx, p.Checkpoint, seg.checkpoint); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// metadataOf reads the metadata of a checkpoint.
func (l *Log) metadataOf(ctx context.Context, c *checkpoint.Checkpoint, set checkpointSet) (*action.Metadata, error) {
	var metadata *action.Metadata
	for text, err := range c.Actions(ctx) {
		if err != nil {
			return nil, err
		}
		a, err := action.Parse(text)
		if err != nil {
			return nil, l.damagedCheckpoint(set, err)
		}
		if m, ok := a.(*action.Metadata); ok {
			metadata = m
		}
	}
	if metadata == nil {
		return nil, fmt.Errorf("%s: %w", set.names[0], ErrNoMetadata)
	}
	return metadata, nil
}

// AddLine returns the i-th add as a line of JSON. The caller must not change it.
func (c *Commit) AddLine(i int) []byte { return c.adds[i].text }

// AddKey returns the key of the i-th add's file.
func (c *Commit) AddKey(i int) filehash.Key {
	add := &c.adds[i]
	if add.pathAt > 0 {
		return filehash.KeyOf(add.text[add.pathAt:][:add.pathBytes], nil)
	}
	var line logline.Line
	_ = line.Scan(add.text) // the same scanner has accepted the line
	return filehash.KeyOf(line.Path, line.DeletionVector)
}

// AddOffset returns where the text of [Commit.AddLine] begins in the commit's file, in bytes.
func (c *Commit) AddOffset(i int) int64 { return c.adds[i].offset }

// RemovesBefore returns how many of the Removes come before the i-th add. If a commit both adds and removes a file,
// which the protocol forbids, the later line counts.
func (c *Commit) RemovesBefore(i int) int { return int(c.adds[i].removes) }
