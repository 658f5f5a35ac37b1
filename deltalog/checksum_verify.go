package deltalog

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
)

// A version's files can be counted in two ways. A sum takes an earlier count, plus the adds and minus the removes of
// the commits since. It is wrong if a commit repeats an add or a remove. A replay matches the actions file by file. A
// remove has missed its file if the table has none with that path and deletion vector. If a snapshot differs from its
// checksum files, its version is replayed from an older checkpoint or the first commit:
//
//	the checksum files          the replay                                result
//	--------------------------  ----------------------------------------  -----------------------------------
//	are missing, unusable or    isn't needed, or isn't possible           not Verified
//	  too far away
//	agree                       isn't needed                              Verified
//	differ by a sum of commits  agrees with them and with the checkpoint  Verified
//	equal the sum over the      agrees with the checkpoint, and no        Mismatch: the checksum file is wrong
//	  replay's commits            remove has missed its file
//	all differ, and one is not  agrees with them, and only adds files     Mismatch: CheckpointWrong
//	  before the checkpoint       that the checkpoint doesn't name
//	likewise                    likewise, but such a file is gone         [ErrMismatch] from withCorrection
//	differ                      shows anything else, or isn't possible    [ErrMismatch]
//
// The last row includes a checksum file that differs from both the checkpoint and the replay. It may be the only sign
// that a commit has lost a line. It also includes an earlier checksum file alone against the checkpoint: the sum from
// that file and the replay read the same commits, so they are not independent. And it includes a later file alone, if
// the replay reads commits whose tombstones the checkpoint may have dropped: one of them may have lost a remove.
//
// A checksum file is too far away if it is over 100 versions before the checkpoint. Only the newest file after the
// checkpoint is compared. If its writer has counted the files of a damaged log, the ones before it aren't noticed.

// A Verification is the result of [Snapshot.Compare]. The zero value means that nothing was verified.
type Verification struct {
	// Verified is false if no checksum file could be compared. Nothing then speaks for or against the log.
	Verified bool
	Mismatch *Mismatch // nil unless a checksum file disagrees
	// UsedOlderFiles means that the result rests on files of the log from before the checkpoint's version.
	UsedOlderFiles bool
	// Head is for [Log.WriteChecksum]. It is nil unless a snapshot's version lacks a checksum file. Its Size is a sum
	// over the commits, and is nil unless the checkpoint is confirmed and these can be added up.
	Head *Head
}

// Compare compares the snapshot with checksum files, before work that can't be undone. It compares the number of files,
// their total size, the protocol and the metadata. That usually takes two requests: the newest checksum file up to the
// checkpoint tests the checkpoint, and the newest one after it tests the commits.
//
// If they differ, the version is replayed from an older checkpoint or from the first commit. If the replay shows which
// file is wrong, the result has a Mismatch. If it leaves a doubt, the error matches [ErrMismatch]. A checksum file that
// is over 100 versions before the checkpoint is not compared. Damage that the newest checksum file already includes is
// not noticed.
//
// Compare corrects nothing. If the Mismatch says CheckpointWrong, the snapshot may lack files, so don't do the work.
//
// Checksum files and replays come from the store. The snapshot itself may come from a disk cache, and Compare then says
// nothing about the store's copy of its checkpoint. [Snapshot.Validate] reads that, too.
//
// Compare has no fallback for a damaged checkpoint. Call it within [Snapshot.WithFallback].
func (s *Snapshot) Compare(ctx context.Context) (Verification, error) {
	s = s.uncached()
	c := s.comparison(ctx)
	v, err := c.run(ctx)
	if err != nil || s.segment.checksum != nil {
		return v, err
	}
	v.Head = s.Head()
	if !v.Verified || v.Mismatch != nil {
		return v, nil
	}
	sum, err := c.summed(ctx, s.segment.commits)
	if err != nil {
		return Verification{}, err
	}
	if sum.size != nil && sum.size.Bytes != unknownBytes {
		v.Head.Size = sum.size
	}
	return v, nil
}

// comparison returns the comparison of a snapshot, which must be uncached.
func (s *Snapshot) comparison(ctx context.Context) *comparison {
	stored := sync.OnceValues(func() (summary, error) { return s.checkpointSummary(ctx) })
	return &comparison{log: s.log, seg: s.segment, stored: stored, known: s.replay.summaryChanges, snapshot: s}
}

// checkpointSummary counts the files of the snapshot's checkpoint.
func (s *Snapshot) checkpointSummary(ctx context.Context) (summary, error) {
	if s.checkpoint == nil {
		return summary{size: &Size{}}, nil // every table starts empty
	}
	t, err := s.checkpoint.Checkpoint.Totals(ctx)
	if err != nil {
		return summary{}, err
	}
	size := &Size{t.Files, t.Bytes}
	return summary{size: size, protocol: s.checkpoint.protocol, metadata: s.checkpoint.metadata}, nil
}

// CompareCheckpoint is like [Snapshot.Compare], for a checkpoint that the caller has read. It usually takes one
// request. names are those of [checkpoint.Open]. found has the Size of the checkpoint's adds. Its Protocol and Metadata
// are compared unless they are nil, and its other fields are ignored.
func (l *Log) CompareCheckpoint(ctx context.Context, names []string, found *Head) (Verification, error) {
	if len(names) == 0 {
		return Verification{}, errors.New("a checkpoint needs at least one file")
	}
	name, ok := checkpoint.ParseName(path.Base(names[0]))
	if !ok {
		return Verification{}, fmt.Errorf("%s is not the name of a checkpoint", names[0])
	}
	if found == nil || found.Size == nil {
		return Verification{}, errors.New("comparing a checkpoint needs the size of its adds")
	}
	seg := &segment{version: name.Version, checkpoint: checkpointSet{version: name.Version, names: names}}
	stored := summary{size: found.Size, protocol: found.Protocol, metadata: found.Metadata}
	c := &comparison{log: l.Uncached(), seg: seg, stored: func() (summary, error) { return stored, nil }}
	return c.run(ctx)
}

// A comparison compares a checkpoint, and the commits after it, with checksum files.
type comparison struct {
	log    *Log // uncached
	seg    *segment
	stored func() (summary, error) // of the checkpoint; called only if there is something to compare with
	known  []summaryChange         // of the commits after the checkpoint, as far as the caller has read them

	snapshot *Snapshot // of the segment; nil if the segment has no commits
}

// A checksumTest is the result of comparing one checksum file.
type checksumTest struct {
	checksum  *checksumFile
	version   int64   // of the checksum file or the checkpoint, whichever is later
	got, want summary // of that version: by the checkpoint, and by the checksum file
}

func (t checksumTest) passed() bool { return t.got.agrees(t.want) }

// failed is not the opposite of passed. The test of an earlier checksum file stays open if the commits after that file
// can't be added up.
func (t checksumTest) failed() bool { return t.got.contradicts(t.want) }

// run compares.
func (c *comparison) run(ctx context.Context) (v Verification, err error) {
	defer func() {
		if c.snapshot != nil && (v.Mismatch != nil || errors.Is(err, ErrMismatch)) { // it may stem from a cache
			c.snapshot.Forget()
		}
	}()
	v, err = c.attempt(ctx, !c.seg.checkpoint.lacksChecksum)
	if !errors.Is(err, logstore.ErrNotFound) && !errors.Is(err, ErrMismatch) {
		return v, err
	}
	// A clean-up may have deleted the older files meanwhile. Before its first deletion, it gives the checkpoint that
	// stays a right checksum file, so one more attempt is enough.
	if err := c.forgetDeletedChecksums(ctx); err != nil {
		return Verification{}, err
	}
	return c.attempt(ctx, true)
}

// forgetDeletedChecksums lists the checksum files after the checkpoint again.
func (c *comparison) forgetDeletedChecksums(ctx context.Context) error {
	if len(c.seg.checksums) == 0 {
		return nil
	}
	first := c.seg.checkpoint.version + 1
	ls, err := c.log.listBetween(ctx, first, c.seg.version)
	if err != nil {
		return err
	}
	if len(between(ls.commits, first, first)) == 0 { // an expired segment must not pass as one without evidence
		return nil
	}
	seg := *c.seg
	seg.checksums = between(ls.checksums, first, seg.version)
	c.seg = &seg
	return nil
}

// attempt compares once. tryOwn says whether the checkpoint's own version may have a checksum file.
func (c *comparison) attempt(ctx context.Context, tryOwn bool) (Verification, error) {
	tests, err := c.tests(ctx, tryOwn)
	if err != nil || len(tests) == 0 {
		return Verification{}, err
	}
	doubtful := slices.DeleteFunc(slices.Clone(tests), checksumTest.passed)
	supported := len(doubtful) < len(tests)
	switch {
	case len(doubtful) == 0:
		return Verification{Verified: true, UsedOlderFiles: tests[0].checksum.version < c.seg.checkpoint.version}, nil
	case slices.ContainsFunc(doubtful, checksumTest.failed):
		return c.decide(ctx, doubtful, supported)
	}
	return c.decideOpen(ctx, doubtful[0], supported)
}

// tests compares up to two checksum files: first one up to the checkpoint's version, and then a later one. The later
// one alone isn't enough, because its writer may have counted the adds of the checkpoint.
func (c *comparison) tests(ctx context.Context, tryOwn bool) (tests []checksumTest, _ error) {
	search := &checksumSearch{log: c.log, seg: c.seg}
	settled := false // a checksum file from beyond the segment would add nothing
	crc, err := search.earlier(ctx, tryOwn)
	if err != nil {
		return nil, err
	}
	if crc != nil {
		t, err := c.testEarlier(ctx, crc)
		if err != nil {
			return nil, err
		}
		tests = append(tests, t)
		settled = t.passed() || crc.version == c.seg.checkpoint.version
	}
	crc, err = search.newest(ctx)
	if crc == nil && err == nil && !settled {
		crc, err = search.beyond(ctx)
	}
	if crc == nil {
		return tests, err
	}
	t, err := c.testLater(ctx, crc)
	return append(tests, t), err
}

// testEarlier compares the checkpoint with a sum: a checksum file that is no newer, plus the commits between the two.
func (c *comparison) testEarlier(ctx context.Context, crc *checksumFile) (t checksumTest, err error) {
	t = checksumTest{checksum: crc, version: c.seg.checkpoint.version}
	if t.got, err = c.stored(); err != nil {
		return t, err
	}
	t.want, err = c.log.addUp(ctx, crc.summary, crc.commits, nil)
	return t, err
}

// testLater compares a later checksum file with a sum: the checkpoint, plus the commits between the two.
func (c *comparison) testLater(ctx context.Context, crc *checksumFile) (t checksumTest, err error) {
	t = checksumTest{checksum: crc, version: crc.version, want: crc.summary}
	if t.got, err = c.summed(ctx, crc.commits); err != nil || t.passed() {
		return t, err
	}
	// A sum is wrong or unknown after unusual commits, such as one that adds a file again, so only a replay counts
	// against the checksum file.
	seg := &segment{checkpoint: c.seg.checkpoint, commits: crc.commits, checksums: c.seg.checksums}
	if crc.version == c.seg.version {
		t.got, err = c.snapshot.summary(ctx)
	} else {
		t.got, err = c.log.replaySummary(ctx, seg)
	}
	if err != nil || t.passed() {
		return t, err
	}
	// The checksum file is a sum, too. It may differ from ours because its writer began to add up at a later version.
	explained, err := c.log.sumExplains(ctx, seg, crc, t.got)
	if explained {
		t.got = t.want
	}
	if errors.Is(err, errMissedFile) {
		return t, nil
	}
	return t, err
}

// summed returns the checkpoint's summary plus some commits, which must follow the checkpoint directly.
func (c *comparison) summed(ctx context.Context, commits []CommitFile) (summary, error) {
	stored, err := c.stored()
	if err != nil {
		return summary{}, err
	}
	return c.log.addUp(ctx, stored, commits, c.known)
}

// Verified is like [Snapshot.WithFallback], for work that can't be undone. It first compares the snapshot as
// [Snapshot.Compare] does. read gets the snapshot of [Snapshot.WithCorrection], and the mismatch or nil.
// That snapshot has an uncached log. Its checkpoint may be the cached one that was compared, and then so are the
// checkpoint's tombstones. To rely on those, open the snapshot through [Log.Uncached].
func (s *Snapshot) Verified(ctx context.Context, read func(*Snapshot, *Mismatch) error) error {
	return s.uncached().WithFallback(ctx, func(s *Snapshot) error {
		v, err := s.comparison(ctx).run(ctx)
		if err != nil {
			return err
		}
		return s.WithCorrection(ctx, v.Mismatch, func(s *Snapshot) error { return read(s, v.Mismatch) })
	})
}
