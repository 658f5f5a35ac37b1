package conflict

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/schema"
)

// An Explanation describes how far a transaction's reads reach into the files of the winners. It contains the facts
// behind a [Result], which ends at the first conflicting file.
type Explanation struct {
	Isolation Isolation
	Unusable  []Unusable // by read, for the metadata that the transaction read
	// Separating has, for each read, the columns that can exclude files by their statistics. Partition columns are left
	// out.
	Separating [][]*schema.Column
	Winners    []Reach // in version order; the last one may be a winner that conflicts before its files are examined
}

// An Unusable is a conjunct of a read that excludes no file.
type Unusable struct {
	Read     int
	Conjunct string // as SQL
	Reason   string // in plain words
}

// A Reach describes which of one winner's files a transaction's reads may have missed. It is based on partitions and
// statistics, whatever the checker's mode is.
type Reach struct {
	Winner        WinnerInfo
	Adds, Removes int
	// Rearranged is set if the winner only moved rows between files: it adds and removes files, all with dataChange
	// false.
	Rearranged bool
	// Exempt is the reason, in words, why the added files don't count; it is empty if they count.
	Exempt string

	// If the added files count, SkippedByPartition is the number of files whose partition no read may match.
	// SkippedByStats is the number of files in which statistics prove that no row matches a read. The other files may
	// contain such a row, and Files lists the first of them.
	SkippedByPartition, SkippedByStats int64
	Files                              []ReachedFile // the first ten, in the order of the commit
	// Failure is why statistics could not be used; nil if they were used.
	Failure error

	// RemovedRead is the number of removed files that the transaction read. RemovedTwice is the number of removed files
	// that the transaction removes as well.
	RemovedRead, RemovedTwice int64
	// Shared lists the first ten removed files that the transaction removes as well, or marked rows of.
	Shared []SharedFile

	// Err ended the explanation before the winner's files were examined. It is a [*Conflict], or the error that left
	// the outcome undetermined.
	Err error
}

// Reached returns how many of the added files may contain a row that the transaction should have read.
func (r *Reach) Reached() int64 {
	if r.Exempt != "" || r.Err != nil {
		return 0
	}
	return int64(r.Adds) - r.SkippedByPartition - r.SkippedByStats
}

// A ReachedFile is an added file that may contain a row of a read, with what is known about the file.
type ReachedFile struct {
	Path      string
	Partition string // such as "[p=1]"; empty on an unpartitioned table
	Read      int    // the first read that may match; -1 if it is unknown what the transaction read
	Predicate string // the predicate of that read, as SQL; a long one is abridged
	Reason    Reason // the reason that a conflict in mode Stats would have
	Conjunct  string // PREDICATE_NOT_USABLE: a conjunct that excludes no file
	Ranges    string // what the file's statistics contain, as text for people
}

// maxReached is the maximum number of files that a Reach lists.
const maxReached = 10

// Explain examines every winner up to version last as mode Stats does. It examines all files of a winner, whether or
// not an earlier winner conflicts. It decides nothing: see [Checker.Check].
func (c *Checker) Explain(ctx context.Context, txn *Transaction, last int64) (*Explanation, error) {
	by := *c
	by.o.Mode, by.o.Observer = Stats, nil
	t, err := by.newCandidate(txn)
	if err != nil {
		return nil, err
	}
	files, err := by.after(ctx, txn.ReadVersion)
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(f deltalog.CommitFile) bool { return f.Version > last })
	e := &Explanation{Isolation: t.isolation}
	if txn.ReadVersion >= 0 && len(txn.Reads) > 0 {
		p := t.probe(&by)
		e.Unusable, e.Separating = p.unusable(), p.separating()
	}
	for w, err := range by.winners(ctx, []*checkState{{candidate: t}}, files) {
		if err != nil {
			return nil, err
		}
		reach := by.reach(ctx, t, w)
		w.release()
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		e.Winners = append(e.Winners, reach)
		if reach.Err != nil {
			break
		}
	}
	return e, nil
}

// reach examines one winner. It also adopts from the winner what is needed to interpret the next winner's files.
func (c *Checker) reach(ctx context.Context, t *candidate, w *winner) (r Reach) {
	r = Reach{Winner: InfoOf(w.Commit), Adds: w.NumAdds(), Removes: len(w.Removes), Rearranged: w.rearranged()}
	defer host.Recover(&r.Err)
	for _, check := range beforeFiles {
		if r.Err = check(t, w); r.Err != nil {
			return r
		}
	}
	t.next = w.Version + 1
	for _, removed := range w.Removes {
		path := dataFileOf(removed.Path)
		if t.txn.ReadWholeTable || t.read.files[path] != nil {
			r.RemovedRead++
		}
		if t.read.removes.get(path) != nil {
			r.RemovedTwice++
		}
	}
	if r.Shared, r.Err = (&rowCheck{c: c, t: t, w: w}).sharedFiles(ctx); r.Err != nil {
		return r
	}
	if r.Adds == 0 {
		return r
	}
	if r.Exempt = t.exempt(w); r.Exempt != "" {
		return r
	}
	partitioned := len(t.read.partitions) > 0
	switch {
	case t.txn.ReadWholeTable:
		r.Err = r.listAll(t, w, ReachedFile{Read: -1, Reason: WholeTableRead})
		return r
	case t.judgedByPartitionsRead():
		r.Err = r.listPartitionsRead(ctx, c, t, w)
		return r
	case len(t.txn.Reads) == 0:
		r.Err = r.listAll(t, w, ReachedFile{Read: -1, Reason: EmptyReadPredicates})
		return r
	}
	p := t.probe(c)
	if r.Failure = p.failure; r.Failure == nil {
		if r.Failure = r.scan(ctx, t, w, p, p.stats, c.colstats()); r.Failure == nil {
			return r
		}
	}
	if !partitioned || p.off() == nil || r.scan(ctx, t, w, p, p.off(), c.colstats()) != nil {
		r.Err = r.listAll(t, w, ReachedFile{Predicate: t.txn.Reads[0].brief(), Reason: SkippingFailed})
	}
	return r
}

// listPartitionsRead lists the files that checkPartitionsRead looks for.
func (r *Reach) listPartitionsRead(ctx context.Context, c *Checker, t *candidate, w *winner) error {
	p := t.partitionsRead(c)
	if p == nil {
		r.SkippedByPartition = int64(r.Adds)
		return nil
	}
	if p.off() == nil || r.scan(ctx, t, w, p, p.off(), c.colstats()) != nil {
		return r.listAll(t, w, ReachedFile{Read: -1, Reason: EmptyReadPredicates})
	}
	for i, f := range r.Files {
		r.Files[i] = ReachedFile{Path: f.Path, Partition: f.Partition, Read: -1, Reason: EmptyReadPredicates}
	}
	return nil
}

// listAll lists the winner's first files. All files count, for the reason in why.
func (r *Reach) listAll(t *candidate, w *winner, why ReachedFile) error {
	r.SkippedByPartition, r.SkippedByStats = 0, 0
	r.Files = nil
	for i := range min(w.NumAdds(), maxReached) {
		a, err := w.Add(i)
		if err != nil {
			return err
		}
		f := why
		f.Path, f.Partition = a.Path, t.partition(a.PartitionValues)
		r.Files = append(r.Files, f)
	}
	return nil
}

// scan asks a question about all of the winner's files.
func (r *Reach) scan(
	ctx context.Context, t *candidate, w *winner, p *probe, q *question, o colstats.Options,
) (err error) {
	defer host.Recover(&err)
	kept, s, err := w.survivors(ctx, q, o, nil)
	if err != nil {
		return err
	}
	s = p.counted(s)
	r.SkippedByPartition, r.SkippedByStats = s.SkippedByPartition, s.SkippedByStats
	r.Files = nil
	for _, k := range kept[:min(len(kept), maxReached)] {
		a, err := w.Add(int(k.index))
		if err != nil {
			return err
		}
		why := q.why(ctx, w, k, o)
		f := ReachedFile{
			Path: a.Path, Partition: t.partition(a.PartitionValues), Read: why.Read, Predicate: p.text(why.Read),
			Reason: SkippingFailed,
		}
		if q == p.stats {
			f.Reason, f.Ranges, f.Conjunct = p.explain(w, k, why)
		}
		r.Files = append(r.Files, f)
	}
	return nil
}

// rearranged reports whether the winner added and removed files, all with dataChange false.
func (w *winner) rearranged() bool {
	return w.NumAdds() > 0 && len(w.Removes) > 0 && !w.removedFiles().changeData && !w.addsChangeData()
}

// rearranges reports the same about the loser.
func (t *candidate) rearranges() bool {
	return t.read.adds.len() > 0 && t.read.removes.len() > 0 && !changesData(t.actions)
}
