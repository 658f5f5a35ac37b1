package conflict

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/reach"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// An Explanation describes how far a transaction's reads reach into the files of the winners. It contains the facts
// behind a [Result], which ends at the first conflicting file.
type Explanation struct {
	Isolation Isolation
	Unusable  []vectorized.Unusable // by read, for the metadata that the transaction read
	// Separating has, for each read, the columns that can exclude files by their statistics. Partition columns are left
	// out.
	Separating [][]*schema.Column
	// Winners are in version order. The last one may be a winner that conflicts before its files are examined.
	Winners []reach.Winner
	Commits map[int64]WinnerInfo // of the Winners, by version
}

// maxReached is the maximum number of files that are listed for a winner.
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
	e := &Explanation{Isolation: t.isolation, Commits: map[int64]WinnerInfo{}}
	if txn.ReadVersion >= 0 && len(txn.Reads) > 0 {
		p := t.probe(&by)
		e.Unusable, e.Separating = p.unusable(), p.separating()
	}
	for w, err := range by.winners(ctx, []*checkState{{candidate: t}}, files) {
		if err != nil {
			return nil, err
		}
		e.Commits[w.Version] = InfoOf(w.Commit)
		r := by.reachInto(ctx, t, w)
		w.release()
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		e.Winners = append(e.Winners, r)
		if r.Err != nil {
			break
		}
	}
	return e, nil
}

// reachInto examines one winner. It also adopts from the winner what is needed to interpret the next winner's files.
func (c *Checker) reachInto(ctx context.Context, t *candidate, w *winner) (found reach.Winner) {
	found = reach.Winner{Version: w.Version, Adds: w.NumAdds(), Removes: len(w.Removes), Rearranged: w.rearranged()}
	r := reaching{&found}
	defer host.Recover(&r.Err)
	for _, check := range beforeFiles {
		if r.Err = check(t, w); r.Err != nil {
			return found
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
		if w.onlyMarks(path) {
			r.Marked++
		}
	}
	if r.Shared, r.Err = (&rowCheck{c: c, t: t, w: w}).sharedFiles(ctx); r.Err != nil {
		return found
	}
	if r.Adds == 0 {
		return found
	}
	if r.Exempt = t.exempt(w); r.Exempt != "" {
		return found
	}
	partitioned := len(t.read.partitions) > 0
	switch {
	case t.txn.ReadWholeTable:
		r.Err = r.listAll(t, w, reach.File{Read: -1, Reason: string(WholeTableRead)})
		return found
	case t.judgedByPartitionsRead():
		r.Err = r.listPartitionsRead(ctx, c, t, w)
		return found
	case len(t.txn.Reads) == 0:
		r.Err = r.listAll(t, w, reach.File{Read: -1, Reason: string(EmptyReadPredicates)})
		return found
	}
	p := t.probe(c)
	if r.Failure = p.failure; r.Failure == nil {
		if r.Failure = r.scan(ctx, t, w, p, p.stats, c.colstats()); r.Failure == nil {
			return found
		}
	}
	if !partitioned || p.off() == nil || r.scan(ctx, t, w, p, p.off(), c.colstats()) != nil {
		r.Err = r.listAll(t, w, reach.File{Predicate: t.txn.Reads[0].brief(), Reason: string(SkippingFailed)})
	}
	return found
}

// A reaching fills in the facts about one winner.
type reaching struct{ *reach.Winner }

// listPartitionsRead lists the files that checkPartitionsRead looks for.
func (r reaching) listPartitionsRead(ctx context.Context, c *Checker, t *candidate, w *winner) error {
	p := t.partitionsRead(c)
	if p == nil {
		r.SkippedByPartition = int64(r.Adds)
		return nil
	}
	if p.off() == nil || r.scan(ctx, t, w, p, p.off(), c.colstats()) != nil {
		return r.listAll(t, w, reach.File{Read: -1, Reason: string(EmptyReadPredicates)})
	}
	for i, f := range r.Files {
		r.Files[i] = reach.File{Path: f.Path, Partition: f.Partition, Read: -1, Reason: string(EmptyReadPredicates)}
	}
	return nil
}

// listAll lists the winner's first files. All files count, for the reason in why.
func (r reaching) listAll(t *candidate, w *winner, why reach.File) error {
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
func (r reaching) scan(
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
		f := reach.File{
			Path: a.Path, Partition: t.partition(a.PartitionValues), Read: why.Read, Predicate: p.text(why.Read),
			Reason: string(SkippingFailed),
		}
		if q == p.stats {
			var reason Reason
			reason, f.Ranges, f.Conjunct = p.explain(w, k, why)
			f.Reason = string(reason)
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
