package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
)

const (
	// closeTime is how long Close waits for checksum files, and for the publication of commits.
	closeTime = 2 * time.Second
	// checkEvery is after how many checksum files the head is compared with the whole state of the table. That takes
	// microseconds for each file of the table, so it is done less often if the table is large.
	checkEvery = 1000
)

// checksums is the state of the job that writes version checksum files. Only that job uses it, except for previous.
type checksums struct {
	previous atomic.Pointer[ownVersion] // nil before the first commit

	recount  int64 // the version from which on the files may be counted again
	written  int64 // files since the last comparison
	disabled bool  // the last comparison failed, or the files can't be counted
	refused  refusal.Reminder
}

// An ownVersion is a version that this table has written.
type ownVersion struct {
	version int64
	at      time.Time
}

// checksumDue reports whether a version that this table has just written gets a checksum file.
func (t *Table) checksumDue(version int64) bool {
	now := t.state.Now()
	previous := t.sums.previous.Swap(&ownVersion{version, now})
	if previous == nil {
		return true
	}
	versions := max(version-previous.version, 1) // of all writers
	return upkeep.ChecksumDue(version, now.Sub(previous.at)/time.Duration(versions))
}

// writeChecksum writes the checksum file of a version that this table has committed, if it is still the newest.
func (t *Table) writeChecksum(ctx context.Context, version int64) error {
	if t.sums.disabled {
		return nil
	}
	head, err := t.checksumHead(ctx, version)
	if err == nil && head != nil {
		err = t.writeUnlessDropped(ctx, head)
	}
	if err != nil {
		err = fmt.Errorf("the checksum file of version %d: %w", version, err)
	}
	return t.sums.refused.Filter(err, t.state.Now())
}

// writeUnlessDropped writes the checksum file of this table's last commit. That commit may be hours old, as at Close.
// A table that has taken this one's place would take the file for its own, with the schema in it.
func (t *Table) writeUnlessDropped(ctx context.Context, head *deltalog.Head) error {
	if own := t.sums.previous.Load(); own == nil || t.state.Now().Sub(own.at) >= logtail.ConfirmedFor {
		switch err := t.log.CheckNotReplaced(ctx, head); {
		case errors.Is(err, deltalog.ErrReplaced):
			return nil
		case err != nil:
			return err
		}
	}
	return t.log.WriteChecksum(ctx, head)
}

// checksumHead returns the head of a version with its size, or nil if that version gets no checksum file.
func (t *Table) checksumHead(ctx context.Context, version int64) (*deltalog.Head, error) {
	s := &t.sums
	if t.Head().Version < version { // commits before this one were missed
		if err := t.Refresh(ctx); err != nil {
			return nil, err
		}
	}
	if t.Head().Size == nil && version >= s.recount {
		s.recount = version + checkEvery
		if err := t.count(ctx); err != nil {
			s.disabled = true
			return nil, err
		}
	}
	head := t.Head()
	if head.Version != version || head.Size == nil {
		return nil, nil // another writer was next, and writes its own
	}
	s.written++
	if s.written < max(checkEvery, head.Size.Files/10) {
		return head, nil
	}
	s.written = 0
	return head, t.compare(ctx, head)
}

// compare compares a head with the whole state of its version. If they differ, no more checksum files are written.
func (t *Table) compare(ctx context.Context, head *deltalog.Head) error {
	snapshot, err := t.log.Uncached().Snapshot(ctx, deltalog.SnapshotOptions{Version: &head.Version})
	if err != nil {
		return err
	}
	defer snapshot.Close()
	err = snapshot.ValidateHead(ctx, head)
	if _, wrong := errors.AsType[*deltalog.ChecksumError](err); wrong {
		t.sums.disabled = true
	}
	return err
}

// count counts the files of the newest version, and makes their number and size known to the head. A table whose newest
// version has no checksum file needs this once. It takes a second or two for every million files.
func (t *Table) count(ctx context.Context) error {
	log := t.log.Uncached() // later comparisons rely on the count
	snapshot, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &t.Head().Version})
	if err != nil {
		return err
	}
	defer snapshot.Close()
	// Trino's next checkpoint may drop a file. A checksum file that counts it would then stop all maintenance.
	kept, err := snapshot.CheckKept(ctx, t.state.Now())
	if kept != "" {
		return nil
	}
	if err != nil {
		return err
	}
	// A count from a wrong checkpoint would later confirm every copy of that checkpoint.
	var size deltalog.Size
	err = snapshot.Verified(ctx, func(s *deltalog.Snapshot, _ *deltalog.Mismatch) (err error) {
		size, err = s.Size(ctx)
		return err
	})
	if err != nil {
		return err
	}
	head := snapshot.Head()
	head.Size = &size
	t.state.SetSize(head)
	return nil
}
