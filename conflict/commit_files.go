package conflict

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/internal/engine/notice"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
	"github.com/deltaskip/deltaskip/logstore"
)

// A commit names only files that exist. Until the commit, nothing in the log protects them, so a vacuum deletes them
// once they are older than its retention. Another engine can also be told to keep nothing, which people do during a
// pause. So the files of a transaction are in danger if
//
//   - they are half as old as the table's retention, or a restore brings them back;
//   - a pause was in effect after they were written, if the transaction tells when that was;
//   - a VACUUM was logged after that, the retention was changed, or the committer has skipped the commits that would
//     tell.
//
// With CommitOptions.ConfirmFiles, the committer then looks for each file before it writes the commit. Package notice
// covers the time from there to the commit. Any other transaction costs no request.

// ErrFilesGone matches the error of a transaction whose files a vacuum has deleted, or is deleting. Nothing was
// committed.
var ErrFilesGone = errors.New("files of the version no longer exist")

// confirmedAtOnce is how many files are looked for at the same time.
const confirmedAtOnce = 32

// A moment is a point in the table's life. Times alone would miss events that are close together.
type moment struct {
	at      time.Time
	version int64 // the newest one then
}

// after reports whether a moment is later than another by either measure.
func (m moment) after(o moment) bool { return m.version > o.version || m.at.After(o.at) }

// hazards records the last signs in the log that uncommitted files may have been deleted.
type hazards struct {
	mu        sync.Mutex
	last      moment // of all signs but pauses
	pause     moment
	retention string // of files, as the table property says
}

// begin records the version with which the committer begins. It knows nothing about earlier ones.
func (h *hazards) begin(newest *deltalog.Head) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last.version = max(h.last.version, newest.Version)
	h.retention = newest.Metadata.Configuration[property.FileRetention]
}

// see is called with each commit that the committer writes or reads, and with nil after a gap.
func (h *hazards) see(c *deltalog.Commit) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case c == nil:
		// Gaps are common in a busy table, and no vacuum beside so many commits deletes files of the last minute.
		if at := time.Now().Add(-time.Minute); at.After(h.last.at) {
			h.last.at = at
		}
	case c.Metadata != nil && c.Metadata.Configuration[property.FileRetention] != h.retention:
		h.retention = c.Metadata.Configuration[property.FileRetention]
		h.last = moment{time.Now(), c.Version}
	case isVacuum(c):
		h.last = moment{time.Now(), c.Version}
	case pacing.AnnouncesPause(c.Info):
		h.pause = moment{time.Now(), c.Version}
	}
}

// since reports which signs the log has had after a moment.
func (h *hazards) since(m moment) (vacuum, pause bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last.after(m), h.pause.after(m)
}

func isVacuum(c *deltalog.Commit) bool {
	return c.Info != nil && strings.HasPrefix(c.Info.Operation(), "VACUUM")
}

// writtenAt returns a moment at which none of a transaction's new files had been written, as far as that is known.
func writtenAt(t *candidate) moment {
	txn := t.txn
	m := moment{time.Now(), txn.ReadVersion}
	consider := func(at time.Time) {
		if !at.IsZero() && at.Before(m.at) {
			m.at = at
		}
	}
	consider(txn.WrittenSince)
	if txn.WrittenSince.IsZero() && txn.head != nil && hasUndatedFiles(txn.Actions) {
		consider(txn.head.NewestAt)
	}
	for path, add := range t.read.adds {
		if t.read.removes[path] == nil && isDated(add) {
			consider(time.UnixMilli(add.ModificationTime))
		}
	}
	return m
}

// isDated reports whether an add has a time. Some writers put in a small number instead.
func isDated(add *action.Add) bool {
	const year = 365 * 24 * time.Hour
	return add.ModificationTime > year.Milliseconds()
}

// hasUndatedFiles reports whether some actions name a file without telling when it was written.
func hasUndatedFiles(actions []action.Action) bool {
	return slices.ContainsFunc(actions, func(a action.Action) bool {
		add, isAdd := a.(*action.Add)
		_, isChangeData := a.(*action.CDC)
		return isChangeData || isAdd && (add.DeletionVector != nil || !isDated(add))
	})
}

// newFiles returns the files in the table's folder that a transaction names, and the table doesn't have already.
func newFiles(t *candidate) []string {
	names := map[string]bool{}
	put := func(path string) {
		if name, err := action.FileName(path); err == nil {
			names[name] = true
		}
	}
	for _, a := range t.txn.Actions {
		switch a := a.(type) {
		case *action.CDC:
			put(a.Path)
		case *action.Add:
			if t.read.removes[dataFileOf(a.Path)] == nil {
				put(a.Path)
			}
			if a.DeletionVector == nil {
				continue
			}
			if name, absolute, err := deletionvector.Path(a.DeletionVector); err == nil && !absolute {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// inDanger reports whether a vacuum may have deleted files of a member, or may do so before the commit.
func (c *Committer) inDanger(m *member) bool {
	t := m.candidate
	if !c.o.ConfirmFiles || t.txn.ReadVersion < 0 || t.backfill || t.unbackfill || len(t.read.adds) == 0 &&
		first[*action.CDC](t.actions) == nil {
		return false
	}
	safe := notice.Valid
	if !m.confirmed {
		kept, _ := property.FilesKept(t.metadata.Configuration) // 0 if it is invalid
		safe = max(safe, kept/2)
	}
	// The wall clock goes on while the machine is suspended.
	age := max(time.Now().Round(0).Sub(m.existed.at), c.o.Clock.Now().Sub(m.existed.at))
	restores := !m.confirmed && t.txn.operation() == "RESTORE"
	vacuum, pause := c.hazards.since(m.existed)
	pause = pause || c.line.PausedSince(m.existed.at)
	return restores || age >= safe || vacuum || pause && tellsTimes(t.txn)
}

// tellsTimes reports whether a transaction says of any new file that it was written, and when. One that doesn't may be
// about files that the caller keeps elsewhere, so a pause alone is no reason to refuse it.
func tellsTimes(txn *Transaction) bool {
	return !txn.WrittenSince.IsZero() || slices.ContainsFunc(txn.Actions, func(a action.Action) bool {
		add, isAdd := a.(*action.Add)
		return isAdd && isDated(add)
	})
}

// confirmFiles makes sure of the files that are in danger, and answers the members that have lost one. It reports
// whether the unit may go on to write. Otherwise it has dealt with a failure of the store.
func (u *unit) confirmFiles(ctx context.Context) bool {
	for _, m := range slices.Clone(u.members) {
		if u.state != idle || !u.c.inDanger(m) {
			continue
		}
		now := moment{time.Now(), m.candidate.next - 1}
		switch err := u.lookFor(ctx, newFiles(m.candidate)); {
		case errors.Is(err, ErrFilesGone):
			m.err = err
			u.answer(ctx, m)
		case err != nil:
			u.retryReading(ctx, fmt.Errorf("conflict: not committed: looking for the transaction's files: %w", err))
			return false
		default:
			m.existed, m.confirmed = now, true
		}
		for path := range u.vectorsStored { // these are in memory, so they are written again
			u.vectorsStored[path] = false
		}
	}
	return len(u.members) > 0
}

// lookFor returns nil if some files exist, and no vacuum of this library will delete them for a while.
func (u *unit) lookFor(ctx context.Context, files []string) error {
	gone := func(name, fate string) error {
		const advice = "write the rows again, or restore a later version"
		return fmt.Errorf("conflict: not committed: %w: a vacuum %s %s: %s", ErrFilesGone, fate, name, advice)
	}
	store := u.c.log.Guarded()
	if u.c.arbiter == nil && len(files) > 0 { // this library vacuums no table in a catalog
		posted, err := notice.Post(ctx, store, notice.Keep, files)
		if err != nil {
			return err
		}
		u.notices = append(u.notices, posted)
		if i := slices.IndexFunc(files, func(name string) bool { return posted.Contested[name] }); i >= 0 {
			return gone(files[i], "is deleting")
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(confirmedAtOnce)
	for _, name := range files {
		g.Go(func() (err error) {
			defer recoverTo(&err)
			f, err := store.Open(ctx, name)
			switch {
			case errors.Is(err, logstore.ErrNotFound):
				return gone(name, "has deleted")
			case err != nil:
				return err
			}
			return f.Close()
		})
	}
	return g.Wait()
}

// withdrawNotices withdraws the unit's notices, unless its commit may still take effect.
func (u *unit) withdrawNotices(ctx context.Context) {
	if u.state != idle && u.state != committed {
		return
	}
	for _, posted := range u.notices {
		posted.Withdraw(ctx)
	}
}
