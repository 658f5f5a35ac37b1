package compaction

import (
	"context"
	"math"
	"reflect"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

// updateCensus brings the census up to the version of the listing.
func (c *compactor) updateCensus(ctx context.Context) error {
	ctx, end := labels.Begin(ctx, labels.Select, c.table.Name, c.txn.Metadata)
	defer end()
	c.openCensus()
	defer c.chargeCensus()
	s := c.census
	u := c.newUpdate()
	err := c.listing.Follow(ctx, &s.cursor, u)
	if err == nil && slices.ContainsFunc(u.thinned, needsUnsorted) {
		s.cursor = fileindex.Cursor{}
		err = c.listing.Follow(ctx, &s.cursor, u)
		for _, p := range u.thinned { // a full index tells of its overflow last, so a third count would be no better
			p.lacksUnsorted = !needsUnsorted(p)
		}
	}
	if err != nil {
		return err
	}
	c.part.counted = true
	if c.part.newest == nil && s.newest.Path != "" {
		c.part.newest = new(s.newest.ModificationTime)
		if c.lasting { // a time in the future would make no file look new
			c.part.newest = new(min(*c.part.newest, time.Now().UnixMilli()))
		}
	}
	return nil
}

// openCensus begins a new census, unless there is one for the same job.
func (c *compactor) openCensus() {
	if c.census == nil && c.lasting {
		c.census, _ = c.listing.Kept(c.part).(*census)
	}
	if s := c.census; s != nil && s.part == c.part && s.rules == c.rules() {
		return
	}
	c.census = &census{rules: c.rules(), part: c.part, limit: censusBytes(c.table.Cache.Work())}
	if !c.lasting {
		return
	}
	c.census.limit = min(c.census.limit, max(c.listing.Room()/4*3, leastCensusBytes))
	if c.part.isLast() && c.part.counted { // the table has to be read anyway
		*c.part = part{}
	}
}

// chargeCensus makes the census count against the table's memory. One that outlasts its compaction is left to the
// index, so that an idle or closed table frees both together.
func (c *compactor) chargeCensus() {
	if c.lasting {
		c.listing.Keep(c.part, c.census, c.census.bytes)
		return
	}
	c.censusLease.Release()
	c.censusLease = c.table.Cache.Work().Charge(c.census.bytes)
}

// An update passes the changes of the table on to a census. It implements [fileindex.Follower].
type update struct {
	*compactor
	getsAll bool         // it is told of all files, or of too many, so it can't keep those of other parts
	thinned []*partition // which lack unsorted files, and have lost one of the others

	newestChosen atomic.Int64 // the latest time of modification that Choose has seen since Reset

	add   action.Add                        // the current file, without its statistics
	known map[unsafe.Pointer]knownPartition // by the address of a map of partition values, which files share
}

func (c *compactor) newUpdate() *update {
	return &update{compactor: c, known: map[unsafe.Pointer]knownPartition{}}
}

func (u *update) Reset() {
	u.census.clear()
	u.getsAll = true
	u.thinned = nil
	u.newestChosen.Store(math.MinInt64)
}

func (u *update) Remove(key uint64) {
	f := u.census.files[key]
	if f == nil {
		return
	}
	u.census.drop(f)
	if f.partition.lacksUnsorted && !f.sorted {
		u.thinned = append(u.thinned, f.partition)
	}
}

// Choose returns the files for which [compactor.mayChoose] may be true, so that the paths of the others aren't read.
// It also returns the newest file, unless an earlier call has seen a newer one. If a later commit has removed that
// file, the census takes an older one for the newest. That does no harm: no file that it chooses is newer.
func (u *update) Choose(c *storedadds.Columns) (chosen []int) {
	newest := -1
	latest := u.newestChosen.Load()
	for i, modified := range c.Modified {
		if modified >= latest {
			newest, latest = i, modified
		}
	}
	u.newestChosen.Store(latest) // if calls overlap, a later one may only choose a file more
	sorts := u.byKey || len(u.sortedBy) > 0
	small := u.smallBytes()
	for i, size := range c.Sizes {
		if sorts || size < small || i == newest || c.Deleted.At(i) != 0 && u.mayPurge(c.Records[i], c.Deleted[i]) {
			chosen = append(chosen, i)
		}
	}
	return chosen
}

// mayPurge reports whether a plan may choose a large file because of its deleted rows.
func (u *update) mayPurge(records, deleted int64) bool {
	f := file{records: records, deleted: deleted}
	return u.automatic || u.o.Purge || records == storedadds.Unknown || f.deletedShare() > maxDeleted
}

// NeedsRecords keeps a checkpoint's statistics from being read for files whose rows no rule counts.
func (u *update) NeedsRecords(c *storedadds.Columns, i int) bool {
	if !u.byKey && c.Vectors.At(i) == nil {
		return false
	}
	add := &u.add
	c.Fill(add, i)
	f := u.fileWith(add, storedadds.Unknown)
	return !u.clusteredByOthers(add) && !u.hasEnoughUnsorted(u.census.partitions[u.partitionOf(add).key], &f)
}

// A knownPartition is what an update has found out about some partition values.
type knownPartition struct {
	key   string
	isOdd bool
}

// maxKnownPartitions limits the maps of partition values that an update keeps alive.
const maxKnownPartitions = 4 << 10

// partitionOf describes the partition values of a file.
func (u *update) partitionOf(add *action.Add) knownPartition {
	values := reflect.ValueOf(add.PartitionValues).UnsafePointer()
	p, found := u.known[values]
	if found {
		return p
	}
	if len(u.known) == maxKnownPartitions {
		clear(u.known)
	}
	p = knownPartition{key: u.partitionKey(add), isOdd: u.hasOddPartition(add)}
	u.known[values] = p
	return p
}

func (u *update) Add(c *storedadds.Columns, i int, ref fileindex.Ref) {
	s := u.census
	add := &u.add
	c.Fill(add, i)
	if s.newest.Path == "" || isNewer(add, &s.newest) {
		s.newest = *add
	}
	f := u.fileWith(add, c.Records[i])
	f.Ref = ref
	if u.clusteredByOthers(add) || !u.mayChoose(&f) {
		return
	}
	partition := u.partitionOf(add)
	if partition.isOdd && !(u.o.Purge && f.deleted > 0) { // a purge can't skip a file, so it fails
		return
	}
	key := partition.key
	if !u.belongs(key, &f) {
		return
	}
	if p := s.partitions[key]; u.hasEnoughUnsorted(p, &f) {
		p.lacksUnsorted = true
		return
	}
	u.Remove(ref.File) // a checkpoint may list a file twice
	kept := new(f)
	kept.partition = s.partition(key)
	// Paths only order files of the same age, so they aren't worth much memory.
	if s.bytes < s.limit/pathShare {
		kept.keepPath(add.Path)
	}
	kept.parked = u.isExcluded(kept)
	s.put(kept)
	if kept.large && !kept.parked && u.wear(kept) >= 1 {
		kept.partition.large.worn = true
	}
	if s.bytes > s.limit {
		u.shrinkPart()
		u.getsAll = true
	}
}

// isNewer orders files as a group does, so the newest file is not the first of its group.
func isNewer(a, b *action.Add) bool {
	return a.ModificationTime > b.ModificationTime || a.ModificationTime == b.ModificationTime && a.Path > b.Path
}

// pathShare is the share of its limit, as a divisor, up to which a census keeps all paths.
const pathShare = 16

// mayChoose reports whether a plan has to know a file. [update.Choose] must keep all such files, apart from a large one
// whose deletion vector is empty: writing it again would gain nothing.
func (c *compactor) mayChoose(f *file) bool {
	switch {
	case !c.lasting && c.isLeftToOthers(f): // beside a call of Compact, which has a census of its own
		return false
	case c.byKey:
		return true
	case c.automatic:
		return c.wear(f) >= 1 || c.hasTier(f)
	}
	return f.small || c.worthPurging(f) || c.isUnclustered(f)
}

// belongs reports whether a file is the job of this compaction, and of its current part. Automatic compaction takes
// new files in any part, because they would pile up.
func (u *update) belongs(partition string, f *file) bool {
	if u.automatic {
		return !u.getsAll || u.part.isLater(f) || u.part.has(partition, f)
	}
	return u.part.has(partition, f) && (!u.part.isLater(f) || u.made[f.Path])
}
