package compaction

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

// Two limits bound the memory of a compaction, however many files it has to merge: that of its census, and that of the
// files in one commit. They are variables, so that tests can lower them.
var (
	// censusBytes gives a census three eighths of the table's memory. By default, that holds a million sorted files.
	censusBytes = func(w *budget.Work) int64 { return max(3*w.Share(), leastCensusBytes) }

	// commitFiles returns how many files a commit may merge. Each takes its whole add, its remove, and their text.
	commitFiles = func(w *budget.Work) int {
		const (
			fileBytes = 4 << 10
			least     = 8 << 10 // so many are nearly always a whole partition, whatever the memory
		)
		return int(min(max(w.Spare()/fileBytes, least), math.MaxInt32))
	}
)

// filesWithin returns how many files a commit of some bytes can usually merge. If the estimate is too high, the groups
// are committed in halves. A single group can't be split, so the estimate is about three times the usual text.
func filesWithin(commitBytes int64) int {
	const (
		textBytes = 1 << 10
		least     = 2
	)
	return int(min(max(commitBytes/textBytes, least), math.MaxInt32))
}

// leastCensusBytes lets a census have a few thousand files, whatever the limits are.
const leastCensusBytes = 1 << 20

// A part says which files a census has. If the files that matter don't fit, a compaction works through them in parts,
// ordered by partition and age, and reads the table's columns once for each. The zero part has all files.
type part struct {
	from, to *position // to isn't included. nil means no bound
	newest   *int64    // the age of the newest file at the first count; nil before it
	counted  bool      // a census has had this part
}

// A position is the place of a file among all files.
type position struct {
	partition string
	modified  int64
	path      uint64
}

func positionOf(partition string, f *file) position { return position{partition, f.modified, f.Path} }

func (p position) compare(other position) int {
	return cmp.Or(
		cmp.Compare(p.partition, other.partition),
		cmp.Compare(p.modified, other.modified),
		cmp.Compare(p.path, other.path),
	)
}

func (p *part) has(partition string, f *file) bool {
	at := positionOf(partition, f)
	return (p.from == nil || at.compare(*p.from) >= 0) && (p.to == nil || at.compare(*p.to) < 0)
}

// hasWhole reports whether the part has all files of a partition.
func (p *part) hasWhole(partition string) bool {
	fromStart := p.from == nil || p.from.compare(startOf(partition)) <= 0
	return fromStart && (p.to == nil || p.to.partition > partition)
}

func startOf(partition string) position {
	return position{partition: partition, modified: math.MinInt64}
}

// next returns the part with the files after this one.
func (p *part) next() part { return part{from: p.to, newest: p.newest} }

// endAt makes the part end at a position, unless it ends earlier. In automatic compaction, new files of earlier parts
// may have taken all the room. It then begins again with the first files.
func (p *part) endAt(end position) {
	switch {
	case p.from != nil && end.compare(*p.from) <= 0:
		*p = part{to: &end}
	case p.to == nil || end.compare(*p.to) < 0:
		p.to = &end
	}
}

// noteCount is called after a census has counted the part. At the first count, the newest file decides which files are
// later, unless it is newer than latest.
func (p *part) noteCount(s *census, latest int64) {
	p.counted = true
	if p.newest == nil && s.newest.Path != "" {
		p.newest = new(min(s.newest.ModificationTime, latest))
	}
}

// isLater reports whether a file has arrived after the first count. A job that took those might never end.
func (p *part) isLater(f *file) bool { return p.newest != nil && f.modified > *p.newest }

// hasBacklog reports whether a group has a file that the part had from its start.
func (p *part) hasBacklog(g *group) bool {
	return slices.ContainsFunc(g.files, func(f *file) bool { return !p.isLater(f) })
}

// isLast reports whether no files follow the part.
func (p *part) isLast() bool { return p.to == nil }

// shrinkPart ends the part earlier, so that a quarter of the census's memory is free again. It divides a partition only
// if that alone is too large.
func (c *compactor) shrinkPart() {
	s := c.census
	room := s.limit / 4 * 3
	partitions := slices.SortedFunc(maps.Values(s.partitions), byPartitionKey)
	var end *position
	for i, p := range partitions {
		files := p.withParked()
		bytes := partitionBytes + int64(len(p.key))
		for _, f := range files {
			bytes += f.memory()
		}
		switch {
		case end != nil:
		case bytes <= room || i == 0 && len(files) < 2: // each part has a file, so that the job ends
			room -= bytes
			continue
		case i == 0:
			end = new(quantile(files, float64(room)/float64(bytes)))
		default:
			end = new(startOf(p.key))
		}
		for _, f := range files {
			if positionOf(p.key, f).compare(*end) >= 0 {
				s.drop(f)
			}
		}
		p.relist(func(f *file) bool { return f.parked })
		s.tidy(p)
	}
	s.forgetEmpty()
	if end != nil {
		c.part.endAt(*end)
	}
}

// quantile returns the position before which about a share of some files are, and at least one. Sorting a million files
// would take longer than reading them, so it sorts a sample.
func quantile(files []*file, share float64) position {
	const samples = 4096
	var sample []position
	for i := 0; i < len(files); i += max(len(files)/samples, 1) {
		sample = append(sample, positionOf(files[i].partition.key, files[i]))
	}
	slices.SortFunc(sample, position.compare)
	return sample[max(int(share*float64(len(sample))), 1)]
}

// leavesRest reports whether the next part goes on within a partition.
func (p *part) leavesRest(partition string) bool {
	return p.to != nil && p.to.compare(startOf(partition)) > 0 && p.to.partition == partition
}

func byPosition(a, b *file) int { return positionOf("", a).compare(positionOf("", b)) }
