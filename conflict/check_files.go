package conflict

import (
	"context"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// checkAddedFiles looks for a file that the winner added and that the loser should have seen.
//
//	               counted? ──no──► none
//	                  │
//	  whole table, or unpartitioned and (mode Off or no reads) ──► the first file
//	                  │
//	mode Exact: some live row of the files that mode Stats keeps
//	mode Stats: OR_i (P_i AND D_i) over all files at once ──failed──► fallback event, and
//	mode Off:   OR_i P_i                                       ◄──────┘
//
// skipped is zero unless statistics, or rows, ruled out what mode Off would have called a conflict.
func (c *Checker) checkAddedFiles(
	ctx context.Context, t *candidate, w *winner, byRows *rowCheck,
) (skipped NoConflict, err error) {
	if !t.countsAdds(w) || byRows.unsettledAdds() == 0 {
		return skipped, nil
	}
	partitioned := len(t.read.partitions) > 0
	switch {
	case t.txn.ReadWholeTable:
		return skipped, c.firstAdd(t, w, byRows, WholeTableRead)
	case t.judgedByPartitionsRead():
		return skipped, c.checkPartitionsRead(ctx, t, w, byRows)
	case len(t.txn.Reads) == 0:
		return skipped, c.firstAdd(t, w, byRows, EmptyReadPredicates)
	case c.o.Mode == Off && !partitioned:
		return skipped, c.firstAdd(t, w, byRows, UnpartitionedTable)
	}
	p := t.probe(c)
	if c.o.Mode == Off {
		return skipped, c.checkPartitions(ctx, t, w, byRows, p, PartitionsOverlap)
	}
	kept, s, failure := c.byStatistics(ctx, w, p, byRows.settledAdds)
	if ctx.Err() != nil {
		return skipped, ctx.Err()
	}
	if failure == nil {
		before := t.counts.SkippedByRows
		if len(kept) > 0 && c.o.Mode == Exact {
			err = byRows.addedRows(ctx, p, kept)
		} else if len(kept) > 0 {
			t.count(kept[0].upTo)
			err = c.addConflict(ctx, t, w, p, kept[0])
		}
		if err != nil {
			return skipped, err
		}
		t.count(s)
		byRows := t.counts.SkippedByRows - before
		if s.SkippedByStats+byRows == 0 {
			return skipped, nil
		}
		skipped = NoConflict{
			Winner: w.Version, FilesConsidered: s.Considered, FilesSkipped: s.SkippedByStats + byRows, Tier: Stats,
		}
		if byRows > 0 {
			skipped.Tier = Exact
		}
		return skipped, nil
	}
	c.observe(ctx, Fallback{
		TxnID: t.info.TxnID(), Winner: w.Version, Class: failureClass(failure), Message: failure.Error(),
	})
	if !partitioned {
		return skipped, c.firstAdd(t, w, byRows, SkippingFailed)
	}
	return skipped, c.checkPartitions(ctx, t, w, byRows, p, SkippingFailed)
}

// byStatistics returns the files that statistics keep, in log order. In mode Stats it returns only the first.
// On error, statistics have neither kept nor excluded any file.
func (c *Checker) byStatistics(
	ctx context.Context, w *winner, p *probe, settled map[int64]bool,
) (kept []survivor, s vectorized.Stats, err error) {
	if p.failure != nil {
		return nil, s, p.failure
	}
	if c.o.Mode == Exact {
		kept, s, err = w.survivors(ctx, p.stats, c.colstats(), settled)
	} else {
		kept, s, err = w.first(ctx, p.stats, c.colstats(), settled)
	}
	if err == nil && (len(kept) == 0 || c.o.Mode == Exact) {
		err = p.partitionError(w)
	}
	for i := range kept {
		kept[i].upTo = p.counted(kept[i].upTo)
	}
	return kept, p.counted(s), err
}

// counted adjusts counts to the table. A constant counts as a partition predicate, but on an unpartitioned table mode
// Off would not have evaluated it.
func (p *probe) counted(s vectorized.Stats) vectorized.Stats {
	if !p.partitioned {
		s.SkippedByStats, s.SkippedByPartition = s.SkippedByStats+s.SkippedByPartition, 0
	}
	return s
}

// countsAdds reports whether the winner's added files matter to the loser at all.
func (t *candidate) countsAdds(w *winner) bool { return w.NumAdds() > 0 && t.exempt(w) == "" }

// exempt returns the reason why the winner's added files don't count for the loser, or "" if they count. It depends
// only on what rebasing doesn't change.
func (t *candidate) exempt(w *winner) string {
	switch {
	case t.blind:
		return "this transaction is a blind append: it read nothing that they could change"
	case t.isolation.Level == SnapshotIsolation:
		return "under SnapshotIsolation only removed files count"
	case t.backfill || t.unbackfill || w.isBackfill() || w.isUnbackfill():
		return "row ids are being backfilled or removed: the files are the same as before"
	case t.isolation.Level == WriteSerializable && blind(w.Commit) && !t.changesMetadata:
		return "under WriteSerializable the files of a blind append may be ordered after this transaction"
	}
	return ""
}

// asks returns the first question to ask about a winner's files if they count, or nil if the files need not be decoded.
func (c *Checker) asks(t *candidate) *question {
	c = c.checks(t.txn)
	if len(t.txn.Reads) == 0 || t.txn.ReadWholeTable || t.blind || t.isolation.Level == SnapshotIsolation ||
		c.o.Mode == Off && len(t.read.partitions) == 0 {
		return nil
	}
	p := t.probe(c)
	q := p.stats
	if q == nil {
		q = p.off()
	}
	if q == nil || q.loose >= 0 {
		return nil
	}
	return q
}

// checkPartitions decides as Delta does: by partition values alone.
func (c *Checker) checkPartitions(
	ctx context.Context, t *candidate, w *winner, byRows *rowCheck, p *probe, reason Reason,
) error {
	q := p.off()
	if q == nil {
		return c.firstAdd(t, w, byRows, PredicateNotUsable)
	}
	kept, s, err := w.first(ctx, q, c.colstats(), byRows.settledAdds)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil && len(kept) == 0 {
		err = p.partitionError(w)
	}
	if err != nil {
		return c.firstAdd(t, w, byRows, PredicateNotUsable)
	}
	if len(kept) == 0 {
		t.count(s)
		return nil
	}
	t.count(kept[0].upTo)
	return t.overlap(w, p, kept[0], q.why(ctx, w, kept[0], c.colstats()).Read, reason)
}

// firstAdd returns the conflict with a winner whose added files all count.
func (c *Checker) firstAdd(t *candidate, w *winner, byRows *rowCheck, reason Reason) error {
	t.counts.FilesConsidered++
	i := 0
	for byRows.settledAdds[int64(i)] { // at least one add is not settled
		i++
	}
	a, err := w.Add(i)
	if err != nil {
		return err
	}
	f := t.conflict(w, ConcurrentAppend, reason)
	f.Path, f.Partition = a.Path, t.partition(a.PartitionValues)
	if len(t.txn.Reads) > 0 {
		f.NameRead(0, t.txn.Reads[0])
	}
	return f
}

// addConflict returns the conflict with a file that statistics could not exclude.
func (c *Checker) addConflict(ctx context.Context, t *candidate, w *winner, p *probe, kept survivor) *Conflict {
	why := p.stats.why(ctx, w, kept, c.colstats())
	f := t.overlap(w, p, kept, why.Read, RangesOverlap)
	f.Reason, f.Ranges, f.Conjunct = p.explain(w, kept, why)
	return f
}

// overlap returns the conflict with a file that a read may have seen.
func (t *candidate) overlap(w *winner, p *probe, kept survivor, read int, reason Reason) *Conflict {
	f := t.conflict(w, ConcurrentAppend, reason)
	f.Path = kept.path
	f.Read, f.Predicate = read, p.text(read)
	if len(t.read.partitions) == 0 {
		return f
	}
	if a, err := w.Add(int(kept.index)); err == nil { // the partition is only for the message
		f.Partition = t.partition(a.PartitionValues)
	}
	return f
}

func (t *candidate) count(s vectorized.Stats) {
	t.counts.FilesConsidered += s.Considered
	t.counts.SkippedByPartition += s.SkippedByPartition
	t.counts.SkippedByStats += s.SkippedByStats
}

// judgedByPartitionsRead reports whether only its files show which partitions the transaction has read.
func (t *candidate) judgedByPartitionsRead() bool {
	return len(t.txn.Reads) == 0 && !t.txn.ReadWholeTable && len(t.read.partitions) > 0
}

// checkPartitionsRead looks for an added file in a partition of which the transaction has read a file. Without a
// predicate, any new row there may be one that it was looking for. For files in other partitions, see
// [candidate.checkReadsDeclared].
func (c *Checker) checkPartitionsRead(ctx context.Context, t *candidate, w *winner, byRows *rowCheck) error {
	p := t.partitionsRead(c)
	if p == nil {
		n := int64(byRows.unsettledAdds())
		t.counts.FilesConsidered += n
		t.counts.SkippedByPartition += n
		return nil
	}
	err := c.checkPartitions(ctx, t, w, byRows, p, EmptyReadPredicates)
	if f, ok := errors.AsType[*Conflict](err); ok { // the read is not one of the caller's
		f.Reason = EmptyReadPredicates
		f.Read, f.Predicate = -1, ""
	}
	return err
}

// partitionsRead returns a probe with a read for each partition that the transaction has read, or nil if none counts.
// Values are compared by their types, because writers spell them differently.
func (t *candidate) partitionsRead(c *Checker) *probe {
	if t.read.ofPartitions == nil {
		standIn := &Transaction{Reads: t.partitionReads(), Env: predicate.Env{Zone: c.o.PartitionZone}}
		if len(standIn.Reads) == 0 {
			return nil
		}
		t.read.ofPartitions = c.newProbe(standIn, t.txn.Metadata, c.programOptions())
	}
	return t.read.ofPartitions
}

// partitionReads returns a read for each partition in which the transaction has read or removes a file.
func (t *candidate) partitionReads() (reads []Read) {
	table, err := parsedTable(t.txn.Metadata)
	if err != nil {
		return []Read{{Expr: predicate.Lit(true)}}
	}
	seen := map[string]bool{}
	note := func(values map[string]*string) {
		e := t.inPartition(table, values)
		if text := e.String(); !seen[text] {
			seen[text] = true
			reads = append(reads, Read{Expr: e})
		}
	}
	files := slices.Clone(t.txn.ReadFiles)
	for _, a := range t.txn.Actions {
		if r, ok := a.(*action.Remove); ok {
			files = append(files, ReadFile{Path: r.Path, PartitionValues: r.PartitionValues})
		}
	}
	hasValues := map[string]bool{}
	for _, f := range files {
		if len(f.PartitionValues) > 0 {
			hasValues[f.Path] = true
			note(f.PartitionValues)
		}
	}
	if slices.ContainsFunc(files, func(f ReadFile) bool { return !hasValues[f.Path] }) {
		return []Read{{Expr: predicate.Lit(true)}} // that file may be in any partition
	}
	return reads
}

// inPartition returns the condition that a row is in a partition. A missing value restricts nothing. Neither does a
// binary one, whose text is not that of a cast.
func (t *candidate) inPartition(table *schema.Table, values map[string]*string) predicate.Expr {
	var conjuncts []predicate.Expr
	for _, name := range t.read.partitions {
		column, err := table.Lookup(name.logical)
		text, known := values[name.physical]
		switch x := predicate.Col(name.logical); {
		case err != nil || !known || column.Type.Kind == schema.Binary:
		case text == nil || *text == "":
			conjuncts = append(conjuncts, predicate.Null(x))
		default:
			conjuncts = append(conjuncts, predicate.Eq(x, &predicate.Cast{X: predicate.Lit(*text), To: column.Type}))
		}
	}
	return predicate.AllOf(conjuncts...)
}

// checkRemovedFiles looks for files that the winner removed and the loser depends on. Files are matched by path alone:
// a file whose deletion vector was replaced was removed and added, and the loser saw its old state. Conflicts are
// reported in Delta's order: files that were read, the whole table, files that the loser removes too. Unlike Delta,
// this check also looks for files that the loser only adds again, which would restore removed rows.
func (c *Checker) checkRemovedFiles(ctx context.Context, t *candidate, w *winner, byRows *rowCheck) error {
	if len(w.Removes) == 0 || byRows.moved {
		return nil
	}
	var readded, twice error
	for _, path := range t.knownAmong(w.removedFiles().byFile) {
		r := w.removeOf(path)
		f := byRows.files[path]
		if f == nil { // no option has compared its rows
			f = &changedFile{}
		}
		if f.settled {
			continue
		}
		if f.clash != nil {
			return f.clash
		}
		if read, ok := t.read.files[path]; ok {
			conflict := t.removedConflict(w, ConcurrentDeleteRead, FileRemoved, r, read.PartitionValues)
			conflict.Note = f.note
			conflict.nameOnlyRead(t.txn.Reads)
			// Rows can't lift the conflict over a file that the loser itself removes, marks or adds again. The loser is
			// about to write rows of the file again, whether they match its reads or not: both sides would keep them.
			if c.o.RemovedRows && t.read.adds.get(path) == nil && t.read.removes.get(path) == nil {
				var err error
				if conflict, err = byRows.removedRow(ctx, r); err != nil {
					return err
				}
			}
			if conflict != nil {
				return conflict
			}
			continue
		}
		if t.read.adds.get(path) != nil && readded == nil {
			readded = t.removedConflict(w, ConcurrentDeleteRead, ReaddedFile, r, nil)
		}
		if own := t.read.removes.get(path); own != nil && twice == nil {
			conflict := t.removedConflict(w, ConcurrentDeleteDelete, FileRemovedTwice, r, own.PartitionValues)
			conflict.Note = f.note
			twice = conflict
		}
	}
	if t.txn.ReadWholeTable {
		if i := slices.IndexFunc(w.Removes, byRows.isUnsettled); i >= 0 {
			whole := t.conflict(w, ConcurrentDeleteRead, WholeTableRead)
			whole.Path = w.Removes[i].Path
			return whole
		}
	}
	if twice != nil {
		return twice
	}
	return readded
}

// removedConflict returns the conflict over a removed file. The loser's own knowledge of the file's partition takes
// precedence over the winner's remove, which may lack it.
func (t *candidate) removedConflict(
	w *winner, kind Kind, reason Reason, r *action.Remove, own map[string]*string,
) *Conflict {
	f := t.conflict(w, kind, reason)
	f.Path = r.Path
	if len(own) == 0 && r.PartitionValues != nil {
		own = r.PartitionValues
	}
	f.Partition = t.partition(own)
	return f
}
