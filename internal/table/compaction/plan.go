package compaction

import (
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// A group has files that are merged, and the files that come of it.
type group struct {
	Group
	partition string        // its key
	files     []*file       // as planned
	sources   []*action.Add // only from the start of the merge until the commit
	failed    bool          // it is given up, and the cause is excluded

	adds   []*action.Add           // written, and neither committed nor deleted yet
	record *conflict.CompactedFile // where the rows went; nil if they changed their order
	rows   int64
	// marked has the rows of the merged file that each source has lost since it was read, by path.
	marked map[string]*deletionvector.Vector

	// If rows are sorted:
	regions   []region // of the large files among the sources
	moves     *moves   // nil until the group is sorted
	committed bool
}

func newGroup(files ...*file) *group {
	g := &group{partition: files[0].partition.key, files: files}
	g.Files = len(files)
	for _, f := range files {
		g.Bytes += f.size
		g.DeletedRows += f.deleted
	}
	return g
}

func (g *group) setSources(sources []*action.Add) {
	g.sources = sources
	g.Group = Group{Partition: partitionValues(g.partition), Files: len(sources)}
	for _, f := range sources {
		g.Bytes += f.Size
		g.DeletedRows += deletedRows(f)
	}
}

// choose chooses the groups to merge. only is as for [census.plan].
func (c *compactor) choose(only map[string]bool) []*group {
	c.plannedAt = c.census.cursor
	c.newest = c.census.newest
	for _, key := range c.excluded.takeEnded() {
		if p := c.census.partitions[key]; p != nil {
			c.census.unsettle(p)
		}
	}
	kind := anyFiles
	if c.lightOnly {
		kind = lightFiles
	}
	return c.census.plan(kind, only, func(p *partition) []*group {
		if changes := c.excluded.changes(p.key); changes != p.exclusions {
			p.exclusions = changes
			p.relist(c.isExcluded)
		}
		switch {
		case c.byKey:
			return c.planSorted(p)
		case c.automatic:
			return c.planAutomatic(c.available(p, p.all()))
		}
		return c.split(c.available(p, p.all()))
	})
}

func (c *compactor) isExcluded(f *file) bool { return c.excluded.has(f.partition.key, f.Path) }

// available removes the files of a partition that this plan has to leave alone.
func (c *compactor) available(p *partition, files []*file) []*file {
	return c.excluded.filter(p.key, slices.DeleteFunc(files, c.isLeftToOthers))
}

// isLeftToOthers reports whether a file is the job of heavy work.
func (c *compactor) isLeftToOthers(f *file) bool {
	return c.taken[f.Path] || c.lightOnly && c.isHeavy(f.size)
}

// maxDeleted is the share of deleted rows from which on a file is written again without them, even if it is large.
// Spark's OPTIMIZE has the same limit.
const maxDeleted = 0.05

// isSmall reports whether a file is worth merging for its size. Merged files rarely reach the target, because their
// sources come whole and compress better together. Without a margin, each call would rewrite them to add a few rows.
func (c *compactor) isSmall(f *action.Add) bool {
	size := f.Size
	if target := f.Tags[fullTag]; target != nil && len(c.sortedBy) > 0 {
		size = max(size, bytesOf(*target))
	}
	return size < c.smallBytes()
}

// smallBytes returns the size from which on no file is small.
func (c *compactor) smallBytes() int64 { return c.o.TargetBytes / 4 * 3 }

// fullTag marks a clustered file that was closed as full, but compressed much better than its writer had estimated.
// Sorting it again would give the same file, so it counts as having the target size of that time: the tag's value.
const fullTag = "deltaskip.full"

// isUnclustered reports whether a file has yet to be sorted by the clustering columns.
func (c *compactor) isUnclustered(f *file) bool { return len(c.sortedBy) > 0 && !f.sorted }

// worthClustering reports whether files are sorted even if they don't get fewer. One small file would keep its range.
func (c *compactor) worthClustering(files []*file) bool {
	return slices.ContainsFunc(files, c.isUnclustered) && (len(files) > 1 || !files[0].small)
}

// split splits the files of a partition into groups that are worth merging. They have old files before new ones,
// and share the memory of the list.
func (c *compactor) split(files []*file) (groups []*group) {
	// The last group of a divided partition goes to the next part. So a call has the groups that it would have in one.
	carriesOn := !c.automatic && len(files) > 0 && c.part.leavesRest(files[0].partition.key)
	if carriesOn {
		slices.SortFunc(files, byPosition)
	} else {
		sortByAge(files)
	}
	most := c.o.TargetBytes
	if len(c.sortedBy) > 0 { // sorted together, rows are spread over several files, each with a range of its own
		most = max(most, c.o.CommitBytes/int64(c.o.Workers))
	}
	var sources []*file
	var live int64
	finish := func() {
		after := int((live + c.o.TargetBytes - 1) / c.o.TargetBytes)
		if len(sources) > max(after, 1) || slices.ContainsFunc(sources, c.worthPurging) || c.worthClustering(sources) {
			groups = append(groups, newGroup(sources...))
		}
		sources, live = nil, 0
	}
	for i, f := range files {
		size := f.bytes()
		if live+size > most && len(sources) > 0 || len(sources) == c.mostFiles {
			finish()
		}
		sources = slices.Clip(files[i-len(sources) : i+1])
		live += size
	}
	if carriesOn && sources[0] != files[0] {
		c.part.endAt(positionOf(sources[0].partition.key, sources[0]))
	} else {
		finish()
	}
	return groups
}

// worthPurging reports whether a file is written again without its deleted rows, whatever its size. A
// compaction doesn't purge its own files, because writers would never let it end.
func (c *compactor) worthPurging(f *file) bool {
	return (f.deletedShare() > maxDeleted || c.o.Purge && f.deleted > 0) && !c.made[f.Path]
}

// bytesOf parses a size such as 104857600 or 100mb. It returns 0 if the text is no size.
func bytesOf(text string) int64 {
	text = strings.ToLower(strings.TrimSpace(text))
	digits := strings.TrimRight(text, "kmgtb")
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	shift := map[string]uint{"": 0, "b": 0, "k": 10, "kb": 10, "m": 20, "mb": 20, "g": 30, "gb": 30, "t": 40, "tb": 40}
	by, ok := shift[text[len(digits):]]
	if err != nil || !ok || n < 0 || n > 1<<62>>by {
		return 0
	}
	return n << by
}
