package deltalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrMismatch means that a checksum file contradicts a checkpoint or the commits, and that a person has to decide which
// is right. The error's message says how.
var ErrMismatch = errors.New("the log doesn't show which is right")

// A Mismatch is a checksum file that contradicts a checkpoint. Older files of the log have shown which one is wrong.
type Mismatch struct {
	Checkpoint, Checksum string // file names, relative to the table's root
	// CheckpointWrong means that the checkpoint lacks files. Otherwise the checksum file is wrong: it has a sum over
	// commits that can't be added up, as when a file was added or removed twice.
	CheckpointWrong bool

	version    int64  // at which the two were compared
	difference string // a clause that names both sides
	reference  int64  // the version of the checkpoint from which the replay started; -1 for the first commit
}

// String says what differs.
func (m *Mismatch) String() string { return fmt.Sprintf("version %d has %s", m.version, m.difference) }

// newMismatch describes a test that has failed. set is the checkpoint from which its got comes, if there is one.
func newMismatch(set checkpointSet, t checksumTest) *Mismatch {
	const andCommits = " and the commits after it"
	m := &Mismatch{Checksum: t.checksum.name, version: t.version}
	ours, theirs := "the commits", m.Checksum
	if len(set.names) > 0 {
		m.Checkpoint = set.names[0]
		ours = m.Checkpoint
		if set.version < t.version {
			ours += andCommits
		}
	}
	if t.checksum.version < t.version {
		theirs += andCommits
	}
	got, want := t.got.difference(t.want)
	m.difference = fmt.Sprintf("%s according to %s, but %s according to %s", got, ours, want, theirs)
	return m
}

// undecided returns the error that leaves the mismatch to a person. detail may be nil.
func (m *Mismatch) undecided(detail error) error {
	reason := ErrMismatch
	if detail != nil {
		reason = fmt.Errorf("%w (%v)", ErrMismatch, detail)
	}
	moveCheckpoint := ""
	if m.Checkpoint != "" {
		moveCheckpoint = "If the checkpoint is wrong and the log has the commits before it, move it out of the log, " +
			"which discards the files that only it names. "
	}
	return fmt.Errorf("%v, and %w. Compare the table's rows with their source, and look for a commit up to "+
		"version %d that was cut off or replaced. Restore such a commit from a backup, which discards nothing. %s"+
		"To accept the table as it reads now, stop the writers and delete %s/*.crc, which discards the evidence: a "+
		"vacuum then deletes the data files that the table lacks",
		m, reason, m.version, moveCheckpoint, Dir)
}

// decideOpen replays the log without the checkpoint, in place of the sum that an open test lacks. supported says
// whether a later checksum file agrees with the checkpoint. That isn't enough, because its writer may have counted the
// adds of the checkpoint.
func (c *comparison) decideOpen(ctx context.Context, t checksumTest, supported bool) (Verification, error) {
	r, err := c.findReference(ctx, []checksumTest{t})
	switch {
	case err != nil:
		return Verification{}, err
	case r == nil:
		return Verification{Verified: supported}, nil
	case r.unexplained != nil:
		return Verification{}, r.unexplained.undecided(r.stray)
	case r.summary.agrees(t.got):
		return Verification{Verified: true, UsedOlderFiles: true}, nil
	}
	t.want = r.summary
	return Verification{}, newMismatch(c.seg.checkpoint, t).undecided(nil) // the commits are the only evidence
}

// decide replays the log without the checkpoint, for one or two tests that haven't passed. The last one has failed.
// supported says whether another checksum file agrees with the checkpoint.
func (c *comparison) decide(ctx context.Context, tests []checksumTest, supported bool) (Verification, error) {
	set := c.seg.checkpoint
	last := tests[len(tests)-1]
	r, err := c.findReference(ctx, tests)
	if err != nil {
		return Verification{}, err
	}
	m := newMismatch(set, last)
	if r == nil {
		return Verification{}, m.undecided(nil)
	}
	if r.unexplained != nil {
		return Verification{}, m.undecided(r.stray)
	}
	v := Verification{Verified: true, UsedOlderFiles: true}
	if r.summary.agrees(last.got) {
		if r.setAside != nil && r.setAside.failed() { // otherwise it never contradicted the checkpoint
			v.Mismatch = newMismatch(set, *r.setAside)
		}
		return v, nil
	}
	sameSource := last.checksum.version < set.version
	unanimous := !supported && r.setAside == nil
	lacksFiles := last.got.size.Files < r.summary.size.Files && last.got.sameDefinition(r.summary)
	if sameSource || !unanimous || !lacksFiles {
		return Verification{}, m.undecided(nil)
	}
	if r.outlastsTombstones() && tests[0].checksum.version != set.version {
		// A commit may have lost a remove, and a later checksum file may have been derived from that commit.
		return Verification{}, m.undecided(errors.New("the checkpoint may have dropped the tombstones of these files"))
	}
	suspect := &segment{checkpoint: set, commits: last.checksum.commits}
	if err := c.log.checkOnlyLacksFiles(ctx, suspect, r.seg, m); err != nil {
		if failedRequest(err) == nil { // a fallback would restore the files without any check or report
			err = m.undecided(err)
		}
		return Verification{}, err
	}
	m.CheckpointWrong = true
	m.reference = r.seg.checkpoint.version
	v.Mismatch = m
	return v, nil
}

// A reference is a replay that avoids the checkpoint, compared with the checksum files of some tests.
type reference struct {
	seg      *segment      // to the version of the last test
	summary  summary       // of that version
	setAside *checksumTest // the last one whose checksum file equals the sum over the commits, but not their replay
	// unexplained is about a checksum file that equals neither. If it is set, the fields above are incomplete.
	unexplained *Mismatch
	stray       error // names the remove that makes a sum no explanation; may be nil

	avoided []checkpointSet // of the suspect's version, with their times
}

// outlastsTombstones reports whether a replayed commit was so old when the checkpoint was written that its tombstones
// may have expired.
func (r *reference) outlastsTombstones() bool {
	if r.summary.metadata == nil {
		return true
	}
	kept, err := property.FilesKept(r.summary.metadata.Configuration)
	for _, set := range r.avoided {
		for _, c := range between(r.seg.commits, 0, set.version) {
			if err != nil || set.time.Sub(c.Entry.ModTime) > kept {
				return true
			}
		}
	}
	return false
}

// findReference returns a reference, or nil if no replay is possible. It tries the nearest start, which is the
// cheapest. That checkpoint may have the same fault, because each one copies the one before it. So if a checksum file
// stays unexplained, it tries the oldest start.
func (c *comparison) findReference(ctx context.Context, tests []checksumTest) (*reference, error) {
	version := tests[len(tests)-1].version
	ls, err := c.log.listBetween(ctx, 0, version)
	if err != nil {
		return nil, err
	}
	first := tests[0].checksum
	if len(between(ls.checksums, first.version, first.version)) == 0 { // see [comparison.run]
		return nil, fmt.Errorf("%s: %w", first.name, logstore.ErrNotFound)
	}
	suspect := c.seg.checkpoint
	segments, _ := ls.segments(&version) // an error means that there is no segment
	segments = slices.DeleteFunc(segments, func(seg *segment) bool {
		start := seg.checkpoint
		return start.version > min(first.version, suspect.version) || slices.Equal(start.names, suspect.names)
	})
	if len(segments) > 2 {
		segments = []*segment{segments[0], segments[len(segments)-1]}
	}
	var found *reference
	for _, seg := range segments {
		r, err := c.log.newReference(ctx, seg, tests)
		switch {
		case failedRequest(err) != nil:
			return nil, err
		case err != nil: // a file in this segment is invalid
		case r.unexplained == nil:
			r.avoided = checkpointsBetween(ls.checkpoints, suspect.version, suspect.version)
			return r, nil
		default:
			found = r
		}
	}
	return found, nil
}

// newReference replays a segment up to the checksum file of each test, and then to its end.
func (l *Log) newReference(ctx context.Context, seg *segment, tests []checksumTest) (_ *reference, err error) {
	r := &reference{seg: seg}
	var replayed int64 // the version of r.summary
	for _, t := range tests {
		replayed = t.checksum.version
		if r.summary, err = l.replaySummary(ctx, seg.upTo(replayed)); err != nil {
			return nil, err
		}
		if r.summary.agrees(t.checksum.summary) {
			continue
		}
		explained, err := l.sumExplains(ctx, seg, t.checksum, r.summary)
		if errors.Is(err, errMissedFile) {
			r.stray = err
		} else if err != nil {
			return nil, err
		}
		if !explained {
			failed := checksumTest{checksum: t.checksum, version: replayed, got: r.summary, want: t.checksum.summary}
			r.unexplained = newMismatch(seg.checkpoint, failed)
			return r, nil
		}
		r.setAside = &t
	}
	if replayed < seg.version {
		if r.summary, err = l.replaySummary(ctx, seg); err != nil {
			return nil, err
		}
	}
	return r, nil
}
