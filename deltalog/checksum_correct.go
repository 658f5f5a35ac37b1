package deltalog

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/logstore"
)

// openedAtOnce is how many files a verification opens at the same time.
const openedAtOnce = 32

// WithCorrection calls read with the snapshot, unless m says that its checkpoint is wrong. Then read gets the version
// as older files of the log describe it, in a snapshot that is valid only during the call. m comes from
// [Snapshot.Compare], and may be nil. A corrected snapshot has an uncached log.
//
// A correction only restores files that the checkpoint lacks. If one of them no longer exists, nobody could scan the
// corrected table, so the error matches [ErrMismatch].
func (s *Snapshot) WithCorrection(ctx context.Context, m *Mismatch, read func(*Snapshot) error) error {
	if m == nil || !m.CheckpointWrong {
		return read(s)
	}
	right, err := s.rebuild(ctx, m.reference, "")
	if errors.Is(err, errStrayRemove) { // the checksum file may come from a replay with the same fault
		return m.undecided(err)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", m, err)
	}
	defer right.Close() // only read: nothing is lost when closing fails
	// The log may have changed, so that right has another start than the replay that has decided.
	return right.Verified(ctx, func(right *Snapshot, _ *Mismatch) error {
		if err := s.checkRestorable(ctx, right, m); err != nil {
			return err
		}
		return read(right)
	})
}

// checkRestorable returns an error unless the store has all files that right has and s lacks.
func (s *Snapshot) checkRestorable(ctx context.Context, right *Snapshot, m *Mismatch) error {
	g, opening := errgroup.WithContext(ctx)
	g.SetLimit(openedAtOnce)
	err := s.eachLostFile(opening, right, m, func(a *action.Add) {
		g.Go(func() error {
			err := s.log.checkExists(opening, a)
			if errors.Is(err, logstore.ErrNotFound) || errors.Is(err, action.ErrOutside) {
				return m.undecided(fmt.Errorf("the checkpoint lacks a file that can't be found: %w", err))
			}
			return err
		})
	})
	if failed := g.Wait(); failed != nil {
		return failed
	}
	return err
}

// checkExists opens the data file and the deletion vector of an add. It can't do so outside the table's folder.
func (l *Log) checkExists(ctx context.Context, a *action.Add) error {
	name, err := action.FileName(a.Path)
	if err != nil {
		return err
	}
	names := []string{name}
	if d := a.DeletionVector; d != nil && d.StorageType != "i" { // otherwise it is in the log itself
		name, absolute, err := deletionvector.Path(d)
		if err != nil {
			return err
		}
		if absolute {
			return fmt.Errorf("%s: %w", name, action.ErrOutside)
		}
		names = append(names, name)
	}
	for _, name := range names {
		f, err := l.store.Open(ctx, name)
		if err != nil {
			return err
		}
		f.Close() // only opened: nothing is lost when closing fails
	}
	return nil
}

// checkOnlyLacksFiles is the check of [Snapshot.eachLostFile], for two segments of one version.
func (l *Log) checkOnlyLacksFiles(ctx context.Context, suspect, reference *segment, m *Mismatch) error {
	wrong, err := l.replayed(ctx, suspect)
	if err != nil {
		return err
	}
	defer wrong.Close() // only read: nothing is lost when closing fails
	right, err := l.replayed(ctx, reference)
	if err != nil {
		return err
	}
	defer right.Close()
	return wrong.eachLostFile(ctx, right, m, func(*action.Add) {})
}

// eachLostFile visits the files that right has and s lacks. It leaves the mismatch undecided if s has a file that right
// lacks, or has removed a file that right has. A checkpoint doesn't invent an add or a remove, so a commit may have
// lost that line, and the checksum file may have been derived from that commit.
func (s *Snapshot) eachLostFile(ctx context.Context, right *Snapshot, m *Mismatch, visit func(*action.Add)) error {
	hash := func(k action.Key) filehash.Key { return filehash.KeyOf([]byte(k.Path), []byte(k.DV)) }
	unmatched := map[filehash.Key]bool{} // the adds of s that right hasn't yielded yet
	removed := map[filehash.Key]bool{}
	for c, err := range s.Columns(ctx, storedadds.Identity) {
		if err != nil {
			return err
		}
		for i := range c.Len {
			unmatched[hash(c.ActionKey(i))] = true
		}
	}
	for r, err := range s.BriefRemoves(ctx) {
		if err != nil {
			return err
		}
		removed[hash(r.Key())] = true
	}
	for a, err := range right.Adds(ctx) {
		if err != nil {
			return err
		}
		switch key := hash(a.Key()); {
		case unmatched[key]:
			delete(unmatched, key)
		case removed[key]:
			return m.undecided(fmt.Errorf("the checkpoint has removed %s, but no commit has", a.Path))
		default:
			visit(a)
		}
	}
	if len(unmatched) > 0 {
		return m.undecided(errors.New("the checkpoint has files that the commits lack"))
	}
	return nil
}
