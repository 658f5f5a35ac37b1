package compaction

import (
	"hash/crc32"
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
	groups := c.census.plan(c.kind, only, func(p *partition) []*group {
		if changes := c.excluded.changes(p.key); changes != p.exclusions {
			p.exclusions = changes
			p.relist(c.isExcluded)
		}
		return c.policy.groups(p)
	})
	c.findings.hasBacklog = slices.ContainsFunc(groups, c.part.hasBacklog)
	return groups
}

func (c *compactor) isExcluded(f *file) bool { return c.excluded.has(f.partition.key, f.Path) }

// available removes the files of a partition that this plan has to leave alone.
func (c *compactor) available(p *partition, files []*file) []*file {
	return c.excluded.filter(p.key, slices.DeleteFunc(files, c.isLeftToOthers))
}

// isLeftToOthers reports whether a file is the job of heavy work.
func (c *compactor) isLeftToOthers(f *file) bool {
	return c.taken[f.Path] || c.kind == lightFiles && c.isHeavy(f.size)
}

// maxDeleted is the share of deleted rows from which on a file is written again without them, even if it is large.
// Spark's OPTIMIZE has the same limit.
const maxDeleted = 0.05

// isSmall reports whether a file is worth merging for its size. Merged files rarely reach the target, because their
// sources come whole and compress better together. Without a margin, each call would rewrite them to add a few rows.
func (c *compactor) isSmall(f *action.Add) bool {
	size := f.Size
	if target := f.Tags[fullTag]; target != nil && c.order.sorts() {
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
func (c *compactor) isUnclustered(f *file) bool { return c.order.sorts() && !f.sorted }

// worthClustering reports whether files are sorted even if they don't get fewer. One small file would keep its range.
func (c *compactor) worthClustering(files []*file) bool {
	return slices.ContainsFunc(files, c.isUnclustered) && (len(files) > 1 || !files[0].small)
}

// split splits the files of a partition into groups that are worth merging. They have old files before new ones,
// and share the memory of the list.
func (c *compactor) split(files []*file) []*group {
	sortByAge(files)
	groups, rest := c.fillGroups(files)
	return c.appendIfWorthMerging(groups, rest)
}

// fillGroups puts consecutive files into groups. It returns the full groups that are worth merging, and the files of
// the last group, which may have room for more.
func (c *compactor) fillGroups(files []*file) (groups []*group, rest []*file) {
	most := c.o.TargetBytes
	if c.order.sorts() { // sorted together, rows are spread over several files, each with a range of its own
		most = max(most, c.o.CommitBytes/int64(c.o.Workers))
	}
	var live int64
	for i, f := range files {
		size := f.bytes()
		if live+size > most && len(rest) > 0 || len(rest) == c.mostFiles {
			groups = c.appendIfWorthMerging(groups, rest)
			rest, live = nil, 0
		}
		rest = slices.Clip(files[i-len(rest) : i+1])
		live += size
	}
	return groups, rest
}

// appendIfWorthMerging appends the group of some files if they get fewer, or are purged or clustered.
func (c *compactor) appendIfWorthMerging(groups []*group, files []*file) []*group {
	after := int((bytesIn(files) + c.o.TargetBytes - 1) / c.o.TargetBytes)
	if len(files) > max(after, 1) || slices.ContainsFunc(files, c.worthPurging) || c.worthClustering(files) {
		return append(groups, newGroup(files...))
	}
	return groups
}

// worthPurging reports whether a file is written again without its deleted rows, whatever its size. A
// compaction doesn't purge its own files, because writers would never let it end.
func (c *compactor) worthPurging(f *file) bool {
	return (f.deletedShare() > maxDeleted || c.o.Purge && f.deleted > 0) && !c.made[f.Path]
}

// heavilyMarked is the share of deleted rows from which a file is worn out, however little its vectors have cost.
// Scans still download those rows, which are then a third on top of the live ones. The rewrite copies three rows
// for each that it drops. At maxDeleted it would copy nineteen, too many for work that nobody has asked for.
const heavilyMarked = 0.25

// wear returns 1 or more if a file should be written again without its deleted rows.
//
// A version writes the whole vector of each file that it marks, at 2 bytes a row. Take N rows of r bytes, B changes in
// a version, and files that are rewritten when the share a of their rows is marked. A change then costs a·N/B bytes of
// vectors, and r/a bytes of rewriting. The sum is least at a = √(r·B/N), where both are equal. So a file is worn out
// when its vectors have cost as much as its size. That needs no estimate of B, and also holds for skewed keys.
//
// Files that were written together would wear out together. So each has a limit of its own, between half and one and a
// half times its size, which adds at most 6 % to the cost.
func (c *compactor) wear(f *file) float64 {
	if f.size < smallestTier || !f.marked {
		return 0
	}
	limit := float64(f.size) * (0.5 + float64(crc32.ChecksumIEEE([]byte(f.path)))/(1<<32))
	return max(float64(c.table.Vectors.Of(f.path))/limit, f.deletedShare()/heavilyMarked)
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
