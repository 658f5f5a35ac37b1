package deltalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/logstore"
)

// A listing is the content of the log's folder, starting at some version.
type listing struct {
	commits     []CommitFile    // by version
	checksums   []CommitFile    // N.crc, by version
	checkpoints []checkpointSet // complete checkpoints, from the newest to the oldest
	from        int64           // the version at which it starts
	began       time.Time       // time before the store was asked
	end         logtail.End     // where the log was known to end before that
	basis       ledger.Basis
}

// A checkpointSet lists the files of one checkpoint.
type checkpointSet struct {
	version int64
	names   []string         // relative to the table's root, parts in order
	entries []logstore.Entry // of the names
	time    time.Time        // modification time of the newest file

	lacksChecksum bool // its version is known to have no checksum file
}

func newCheckpointSet(version int64, entries ...logstore.Entry) checkpointSet {
	set := checkpointSet{version: version, entries: entries}
	for _, e := range entries {
		set.names = append(set.names, e.Name)
		if e.ModTime.After(set.time) {
			set.time = e.ModTime
		}
	}
	return set
}

// equal reports whether two listings show the same checkpoint with the same contents.
func (c checkpointSet) equal(other checkpointSet) bool {
	return slices.Equal(c.names, other.names) && slices.EqualFunc(c.entries, other.entries, ledger.SameEntry)
}

// checkpointsBetween returns the checkpoints of versions first to last. The list is sorted like that of a listing.
func checkpointsBetween(sets []checkpointSet, first, last int64) []checkpointSet {
	from := sort.Search(len(sets), func(i int) bool { return sets[i].version <= last })
	to := sort.Search(len(sets), func(i int) bool { return sets[i].version < first })
	return sets[from:to]
}

// list reads the log's folder, starting at a version.
func (l *Log) list(ctx context.Context, from int64) (*listing, error) {
	return l.listBetween(ctx, from, math.MaxInt64)
}

// listBetween lists the files of some versions, including both ends.
func (l *Log) listBetween(ctx context.Context, from, last int64) (*listing, error) {
	ls := listing{from: from, began: time.Now(), basis: l.state.Ledger.Basis()}
	ls.end, _ = l.state.End.Load()
	type split struct {
		version int64
		parts   int
	}
	multipart := map[split][]logstore.Entry{}
	end := fmt.Sprintf("%s/%020d~", Dir, last) // sorts after the names of all files of that version
	after := ""
	if from > 0 {
		after = fmt.Sprintf("%s/%020d", Dir, from) // sorts before the names of all files of that version
	}
	for e, err := range l.store.List(ctx, Dir, after) {
		if err != nil {
			return nil, fmt.Errorf("listing the log: %w", err)
		}
		if last < math.MaxInt64 && e.Name > end {
			break
		}
		base := path.Base(e.Name)
		if n, ok := checkpoint.ParseName(base); ok {
			if n.Parts > 0 {
				key := split{n.Version, n.Parts}
				multipart[key] = append(multipart[key], e) // in order, because the listing is sorted
			} else {
				ls.checkpoints = append(ls.checkpoints, newCheckpointSet(n.Version, e))
			}
		} else if version, ok := versionOf(base, ".json"); ok {
			ls.commits = append(ls.commits, CommitFile{version, e})
		} else if version, ok := versionOf(base, ".crc"); ok {
			ls.checksums = append(ls.checksums, CommitFile{version, e})
		}
	}
	for key, parts := range multipart {
		if len(parts) != key.parts { // names are distinct, so the right number means that none is missing
			continue
		}
		ls.checkpoints = append(ls.checkpoints, newCheckpointSet(key.version, parts...))
	}
	slices.SortFunc(ls.checkpoints, func(a, b checkpointSet) int {
		// If a version has several checkpoints, any of them works. Sorting makes the choice the same every time.
		return cmp.Or(cmp.Compare(b.version, a.version), cmp.Compare(len(a.names), len(b.names)),
			slices.Compare(a.names, b.names))
	})
	if err := l.record(ctx, &ls, from, last); err != nil {
		return nil, err
	}
	return &ls, nil
}

// listings is the maximum number of attempts to list a log that keeps changing.
const listings = 3

// withoutGaps repeats a listing if commits are missing. A listing may miss a commit that is written
// during the listing, and still contain a later one.
func withoutGaps[T any](list func() (T, error)) (got T, err error) {
	var gap *GapError
	for range listings {
		if got, err = list(); !errors.As(err, &gap) {
			break
		}
	}
	return got, err
}

// versionOf parses a file name that consists of 20 digits and an extension.
func versionOf(base, ext string) (int64, bool) {
	digits, ok := strings.CutSuffix(base, ext)
	if !ok || len(digits) != 20 || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	version, err := strconv.ParseInt(digits, 10, 64)
	return version, err == nil && version < math.MaxInt64 // so that version+1 is valid too
}

// A segment is the part of a log from which one version is built.
type segment struct {
	version    int64
	checkpoint checkpointSet // has no names if the segment starts at the first commit
	commits    []CommitFile  // commits after the checkpoint, up to version
	head       *CommitFile   // commit of version itself; nil if it is gone
	checksum   *CommitFile   // nil if there is none
	checksums  []CommitFile  // checksum files after the checkpoint, up to version
	newestAt   time.Time     // see [Snapshot.newestAt]
	shortcut   *shortcut     // nil if there is none
	basis      ledger.Basis

	// candidates has all checkpoints that the log had from the version of checkpoint on, including unusable ones.
	candidates []checkpointSet
}

// newestCheckpoint returns the version of the newest checkpoint that the log had, even if it is unusable, or -1.
func (s *segment) newestCheckpoint() int64 {
	if len(s.candidates) == 0 {
		return s.checkpoint.version
	}
	return s.candidates[0].version
}

// A shortcut builds a version from a checksum file instead of a checkpoint, for callers that don't need the files.
type shortcut struct {
	checksum CommitFile
	commits  []CommitFile  // commits after the checksum's version
	own      *CommitFile   // commit of that version; nil if it is gone
	reversed *checksumPair // see [listing.reversedPair]
}

// shortcut returns the shortcut to a version from the newest checksum file, or nil.
func (ls *listing) shortcut(version int64) *shortcut {
	sums := between(ls.checksums, 0, version)
	if len(sums) == 0 {
		return nil
	}
	s := shortcut{checksum: sums[len(sums)-1]}
	s.commits = between(ls.commits, s.checksum.Version+1, version)
	own := between(ls.commits, s.checksum.Version, s.checksum.Version)
	if gaps(s.commits, s.checksum.Version+1, version) != nil || len(own) == 1 && outlived(s.checksum, own[0]) {
		return nil
	}
	if len(checkpointsBetween(ls.checkpoints, s.checksum.Version+1, version)) > 0 { // a covered commit may be late
		return nil
	}
	if len(own) == 1 {
		s.own = &own[0]
	}
	s.reversed = ls.reversedPair(version)
	return &s
}

// outlived reports whether a checksum file describes an earlier commit of the same version, which somebody has deleted.
// Writers create the file after the commit, and don't replace an existing one. Copying a table may reverse this order,
// but the times are then close.
func outlived(checksum, commit CommitFile) bool {
	return commit.Entry.ModTime.Sub(checksum.Entry.ModTime) > time.Minute
}

// newest returns the newest version, or false for an empty log.
func (ls *listing) newest() (int64, bool) {
	version := int64(-1)
	if n := len(ls.commits); n > 0 {
		version = ls.commits[n-1].Version
	}
	if len(ls.checkpoints) > 0 {
		version = max(version, ls.checkpoints[0].version)
	}
	return version, version >= 0
}

// oldest returns the version at which the history begins, or the newest version if none can be built. A checkpoint
// that has outlasted the commits next to it doesn't count, because no later version can be built from it.
func (ls *listing) oldest() int64 {
	oldest, _ := ls.newest()
	if len(ls.commits) > 0 && ls.commits[0].Version == 0 {
		return 0
	}
	for _, set := range slices.Backward(ls.checkpoints) {
		oldest = set.version
		later := between(ls.commits, oldest, math.MaxInt64-1)
		if len(later) > 0 && later[0].Version-oldest <= 1 {
			break
		}
	}
	return oldest
}

// segments returns the ways to build a version, or the newest version if it is nil. The best comes first: from its
// newest checkpoint, then from older ones, then from the first commit. Without an error there is at least one.
func (ls *listing) segments(version *int64) ([]*segment, error) {
	target, ok := ls.newest()
	if !ok {
		return nil, ErrNoTable
	}
	if version != nil {
		hasCheckpoint := len(checkpointsBetween(ls.checkpoints, *version, *version)) > 0
		if *version > target || *version < ls.oldest() && !hasCheckpoint {
			return nil, &VersionError{Version: *version, Oldest: ls.oldest(), Newest: target}
		}
		target = *version
	}
	short := ls.shortcut(target)
	var segments []*segment
	var missing []Range // of the first segment that failed
	for _, set := range append(slices.Clone(ls.checkpoints), checkpointSet{version: -1}) {
		if set.version > target {
			continue
		}
		commits := between(ls.commits, set.version+1, target)
		if gap := gaps(commits, set.version+1, target); gap != nil {
			if missing == nil {
				missing = gap
			}
			continue
		}
		set.lacksChecksum = len(between(ls.checksums, set.version, set.version)) == 0
		seg := &segment{version: target, checkpoint: set, commits: commits, shortcut: short, basis: ls.basis}
		seg.checksums = between(ls.checksums, set.version+1, target)
		seg.candidates = checkpointsBetween(ls.checkpoints, set.version, target)
		if newest, _ := ls.newest(); newest == target {
			seg.newestAt = ls.began
		}
		if head := between(ls.commits, target, target); len(head) == 1 {
			seg.head = &head[0]
		}
		if sum := between(ls.checksums, target, target); len(sum) == 1 {
			seg.checksum = &sum[0]
		}
		segments = append(segments, seg)
	}
	if segments == nil {
		return nil, ls.explainGap(target, missing)
	}
	return segments, nil
}

// explainGap returns the error for a version that can't be built. A clean-up spares a checkpoint that was written late,
// such as a classic one beside a V2 checkpoint, and deletes the commits around it. So if a newer checkpoint exists and
// the log has no commit from before the gap, the version has expired, and the log isn't damaged.
func (ls *listing) explainGap(version int64, missing []Range) error {
	if len(between(ls.commits, 0, missing[0].First)) == 0 {
		for _, set := range slices.Backward(ls.checkpoints) {
			if set.version > version {
				newest, _ := ls.newest()
				return &VersionError{Version: version, Oldest: set.version, Newest: newest}
			}
		}
	}
	return &GapError{Version: version, Missing: missing}
}

// between returns the files of versions first to last.
func between(files []CommitFile, first, last int64) []CommitFile {
	at := func(version int64) int {
		i, _ := slices.BinarySearchFunc(files, version, func(f CommitFile, v int64) int {
			return cmp.Compare(f.Version, v)
		})
		return i
	}
	return files[at(first):at(last+1)]
}

// gaps returns the versions between first and last, both included, that are missing among the commits.
func gaps(commits []CommitFile, first, last int64) []Range {
	var missing []Range
	next := first
	for _, c := range commits {
		if c.Version > next {
			missing = append(missing, Range{next, c.Version - 1})
		}
		next = c.Version + 1
	}
	if next <= last {
		missing = append(missing, Range{next, last})
	}
	return missing
}
