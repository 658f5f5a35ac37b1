package compaction

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// A group has files that are merged, and the files that come of it.
type group struct {
	Group
	sources []*action.Add
	failed  bool // it is given up, and the cause is excluded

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

func newGroup(sources ...*action.Add) *group {
	g := &group{}
	g.setSources(sources)
	return g
}

func (g *group) setSources(sources []*action.Add) {
	g.sources = sources
	g.Group = Group{Partition: sources[0].PartitionValues, Files: len(sources)}
	for _, f := range sources {
		g.Bytes += f.Size
		g.DeletedRows += deletedRows(f)
	}
}

// maxDeleted is the share of deleted rows from which on a file is written again without them, even if it is large.
// Spark's OPTIMIZE has the same limit.
const maxDeleted = 0.05

// plan chooses the files to merge. Groups are in the order of their partitions, and have old files before new ones.
func (c *compactor) plan(files []*action.Add) (groups []*group) {
	partitions := map[string][]*action.Add{}
	for _, f := range files {
		if c.isSmall(f) || c.worthPurging(f) || c.isUnclustered(f) {
			key := partitionKey(f)
			partitions[key] = append(partitions[key], f)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(partitions)) {
		groups = append(groups, c.split(partitions[key])...)
	}
	return groups
}

// isSmall reports whether a file is worth merging for its size. Merged files rarely reach the target, because their
// sources come whole and compress better together. Without a margin, each call would rewrite them to add a few rows.
func (c *compactor) isSmall(f *action.Add) bool {
	size := f.Size
	if target := f.Tags[fullTag]; target != nil && len(c.sortedBy) > 0 {
		size = max(size, bytesOf(*target))
	}
	return size < c.o.TargetBytes/4*3
}

// fullTag marks a clustered file that was closed as full, but compressed much better than its writer had estimated.
// Sorting it again would give the same file, so it counts as having the target size of that time: the tag's value.
const fullTag = "deltaskip.full"

// isUnclustered reports whether a file has yet to be sorted by the clustering columns.
func (c *compactor) isUnclustered(f *action.Add) bool {
	_, sorted := spanOf(f, c.order)
	return len(c.sortedBy) > 0 && !sorted
}

// worthClustering reports whether files are sorted even if they don't get fewer. One small file would keep its range.
func (c *compactor) worthClustering(files []*action.Add) bool {
	return slices.ContainsFunc(files, c.isUnclustered) && (len(files) > 1 || !c.isSmall(files[0]))
}

// split splits the files of a partition into groups that are worth merging.
func (c *compactor) split(files []*action.Add) (groups []*group) {
	slices.SortFunc(files, byAge)
	most := c.o.TargetBytes
	if len(c.sortedBy) > 0 { // sorted together, rows are spread over several files, each with a range of its own
		most = max(most, c.o.CommitBytes/int64(c.o.Workers))
	}
	var sources []*action.Add
	var live int64
	finish := func() {
		after := int((live + c.o.TargetBytes - 1) / c.o.TargetBytes)
		if len(sources) > max(after, 1) || slices.ContainsFunc(sources, c.worthPurging) || c.worthClustering(sources) {
			groups = append(groups, newGroup(sources...))
		}
		sources, live = nil, 0
	}
	for _, f := range files {
		size := liveBytes(f)
		if live+size > most && len(sources) > 0 {
			finish()
		}
		sources = append(sources, f)
		live += size
	}
	finish()
	return groups
}

func byAge(a, b *action.Add) int {
	return cmp.Or(cmp.Compare(a.ModificationTime, b.ModificationTime), cmp.Compare(a.Path, b.Path))
}

// worthPurging reports whether a file is written again without its deleted rows, whatever its size. A
// compaction doesn't purge its own files, because writers would never let it end.
func (c *compactor) worthPurging(f *action.Add) bool {
	return !c.made[f.Path] && (deletedShare(f) > maxDeleted || c.o.Purge && deletedRows(f) > 0)
}

// liveBytes estimates the size of a file without its deleted rows.
func liveBytes(f *action.Add) int64 { return max(int64(float64(f.Size)*(1-deletedShare(f))), 0) }

func deletedRows(f *action.Add) int64 {
	if f.DeletionVector == nil {
		return 0
	}
	return f.DeletionVector.Cardinality
}

func deletedShare(f *action.Add) float64 {
	n, ok := colstats.Statistics(f.Stats).NumRecords()
	if !ok || n <= 0 {
		return 0
	}
	return float64(deletedRows(f)) / float64(n)
}

// partitionKey is equal for files whose partition values are written the same.
func partitionKey(f *action.Add) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(f.PartitionValues)) {
		fmt.Fprintf(&b, "%q=", name)
		if v := f.PartitionValues[name]; v != nil {
			fmt.Fprintf(&b, "%q", *v)
		}
		b.WriteByte(',')
	}
	return b.String()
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
