package deltalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/filehash"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/logstore"
)

var errStrayRemove = errors.New("only the checkpoint shows whether the table still has that file")

// checkStrayRemoves returns an error if the snapshot's commits can't replace the checkpoint of a version. That is so if
// one of them removes the path of a live file without naming its deletion vector: see [Log.continued]. A replay would
// bring that file back, and double its rows.
func (s *Snapshot) checkStrayRemoves(ctx context.Context, version int64) error {
	removes := s.replay.removes[:len(between(s.segment.commits, 0, version))]
	if !slices.ContainsFunc(removes, lineSet.any) {
		return nil
	}
	var add colstats.Line
	check := func(text []byte, addedBy int32) error {
		if err := add.Scan(text); err != nil || len(add.DeletionVector) == 0 {
			return err
		}
		at, ok := s.replay.last.get(filehash.KeyOf(add.Path, nil))
		if !ok || at.commit <= addedBy || int(at.commit) >= len(removes) || !removes[at.commit].has(at.line) {
			return nil
		}
		return fmt.Errorf("version %d removes %s without naming its deletion vector, so %w",
			s.segment.commits[at.commit].Version, add.Path, errStrayRemove)
	}
	if s.checkpoint != nil {
		for text, err := range replayOps.BriefAdds(s.checkpoint.Checkpoint, ctx, s.replay.seen()) {
			if err == nil {
				err = check(text, -1)
			}
			if err != nil {
				return err
			}
		}
	}
	for c, err := range s.live(s.replay.adds)(ctx) {
		if err != nil {
			return err
		}
		for at, text := range c.lines() {
			if err := check(text, at.commit); err != nil {
				c.release()
				return err
			}
		}
		c.release()
	}
	return nil
}

// visitLastRemoves calls visit with each remove after the checkpoint that may be stray: see package ledger. It skips a
// remove if a commit has added the data file again. It reads only the commits of the wanted versions.
func (s *Snapshot) visitLastRemoves(
	ctx context.Context, wanted func(version int64) bool, visit func(*Commit, *action.Remove),
) error {
	known := s.log.state.Ledger
	for _, version := range known.Removers(s.segment.checkpoint.version+1, s.Version) {
		if !wanted(version) {
			continue
		}
		c, err := s.log.Commit(ctx, version) // the ledger may remember a table that this one has replaced
		if err != nil {
			return err
		}
		for _, r := range c.Removes {
			if _, isLast := known.Basis().Remover(filehash.DataFile([]byte(r.Path)), s.Version); isLast {
				visit(c, r)
			}
		}
	}
	return nil
}

// removers returns the data files of the removes that may be stray. The keys are canonical paths, and the values are
// versions. Most of the files are gone. If the snapshot has one, the next checkpoint may lack it.
func (s *Snapshot) removers(ctx context.Context) (map[string]int64, error) {
	found := map[string]int64{}
	err := s.visitLastRemoves(ctx, func(int64) bool { return true }, func(c *Commit, r *action.Remove) {
		found[action.CanonicalPath(r.Path)] = c.Version
	})
	return found, err
}

// checkKept returns an error if a checkpoint of the snapshot would keep a file that Trino is about to drop. Trino
// writes a checkpoint right after an OPTIMIZE. Readers would prefer a later one, which has the file's rows twice.
//
// It makes no request unless an unknown writer has just removed files of a table with deletion vectors.
func (s *Snapshot) checkKept(ctx context.Context, now time.Time) error {
	if !slices.Contains(s.Protocol.ReaderFeatures, "deletionVectors") {
		return nil
	}
	isRecent := func(version int64) bool {
		file := between(s.segment.commits, version, version)
		return len(file) == 1 && now.Sub(file[0].Entry.ModTime).Abs() <= ledger.WatchedFor // the clocks may differ
	}
	optimized := map[string]int64{} // by exact spelling: Trino's checkpoint keeps a file whose remove has another one
	err := s.visitLastRemoves(ctx, isRecent, func(c *Commit, r *action.Remove) {
		if c.Info != nil && c.Info.Operation() == "OPTIMIZE" && r.DeletionVector == nil {
			optimized[r.Path] = c.Version
		}
	})
	if err != nil || len(optimized) == 0 {
		return err
	}
	for a, err := range s.briefAdds(ctx) {
		if err != nil {
			return err
		}
		if version, stray := optimized[a.Path]; stray {
			return fmt.Errorf("version %d removes %s without naming its deletion vector, as Trino's OPTIMIZE does. "+
				"Its writer has %.0f minutes to drop the file in a checkpoint, because one with the file would "+
				"double its rows: %w", version, a.Path, ledger.WatchedFor.Minutes(), logstore.ErrNotWritten)
		}
	}
	return nil
}

// reportFiles tells the ledger of the file actions of a commit by which a view moves on.
func (l *Log) reportFiles(c *Commit) {
	files := ledger.FileActions{Version: c.Version}
	if len(c.Removes) > 0 && !ledger.MatchesExactly(c.Info) {
		for _, r := range c.Removes {
			files.Removed = append(files.Removed, filehash.DataFile([]byte(r.Path)))
		}
	}
	if len(files.Removed) == 0 && !l.state.Ledger.HasRemovals() {
		return
	}
	var line colstats.Line
	for _, add := range c.adds {
		_ = line.Scan(add.text) // the same scanner has accepted the line
		files.Added = append(files.Added, filehash.DataFile(line.Path))
	}
	l.state.Ledger.SeeFiles(&files)
}

// A fileReporter tells the ledger of the file actions in a replay, commit by commit.
type fileReporter struct {
	ledger  *ledger.Ledger
	commits []CommitFile
	exact   map[int32]bool // of the commits that have yet to be reported; commitInfo may be the last line
	current int32
	files   ledger.FileActions
}

// see takes the next chunk of the replay.
func (r *fileReporter) see(f chunkContent) {
	for _, i := range f.infos {
		r.exact[i.commit] = i.exact
	}
	for _, k := range f.keys {
		if k.at.commit != r.current {
			r.flush()
			r.current = k.at.commit
		}
		if k.add {
			r.files.Added = append(r.files.Added, k.dataFile)
		} else {
			r.files.Removed = append(r.files.Removed, k.dataFile)
		}
	}
}

// flush reports the current commit.
func (r *fileReporter) flush() {
	if len(r.files.Added)+len(r.files.Removed) == 0 {
		return
	}
	r.files.Version = r.commits[r.current].Version
	r.files.Exact = r.exact[r.current]
	r.ledger.SeeFiles(&r.files)
	delete(r.exact, r.current)
	r.files.Added = r.files.Added[:0]
	r.files.Removed = r.files.Removed[:0]
}
