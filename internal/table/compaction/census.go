package compaction

import (
	"cmp"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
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
	newest     *action.Add // of all files, and so the least likely to be archived; nil if there is none

	// The partitions in which a plan may find work, without heavy files and with them.
	lightWork, anyWork map[*partition]bool
}

// rules are all that decides which files a census has.
type rules struct {
	where, order                       string
	targetBytes                        int64
	automatic, byKey, clustered, purge bool
}

func (c *compactor) rules() rules {
	return rules{
		where: c.o.Where, order: c.order, targetBytes: c.o.TargetBytes,
		automatic: c.automatic, byKey: c.byKey, clustered: c.clustered, purge: c.o.Purge,
	}
}

// A partition has the files of a census with the same partition values.
type partition struct {
	key   string
	live  int     // files that aren't gone
	files []*file // in log order, without the large ones; some may be gone
	large *largeFiles

	// For automatic sorts: see [compactor.hasEnoughUnsorted].
	unsortedBytes int64
	lacksUnsorted bool
}

// partitionBytes is about the memory of a partition and of its entries in maps, without its key.
const partitionBytes = 160

// clear drops all files.
func (s *census) clear() {
	*s = census{
		rules: s.rules, part: s.part, limit: s.limit,
		files: map[uint64]*file{}, partitions: map[string]*partition{},
		lightWork: map[*partition]bool{}, anyWork: map[*partition]bool{},
	}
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
func (s *census) put(f *file, isLarge bool) {
	p := f.partition
	if isLarge {
		p.large = cmp.Or(p.large, &largeFiles{})
		p.large.add(f)
	} else {
		p.files = append(p.files, f)
	}
	p.live++
	p.unsortedBytes += unsortedBytes(f)
	s.files[f.File] = f
	s.bytes += f.memory()
	s.unsettle(p)
}

// drop removes a file. Its partition's lists keep it until [census.tidy].
func (s *census) drop(f *file, isLarge bool) {
	p := f.partition
	if isLarge {
		p.large.missing++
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
	s.lightWork[p] = true
	s.anyWork[p] = true
}

// tidy frees what a partition keeps of files that are gone.
func (s *census) tidy(p *partition) {
	p.files = slices.DeleteFunc(p.files, isGone)
	if len(p.files) < cap(p.files)/4 {
		p.files = slices.Clone(p.files)
	}
	if p.live > 0 {
		return
	}
	delete(s.partitions, p.key)
	delete(s.lightWork, p)
	delete(s.anyWork, p)
	s.bytes -= partitionBytes + int64(len(p.key))
}

func isGone(f *file) bool { return f.gone }

// all returns the files of a partition, in a new list.
func (p *partition) all() []*file {
	files := slices.Clone(p.files)
	if p.large != nil {
		files = append(files, p.large.files...)
	}
	return slices.DeleteFunc(files, isGone)
}

func byPartitionKey(a, b *partition) int { return cmp.Compare(a.key, b.key) }

// plan returns the groups of the partitions that may have work, in the order of their keys. only may be nil, or has the
// keys of the partitions to look at.
func (s *census) plan(lightOnly bool, only map[string]bool, groupsOf func(*partition) []*group) (groups []*group) {
	work := &s.anyWork
	if lightOnly {
		work = &s.lightWork
	}
	partitions := slices.SortedFunc(maps.Keys(*work), byPartitionKey)
	*work = map[*partition]bool{} // a map that was large once takes long to walk
	for _, p := range partitions {
		if only != nil && !only[p.key] {
			(*work)[p] = true
			continue
		}
		s.tidy(p)
		if planned := groupsOf(p); len(planned) > 0 {
			groups = append(groups, planned...)
			(*work)[p] = true
		}
	}
	return groups
}
