package upkeep

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// A sample has up to this many of the newest commits, and of their bytes.
	mostCommits = 500
	mostBytes   = 64 << 20
	// Fewer commits, or a shorter time, say nothing about a month.
	leastCommits = 10
	leastTime    = 10 * time.Second

	commitsAhead = 16
)

// ErrTooFew means that a table has too little history for a forecast.
var ErrTooFew = errors.New("a forecast needs ten commits that span ten seconds")

// A Sample sums up the newest commits of a table.
type Sample struct {
	size deltalog.Size // of the table; zero if it is unknown
	last Last
	time time.Duration

	commits, commitBytes float64
	compactions          float64
	offers               float64
	late                 float64 // commits whose writers didn't know the version before theirs
	passed               float64 // the versions that the writers of all transactions didn't know
	writers              float64 // as far as their application ids tell them apart
	applications         map[string]bool

	adds, addBytes               float64 // actions, and the length of their statistics and paths
	tombstones, withVectors      float64
	dataFiles, removedFiles      float64 // that are new in the table, and that have left it
	removedBytes                 float64
	otherFiles, otherBytes       float64 // new deletion vectors and change data
	insertedRows, markedRows     float64 // without those that compaction moves
	insertedFiles, insertedBytes float64
	changes                      Changes

	// The table has grown by these rows and these bytes. Either may be negative.
	grownRows, grownBytes float64

	// The largest new file tells the size of a row once small files have been merged.
	largestBytes, largestRows float64
}

// Measure reads the commits up to a head.
func Measure(ctx context.Context, log *deltalog.Log, head *deltalog.Head) (*Sample, error) {
	s := &Sample{last: ReadLast(ctx, log), applications: map[string]bool{}}
	if head.Size != nil {
		s.size = *head.Size
	}
	versions := func(context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for version := head.Version; version > 0 && version >= head.Version-mostCommits; version-- {
				if !yield(version, nil) {
					return
				}
			}
		}
	}
	// A commit counts with the time since the one before it, so the oldest gives only its time.
	var later *deltalog.Commit
	for c, err := range ordered.Map(ctx, commitsAhead, versions, log.Commit, nil) {
		if errors.Is(err, logstore.ErrNotFound) || s.commitBytes > mostBytes {
			break
		}
		if err != nil {
			return nil, err
		}
		if later != nil {
			s.time += timeBetween(c, later)
			if err := s.count(later); err != nil {
				return nil, err
			}
		}
		later = c
	}
	if s.commits < leastCommits {
		return nil, ErrTooFew
	}
	if err := s.extendTime(ctx, log, later); err != nil {
		return nil, err
	}
	return s, nil
}

// extendTime takes the rate of a busy table from more versions than the sample has, until they span leastTime. oldest
// is the commit before the sample.
func (s *Sample) extendTime(ctx context.Context, log *deltalog.Log, oldest *deltalog.Commit) error {
	versions, span := int64(s.commits), s.time
	for span < leastTime {
		if oldest.Version <= 1 {
			return ErrTooFew
		}
		earlier, err := log.Commit(ctx, max(oldest.Version-versions, 1))
		if errors.Is(err, logstore.ErrNotFound) {
			return ErrTooFew
		}
		if err != nil {
			return err
		}
		versions += oldest.Version - earlier.Version
		span += timeBetween(earlier, oldest)
		oldest = earlier
	}
	s.time = time.Duration(float64(span) * (s.commits / float64(versions)))
	return nil
}

func timeBetween(earlier, later *deltalog.Commit) time.Duration {
	return time.UnixMilli(later.Timestamp()).Sub(time.UnixMilli(earlier.Timestamp()))
}

func (s *Sample) count(c *deltalog.Commit) error {
	before := *s
	s.commits++
	s.changes.Count(c.Info)
	s.commitBytes += float64(c.Entry.Size)
	s.countWriters(c)
	for _, changes := range c.CDC {
		s.otherFiles++
		s.otherBytes += float64(changes.Size)
	}
	removed := map[string]*action.Remove{}
	for _, r := range c.Removes {
		removed[r.Path] = r
		s.tombstones++
		if r.DeletionVector != nil {
			s.withVectors++
		}
	}
	vectorFiles := map[string]bool{}
	for a, err := range c.Adds() {
		if err != nil {
			return err
		}
		s.countAdd(a, removed[a.Path])
		delete(removed, a.Path)
		if v := a.DeletionVector; v != nil && v.StorageType != "i" {
			vectorFiles[v.PathOrInlineDV] = true
			s.otherBytes += float64(v.SizeInBytes)
		}
	}
	s.otherFiles += float64(len(vectorFiles))
	var goneBytes float64
	for _, r := range removed {
		s.removedFiles++
		if r.Size == nil {
			continue
		}
		s.removedBytes += float64(*r.Size)
		if r.DataChange {
			goneBytes += float64(*r.Size)
		}
	}
	s.countGrowth(&before, c, goneBytes)
	return nil
}

// countGrowth counts what the last commit has added to the table, given the sample without it and the size of the files
// that it has removed as a change of data. The new files of a rewrite are mostly old rows. Their size differs a little
// from that of the old files, which a month would turn into gigabytes, so the commit's counts of rows come first.
func (s *Sample) countGrowth(before *Sample, c *deltalog.Commit, goneBytes float64) {
	inserted := s.changes.inserted - before.changes.inserted
	updated := s.changes.updated - before.changes.updated
	deleted := s.changes.deleted - before.changes.deleted
	switch {
	case goneBytes == 0:
		s.grownRows += s.insertedRows - before.insertedRows
	case updated+deleted > 0 && c.Info.Operation() != "WRITE": // an overwrite doesn't count its new rows
		s.grownRows += inserted - deleted
		s.grownRows += s.markedRows - before.markedRows // they take space until they are compacted
	default:
		s.grownBytes += s.insertedBytes - before.insertedBytes - goneBytes
	}
}

// countAdd counts an add. before is the remove of the same data file in its commit, or nil.
func (s *Sample) countAdd(a *action.Add, before *action.Remove) {
	s.adds++
	s.addBytes += float64(len(a.Path) + len(a.Stats))
	if before != nil {
		s.markedRows += marked(a.DeletionVector) - marked(before.DeletionVector)
		return
	}
	s.dataFiles++
	rows, known := colstats.Statistics(a.Stats).NumRecords()
	if !known || rows <= 0 {
		rows = a.Size // so that a byte stands for a row
	}
	if a.DataChange {
		s.insertedRows += float64(rows)
		s.insertedFiles++
		s.insertedBytes += float64(a.Size)
	}
	if float64(a.Size) > s.largestBytes {
		s.largestBytes, s.largestRows = float64(a.Size), float64(rows)
	}
}

func marked(v *action.DeletionVector) float64 {
	if v == nil {
		return 0
	}
	return float64(v.Cardinality)
}

// countWriters counts what a commit tells of the races before it.
func (s *Sample) countWriters(c *deltalog.Commit) {
	if c.Info == nil {
		return
	}
	if c.Info.Operation() == "OPTIMIZE" {
		s.compactions++
		return
	}
	passed := func(read int64) float64 {
		if read < 0 || read >= c.Version {
			return 0
		}
		return float64(c.Version - 1 - read)
	}
	unknown := 0
	for _, txn := range c.Txns {
		if !s.applications[txn.AppID] {
			s.applications[txn.AppID] = true
			unknown++
		}
	}
	if shared := conflict.SharedVersionOf(c); shared != nil && shared.Collector != "" {
		s.writers += float64(min(unknown, len(shared.Accepted)))
		for _, offer := range shared.Accepted {
			s.offers++
			s.passed += passed(offer.ReadVersion)
		}
		return
	}
	if unknown > 0 && unknown == len(c.Txns) { // one writer may have several ids
		s.writers++
	}
	if read := c.Info.ReadVersion(); read != nil && passed(*read) > 0 {
		s.late++
		s.passed += passed(*read)
	}
}
