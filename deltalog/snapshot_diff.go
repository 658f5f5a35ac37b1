package deltalog

import (
	"context"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// This file finds the files that only one of two snapshots has. It takes up to two bytes of memory for each file of the
// table, and a few keys for each file that differs. Only these files are read from a checkpoint as whole adds.
//
// The commits between the versions can't give the answer. An add may repeat a live file, a remove may miss its file, a
// checkpoint may differ from the replay, and the commits may be gone. So the live files themselves are compared:
//
//  1. A pass over each snapshot counts its totals, and sums the hashes of its files in buckets. If a bucket has the
//     same sum in both snapshots, it has the same files.
//  2. The keys of the newer snapshot's files in the other buckets are collected.
//  3. The older snapshot's files in these buckets are looked up. Those without a match are read as whole adds.
//  4. So are the newer snapshot's files that no lookup has matched.
//
// Often both snapshots start from the same checkpoint. Then only the files that the later commits name can differ, and
// these commits stand in for the newer snapshot. So undoing appends takes a single pass over the checkpoint.

const (
	// filesPerBucket trades memory: a bucket takes eight bytes, and one that differs takes a key for each of its files.
	filesPerBucket = 8
	// maxBuckets bounds the memory that a wrong footer can cause.
	maxBuckets = 1 << 22
	// decodedAtOnce is how many whole adds of a checkpoint share their round trips.
	decodedAtOnce = 8 << 10
)

// Diff calls onlyThen with the add of each file that only then has, and onlyNow likewise, in log order. The callbacks
// may keep and change the adds. Before that, it calls eachThen with each file of then, at least once. diff also
// returns the totals of both snapshots.
func Diff(
	ctx context.Context, then, now *Snapshot, onlyThen, onlyNow func(*action.Add), eachThen func(path, vector []byte),
) (thenTotals, nowTotals storedadds.Totals, err error) {
	then = then.current()
	now, mayDiffer := now.current().since(then)
	buckets := min(max(now.mostFiles(), 0)/filesPerBucket+1, maxBuckets)
	before, err := then.tally(ctx, buckets, mayDiffer, storedadds.Totals{}, eachThen)
	if err != nil {
		return thenTotals, nowTotals, err
	}
	after, err := now.tally(ctx, buckets, mayDiffer, before.common, func(_, _ []byte) {})
	if err != nil {
		return thenTotals, nowTotals, err
	}
	if slices.Equal(before.sums, after.sums) {
		return before.all, after.all, nil
	}
	m := &matching{
		isSuspect: func(key filehash.Key) bool { return *before.sums.of(key) != *after.sums.of(key) && mayDiffer(key) },
		settled:   map[filehash.Key]bool{},
	}
	if before.all.Files == before.common.Files { // no file of the older snapshot can match or differ
		return before.all, after.all, m.report(ctx, now, m.lacksMatch, onlyNow)
	}
	err = m.report(ctx, now, m.offer, nil)
	if err == nil {
		err = m.report(ctx, then, m.match, onlyThen)
	}
	if err == nil && m.waiting > 0 {
		err = m.report(ctx, now, m.lacksMatch, onlyNow)
	}
	return before.all, after.all, err
}

// since returns the part of s that has to be compared with an earlier snapshot, and the files that may differ. If s
// continues the segment of then, these are the later commits and the files that they name. Otherwise they are all.
func (s *Snapshot) since(then *Snapshot) (part *Snapshot, mayDiffer func(filehash.Key) bool) {
	hasIndex := !s.lowMemory || s.checkpoint != nil
	if !hasIndex || !s.segment.continues(then.segment) {
		return s, func(filehash.Key) bool { return true }
	}
	first := len(then.segment.commits)
	later := *s
	later.checkpoint = nil
	later.pinned = true // the fallback has all files
	later.replay = &replay{
		adds:  slices.Concat(make([]lineSet, first), s.replay.adds[first:]),
		cache: s.replay.cache, prints: s.replay.prints, trust: s.replay.trust,
	}
	return &later, func(key filehash.Key) bool {
		at, named := s.replay.last.get(key)
		return named && int(at.commit) >= first
	}
}

// continues reports whether a segment is known to have the checkpoint of another one, and to begin with its commits.
func (s *segment) continues(before *segment) bool {
	same := func(a, b CommitFile) bool { return a.Entry.Name == b.Entry.Name && ledger.SameEntry(a.Entry, b.Entry) }
	n := len(before.commits)
	return s.checkpoint.equal(before.checkpoint) && n <= len(s.commits) &&
		slices.EqualFunc(s.commits[:n], before.commits, same)
}

// mostFiles returns an upper limit of the number of files, without a request.
func (s *Snapshot) mostFiles() (n int64) {
	if s.checkpoint != nil {
		n = s.checkpoint.Rows()
	}
	for _, lines := range s.replay.adds {
		n += int64(bitset.Count(lines))
	}
	return n
}

// bucketSums has the sum of the hashes of the files in each bucket. The hashes have a random seed, so different files
// give the same sum with a chance of one in 2^64.
type bucketSums []uint64

func (b bucketSums) of(key filehash.Key) *uint64 { return &b[key.Lo%uint64(len(b))] }

// A tally is the result of the first pass over a snapshot.
type tally struct {
	all    storedadds.Totals
	common storedadds.Totals // of the files that can't differ
	sums   bucketSums        // of the other files
}

// tally counts the files of the snapshot, on top of some common files that were counted before. It calls visit with
// each file.
func (s *Snapshot) tally(
	ctx context.Context, buckets int64, mayDiffer func(filehash.Key) bool, common storedadds.Totals,
	visit func(path, vector []byte),
) (t tally, err error) {
	count := func(c *storedadds.Columns) {
		t.all.Add(c)
		same := make([]int, 0, c.Len)
		var path, vector []byte
		for i := range c.Len {
			path = append(path[:0], c.Paths[i]...)
			vector = append(vector[:0], c.Vectors.At(i).UniqueID()...)
			visit(path, vector)
			if key := filehash.KeyOf(path, vector); mayDiffer(key) {
				*t.sums.of(key) += key.Hi
			} else {
				same = append(same, i)
			}
		}
		c.Keep(same)
		t.common.Add(c)
	}
	err = s.WithFallback(ctx, func(s *Snapshot) error {
		t = tally{all: common, common: common, sums: make(bucketSums, buckets)}
		for c, err := range s.Columns(ctx, storedadds.Identity|storedadds.Size|storedadds.Rows) {
			if err != nil {
				return err
			}
			count(c)
		}
		return nil
	})
	return t, err
}

// A matching pairs the files of two snapshots in the buckets that differ. A pass may ask about a file again after a
// fallback, so each step can be repeated.
type matching struct {
	isSuspect func(filehash.Key) bool

	mu      sync.Mutex            // scans ask about files from several goroutines
	settled map[filehash.Key]bool // true if the file was matched or reported; false if it waits for a match
	waiting int
}

// offer makes a file of the newer snapshot wait for a match. It wants no add.
func (m *matching) offer(key filehash.Key) (wanted bool) {
	if _, known := m.settled[key]; !known {
		m.settled[key] = false
		m.waiting++
	}
	return false
}

// match looks up a file of the older snapshot. It wants the add unless the file is known.
func (m *matching) match(key filehash.Key) (wanted bool) {
	settled, known := m.settled[key]
	if known && !settled {
		m.settled[key] = true
		m.waiting--
	}
	return !known
}

// lacksMatch wants the add of a file of the newer snapshot, unless the file is settled.
func (m *matching) lacksMatch(key filehash.Key) (wanted bool) { return !m.settled[key] }

// report passes the suspect files of a snapshot to a step, and calls visit once with each add that the step wants.
func (m *matching) report(
	ctx context.Context, s *Snapshot, step func(filehash.Key) (wanted bool), visit func(*action.Add),
) error {
	skip := func(path, vector []byte) bool {
		key := filehash.KeyOf(path, vector)
		if !m.isSuspect(key) {
			return true
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		return !step(key)
	}
	settle := func(add *action.Add) {
		key := filehash.KeyOf([]byte(add.Path), []byte(add.DeletionVector.UniqueID()))
		m.mu.Lock()
		m.settled[key] = true
		m.mu.Unlock()
		visit(add)
	}
	return s.WithFallback(ctx, func(s *Snapshot) error {
		rest := *s
		rest.skip = skip
		return rest.eachAdd(ctx, settle)
	})
}

// eachAdd is like Adds, for a snapshot that skips most files. It reads the paths and deletion vectors of the
// checkpoint, and other pages only if they hold a file that is left.
func (s *Snapshot) eachAdd(ctx context.Context, visit func(*action.Add)) error {
	if s.checkpoint != nil {
		if err := s.eachStoredAdd(ctx, visit); err != nil {
			return err
		}
	}
	for add, err := range committedActions[*action.Add](ctx, s, s.replay.adds) {
		if err != nil {
			return err
		}
		visit(add)
	}
	return nil
}

func (s *Snapshot) eachStoredAdd(ctx context.Context, visit func(*action.Add)) error {
	var selections []colstats.Selection
	selected := 0
	decode := func() error {
		adds, err := colstats.DecodeAdds(ctx, selections)
		if err != nil {
			return err
		}
		for _, add := range adds {
			visit(add)
		}
		selections = nil
		selected = 0
		return nil
	}
	scan := checkpoint.Scan{Stats: colstats.Options{Lines: true}, Seen: s.seen()}
	for b, err := range s.checkpoint.Batches(ctx, scan) {
		if err != nil {
			return err
		}
		rows := make([]int, b.Len())
		for i := range rows {
			rows[i] = i
		}
		selections = append(selections, b.Adds().Select(rows))
		selected += len(rows)
		if selected < decodedAtOnce {
			continue
		}
		if err := decode(); err != nil {
			return err
		}
	}
	return decode()
}
