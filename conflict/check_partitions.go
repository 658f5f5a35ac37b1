package conflict

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// judgedByPartitionsRead reports whether only its files show which partitions the transaction has read.
func (t *candidate) judgedByPartitionsRead() bool {
	return len(t.txn.Reads) == 0 && !t.txn.ReadWholeTable && len(t.read.partitions) > 0
}

// checkPartitionsRead looks for an added file in a partition of which the transaction has read a file. Without a
// predicate, any new row there may be one that it was looking for. Delta ignores such files, and so does mode Off.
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
	if c.o.Mode == Off {
		return nil
	}
	if t.read.ofPartitions == nil {
		standIn := &Transaction{Reads: t.partitionReads(), Env: predicate.Env{Zone: c.o.PartitionZone}}
		if len(standIn.Reads) == 0 {
			return nil
		}
		t.read.ofPartitions = c.newProbe(standIn, t.txn.Metadata)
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
	hasValues := map[string]bool{}
	for _, a := range t.txn.Actions {
		if r, ok := a.(*action.Remove); ok && len(r.PartitionValues) > 0 {
			hasValues[r.Path] = true
			note(r.PartitionValues)
		}
	}
	for _, f := range t.txn.ReadFiles {
		if !hasValues[f.Path] {
			note(f.PartitionValues)
		}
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
