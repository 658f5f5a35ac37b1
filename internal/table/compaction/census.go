package compaction

import (
	"cmp"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
)

// A census has the files that a plan may choose, by partition. It reads the table once, by columns, and then follows
// the commits. A plan skips the partitions in which nothing has changed since it found nothing to do.
//
// A census only guides: before a group is merged, the index confirms its files (sources.go). So a census may lack
// files, and it leaves some out if they don't fit (part.go).
type census struct {
	rules  rules
	part   *part
	cursor fileindex.Cursor
	limit  int64 // bytes
	bytes  int64

	files      map[uint64]*file // by Ref.File
	partitions map[string]*partition
	newest     action.Add // of all files, and so the least likely to be archived; without a path if there is none

	unsettled [planKinds][]*partition // in which a plan may find work
}

// A planKind says which files a plan may choose. One that finds nothing proves nothing about the other kind.
type planKind int

const (
	anyFiles planKind = iota
	lightFiles
	planKinds
)

// rules are all that decides which files a census has. They imply the policy: the name of the order tells whether it is
// a key, and no census serves both a call and automatic compaction.
type rules struct {
	where, order     string
	targetBytes      int64
	clustered, purge bool
}

func (c *compactor) rules() rules {
	return rules{
		where: c.o.Where, order: c.order.name, targetBytes: c.o.TargetBytes,
		clustered: c.clustered, purge: c.o.Purge,
	}
}

// newCensus returns a census that has counted nothing yet.
func (c *compactor) newCensus(limit int64) *census {
	return &census{rules: c.rules(), part: c.part, limit: limit}
}

// serves reports whether a census has the files that a compactor needs. s may be nil.
func (s *census) serves(c *compactor) bool {
	return s != nil && s.part == c.part && s.rules == c.rules()
}

// A partition has the files of a census with the same partition values.
type partition struct {
	key   string
	live  int     // files that aren't gone
	files []*file // in log order, without the large ones; some may be gone
	large *largeFiles

	// An excluded file stays out of these lists, so that plans needn't filter them.
	parked     []*file
	exclusions int32 // see [exclusions.changes]

	// For automatic sorts: see [automaticTree.hasEnough].
	unsortedBytes int64
	lacksUnsorted bool

	unsettled [planKinds]bool // it is in that list of its census
}

// partitionBytes is about the memory of a partition and of its entries in a census, without its key.
const partitionBytes = 192

// clear drops all files.
func (s *census) clear() {
	*s = census{rules: s.rules, part: s.part, limit: s.limit}
	s.files = map[uint64]*file{}
	s.partitions = map[string]*partition{}
}

// partition returns the partition with a key, which may be new.
func (s *census) partition(key string) *partition {
	p := s.partitions[key]
	if p == nil {
		p = &partition{key: key}
		s.partitions[key] = p
		s.bytes += partitionBytes + int64(len(key))
	}
	return p
}

// put adds a file to its partition.
func (s *census) put(f *file) {
	p := f.partition
	p.list(f)
	p.live++
	p.unsortedBytes += unsortedBytes(f)
	s.files[f.File] = f
	s.bytes += f.memory()
	s.unsettle(p)
}

// drop removes a file. Its partition's lists keep it until [census.tidy].
func (s *census) drop(f *file) {
	p := f.partition
	if f.large && !f.parked {
		p.large.noteGone()
	}
	f.gone = true
	p.live--
	p.unsortedBytes -= unsortedBytes(f)
	delete(s.files, f.File)
	s.bytes -= f.memory()
	s.unsettle(p)
}

// unsettle makes the next plans look at a partition.
func (s *census) unsettle(p *partition) {
	for kind := range planKinds {
		s.unsettleFor(kind, p)
	}
}

func (s *census) unsettleFor(kind planKind, p *partition) {
	if !p.unsettled[kind] {
		p.unsettled[kind] = true
		s.unsettled[kind] = append(s.unsettled[kind], p)
	}
}

// forgetEmpty drops the partitions without files from the lists. Plans of one kind may never come.
func (s *census) forgetEmpty() {
	for kind, partitions := range s.unsettled {
		s.unsettled[kind] = slices.DeleteFunc(partitions, func(p *partition) bool { return s.partitions[p.key] != p })
	}
}

// tidy frees what a partition keeps of files that are gone.
func (s *census) tidy(p *partition) {
	p.files = slices.DeleteFunc(p.files, isGone)
	if len(p.files) < cap(p.files)/4 {
		p.files = slices.Clone(p.files)
	}
	if p.live == 0 && s.partitions[p.key] == p {
		delete(s.partitions, p.key)
		s.bytes -= partitionBytes + int64(len(p.key))
	}
}

func isGone(f *file) bool { return f.gone }

func (p *partition) list(f *file) {
	switch {
	case f.parked:
		p.parked = append(p.parked, f)
	case f.large:
		if p.large == nil {
			p.large = &largeFiles{}
		}
		p.large.add(f)
	default:
		p.files = append(p.files, f)
	}
}

// relist makes the lists of a partition again, without the files that are gone.
func (p *partition) relist(isExcluded func(*file) bool) {
	files := p.withParked()
	p.files = nil
	p.large = nil
	p.parked = nil
	for _, f := range files {
		f.parked = isExcluded(f)
		p.list(f)
	}
}

// all returns the files of a partition that aren't parked, in a new list.
func (p *partition) all() []*file {
	files := slices.Clone(p.files)
	if p.large != nil {
		files = append(files, p.large.files...)
	}
	return slices.DeleteFunc(files, isGone)
}

// withParked is like all, but includes the parked files.
func (p *partition) withParked() []*file {
	return slices.DeleteFunc(append(p.all(), p.parked...), isGone)
}

func byPartitionKey(a, b *partition) int { return cmp.Compare(a.key, b.key) }

// plan returns the groups of the partitions that may have work, in the order of their keys. only may be nil, or has the
// keys of the partitions to look at.
func (s *census) plan(kind planKind, only map[string]bool, groupsOf func(*partition) []*group) (groups []*group) {
	partitions := s.unsettled[kind]
	s.unsettled[kind] = nil
	slices.SortFunc(partitions, byPartitionKey)
	for _, p := range partitions {
		p.unsettled[kind] = false
		if only != nil && !only[p.key] {
			s.unsettleFor(kind, p)
			continue
		}
		s.tidy(p)
		planned := groupsOf(p)
		if len(planned) == 0 {
			continue
		}
		s.unsettleFor(kind, p)
		values := partitionValues(p.key)
		for _, g := range planned {
			g.Partition = values
		}
		groups = append(groups, planned...)
	}
	if len(s.unsettled[lightFiles]) > 2*len(s.partitions) {
		s.forgetEmpty()
	}
	return groups
}
