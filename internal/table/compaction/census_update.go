package compaction

import (
	"context"
	"math"
	"reflect"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// An update passes the changes of the table on to a census. It implements [fileindex.Follower].
type update struct {
	*compactor
	omits func(*file) bool // the files that no user of the census may choose; nil means none

	getsAll bool         // it is told of all files, or of too many, so it can't keep those of other parts
	thinned []*partition // which lack unsorted files, and have lost one of the others

	newestChosen atomic.Int64 // the latest time of modification that Choose has seen since Reset

	add   action.Add                        // the current file, without its statistics
	known map[unsafe.Pointer]knownPartition // by the address of a map of partition values, which files share

	current file // scratch: a local variable would move to the heap, because the policy gets its address
}

func (c *compactor) newUpdate() *update {
	return &update{compactor: c, known: map[unsafe.Pointer]knownPartition{}}
}

// follow brings the census up to the version of the listing.
func (u *update) follow(ctx context.Context) error {
	s := u.census
	err := u.listing.Follow(ctx, &s.cursor, u)
	if err != nil || !slices.ContainsFunc(u.thinned, needsUnsorted) {
		return err
	}
	s.cursor = fileindex.Cursor{}
	err = u.listing.Follow(ctx, &s.cursor, u)
	for _, p := range u.thinned { // a full index tells of its overflow last, so a third count would be no better
		p.lacksUnsorted = !needsUnsorted(p)
	}
	return err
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

// Choose returns the files that may count, so that the paths of the others aren't read.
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
	for i := range c.Sizes {
		if i == newest || u.policy.mayCount(c, i) {
			chosen = append(chosen, i)
		}
	}
	return chosen
}

// NeedsRecords keeps a checkpoint's statistics from being read for files whose rows no rule counts.
func (u *update) NeedsRecords(c *storedadds.Columns, i int) bool {
	if !u.order.isKey && c.Vectors.At(i) == nil {
		return false
	}
	add := &u.add
	c.Fill(add, i)
	u.current = u.fileWith(add, storedadds.Unknown)
	return !u.clusteredByOthers(add) && !u.policy.hasEnough(u.census.partitions[u.partitionOf(add).key], &u.current)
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
	f := &u.current
	*f = u.fileWith(add, c.Records[i])
	f.Ref = ref
	if u.clusteredByOthers(add) || u.omits != nil && u.omits(f) || !u.policy.counts(f) {
		return
	}
	partition := u.partitionOf(add)
	if partition.isOdd && !(u.o.Purge && f.deleted > 0) { // a purge can't skip a file, so it fails
		return
	}
	key := partition.key
	if !u.policy.belongs(key, f, u.getsAll) {
		return
	}
	if p := s.partitions[key]; u.policy.hasEnough(p, f) {
		p.lacksUnsorted = true
		return
	}
	u.Remove(ref.File) // a checkpoint may list a file twice
	kept := new(*f)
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
