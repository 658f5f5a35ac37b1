package compaction

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
	"github.com/deltaskip/deltaskip/internal/engine/labels"
)

// updateCensus brings the census up to the version of the listing.
func (c *compactor) updateCensus(ctx context.Context) error {
	ctx, end := labels.Begin(ctx, labels.Select, c.table.Name, c.txn.Metadata)
	defer end()
	c.openCensus()
	defer c.chargeCensus()
	s := c.census
	u := &update{compactor: c}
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
	if c.part.newest == nil && s.newest != nil {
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
}

func (u *update) Reset() {
	u.census.clear()
	u.getsAll = true
	u.thinned = nil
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

// NeedsRecords keeps a checkpoint's statistics from being read for files whose rows no rule counts.
func (u *update) NeedsRecords(add *action.Add) bool {
	if !u.byKey && add.DeletionVector == nil || u.clusteredByOthers(add) {
		return false
	}
	f := u.fileOf(add)
	return !u.hasEnoughUnsorted(u.census.partitions[u.partitionKey(add)], &f)
}

func (u *update) Add(add *action.Add, ref fileindex.Ref) {
	s := u.census
	if s.newest == nil || isNewer(add, s.newest) {
		s.newest = add
	}
	f := u.fileOf(add)
	f.Ref = ref
	if u.clusteredByOthers(add) || !u.mayChoose(&f) || u.hasOddPartition(add) {
		return
	}
	key := u.partitionKey(add)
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
	return cmp.Or(cmp.Compare(a.ModificationTime, b.ModificationTime), cmp.Compare(a.Path, b.Path)) > 0
}

// pathShare is the share of its limit, as a divisor, up to which a census keeps all paths.
const pathShare = 16

// mayChoose reports whether a plan has to know a file.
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
