package maintenance

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// batchCommits is after how many commits the mark is written at the latest.
	batchCommits = 5000
	// clockSlack is by how much the clocks of a writer and of the store may differ without an effect. A checkpoint must
	// be that much older than the cutoff: a file whose remove has a time after the cutoff is kept, and no later round
	// looks at it again.
	clockSlack = time.Minute
)

// A vacuum deletes the files that the commits up to a checkpoint have removed, if they are [garbage].
type vacuum struct {
	*round
	span     *logRange
	base     int64 // the version of the checkpoint
	garbage  *garbage
	others   otherTables
	verified bool // a checksum file confirms the checkpoint

	refusedBefore int // requests of the round, when the vacuum began
}

// newVacuum chooses the checkpoint, and finds the files in use. It returns nil if no checkpoint has expired since the
// last round.
func newVacuum(ctx context.Context, r *round, s *logRange) (v *vacuum, err error) {
	var g *garbage
	var choice baseChoice
	first := s.firstOfRun(r.oldest)
	for _, c := range slices.Backward(s.checkpoints) {
		if c.version <= r.tidied || c.version+1 < first { // without the commits after it, the files in use are unknown
			break
		}
		if c.entry.ModTime.After(r.fileCutoff.Add(-clockSlack)) {
			continue
		}
		if g == nil {
			if g, err = newGarbage(ctx, r.log, &r.head.Version, r.now, r.caller, &r.found); err != nil {
				return nil, err
			}
			g.logger, g.yields = r.logger, true
		}
		i, err := inspect(ctx, r.log, c.names, g.needed, &r.found)
		if err == nil && !choice.accepts(i) {
			continue
		}
		if err == nil {
			err = g.keepCommits(ctx, c.version)
		}
		if err != nil {
			return nil, err
		}
		return &vacuum{
			round: r, span: s, base: c.version, garbage: g, others: newOtherTables(r.store), verified: i.Verified,
			refusedBefore: r.refused.total(),
		}, nil
	}
	return nil, nil
}

// run deletes the files. It also notes in the round whether the checkpoint has lost any.
func (v *vacuum) run(ctx context.Context) error {
	candidates := map[string]bool{}
	unneeded := func(name string) bool { return !v.garbage.needed.has(name) && !v.garbage.folder.isHidden(name) }
	lost := newUnremoved(unneeded)
	flush := func() error {
		addedAgain := newFileNames() // another remove makes such a file a candidate again
		for _, name := range lost.names() {
			addedAgain.put(name)
		}
		maps.DeleteFunc(candidates, func(name string, _ bool) bool { return addedAgain.has(name) })
		defer clear(candidates)
		return v.delete(ctx, candidates)
	}
	flushed := v.tidied
	after := v.span.firstOfRun(v.base) - 1 // another engine may have cleaned the log
	// The mark is 0 before any commit has been read.
	if v.tidied > 0 {
		after = max(after, v.tidied)
	}
	for c, err := range logtail.Read(ctx, after+1, v.base, commitsAhead, v.readExpired) {
		if c == nil && err == nil {
			clear(lost.files) // the refused commit may have removed them
			v.skippedCommit = true
			continue
		}
		if err == nil {
			err = lost.follow(c)
		}
		if err != nil {
			return err
		}
		for _, name := range released(c) {
			if unneeded(name) { // saves requests
				candidates[name] = true
			}
		}
		if len(candidates) < batchFiles && c.Version-flushed < batchCommits {
			continue
		}
		if err := flush(); err != nil {
			return err
		}
		flushed = c.Version
		// The mark stays before the commit of a lost file, so the next round reads it again and no clean-up deletes it.
		if err := v.mark(ctx, v.progress(max(lost.settled(), 0))); err != nil {
			return err
		}
	}
	if err := flush(); err != nil {
		return err
	}
	var unseen refusals // such a file may be a lost one, so the mark must stay
	v.others = newOtherTables(v.store)
	files, err := v.oldFiles(ctx, lost.names(), &unseen)
	if err := unseen.after(err); err != nil || len(files) == 0 {
		return err
	}
	v.garbage.keepLost(namesOf(files))
	v.lostFiles = true
	return nil
}

// progress returns the version for the mark, once the commits up to a version have been followed. A refusal may pass,
// as that of an expired token does, and only the commits lead to other engines' files. So the mark then stays before
// the commits that no earlier round has had time for. It can't wait longer, or each round would have more to do.
func (v *vacuum) progress(version int64) int64 {
	const patience = time.Hour
	if v.refused.total() == v.refusedBefore || v.markFile == nil {
		return version
	}
	earlierCutoff := v.fileCutoff.Add(v.last.Sub(v.now)).Add(-patience)
	tried := v.tidied
	for _, c := range v.span.checkpoints {
		if c.entry.ModTime.Before(earlierCutoff) {
			tried = max(tried, c.version)
		}
	}
	return min(version, tried)
}

// readExpired reads a commit up to the checkpoint. It returns nil for a refused one, whose removed files are then left
// to a search of the folder. But without a checksum file, only the commits show whether the checkpoint has lost files.
func (v *vacuum) readExpired(ctx context.Context, version int64) (*deltalog.Commit, error) {
	c, err := v.log.Commit(ctx, version)
	if v.verified && refusal.Is(err) {
		return nil, v.refused.tolerate(err)
	}
	return c, err
}

// released returns the files in the table's folder that may be of no use after a commit.
func released(c *deltalog.Commit) (names []string) {
	for _, r := range c.Removes {
		names = append(names, namedBy(r.Path, r.DeletionVector)...)
	}
	for _, changes := range c.CDC {
		if name, err := action.FileName(changes.Path); err == nil {
			names = append(names, name)
		}
	}
	return names
}

// namedBy returns the files in the table's folder that an add or remove names. An absolute path may be a file of
// another table, as in a shallow clone, so it is never among them.
func namedBy(path string, vector *action.DeletionVector) (names []string) {
	if name, err := action.FileName(path); err == nil {
		names = append(names, name)
	}
	if vector == nil {
		return names
	}
	if name, absolute, err := deletionvector.Path(vector); err == nil && !absolute {
		names = append(names, name)
	}
	return names
}

// delete deletes the candidates that are garbage.
func (v *vacuum) delete(ctx context.Context, candidates map[string]bool) error {
	files, err := v.oldFiles(ctx, slices.Sorted(maps.Keys(candidates)), &v.refused)
	if err != nil {
		return err
	}
	return v.deleteData(ctx, v.garbage, files)
}

// oldFiles returns the entries of those files that are the table's own, and were written before the cutoff. A younger
// one has been written again under an old name, and its writer may be about to commit it. So a file that the store
// refuses to open is left out.
func (v *vacuum) oldFiles(ctx context.Context, names []string, refused *refusals) ([]logstore.Entry, error) {
	var own []string
	for _, name := range names {
		ok, err := v.owns(ctx, name)
		if err := refused.tolerate(err); err != nil {
			return nil, err
		}
		if ok {
			own = append(own, name)
		}
	}
	files := make([]logstore.Entry, len(own))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(deletions)
	for i, name := range own {
		g.Go(func() error {
			f, err := v.store.Open(ctx, name)
			if errors.Is(err, logstore.ErrNotFound) {
				return nil
			}
			if err != nil {
				return refused.tolerate(asRefusal(err))
			}
			if e := (logstore.Entry{Name: name, Size: f.Entry().Size, ModTime: f.Entry().ModTime}); v.garbage.has(e) {
				files[i] = e
			}
			return f.Close()
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(files, func(e logstore.Entry) bool { return e.Name == "" }), nil
}

// owns reports whether a search of the table's folder would find a file under this name. It doesn't follow symbolic
// links, and leaves out other tables.
func (v *vacuum) owns(ctx context.Context, name string) (bool, error) {
	if resolve := v.garbage.needed.resolve; resolve != nil {
		if target, err := resolve(name); err != nil || target != name {
			return false, err
		}
	}
	foreign, err := v.others.mayHave(ctx, name)
	return !foreign, err
}
