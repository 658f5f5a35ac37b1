package live

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/predicate"
)

// Statistics take most of an add's memory, and only a commit that adds the file again needs them. So a large selection
// comes in parts, and after the first part its adds are trimmed: their statistics have only the number of rows, and
// they share their partition values. Callers must not change these.

// A Need describes what a caller does with the files that it selects. The zero value suits a reader. A nil *Need asks
// for whole adds, which the caller may change.
type Need struct {
	// Stats reports whether an add must stay whole; nil means that none must.
	Stats func(params.File) bool
	// Removes is set if a commit will remove the files of which all rows match. The selection then fails early if that
	// commit would be too large.
	Removes bool
}

// MayBeTrimmed reports whether an add may lack statistics that the log has. It is true for each trimmed add, because
// trimming it again changes nothing. It is also true if the log has only the number of rows, which costs a selection.
func MayBeTrimmed(f params.File) bool { return f.Stats == onlyRows(f.Stats) }

// A PartVisitor is like a [fileindex.PartVisitor].
type PartVisitor = func(part []params.File, first bool) error

// collect returns the files of all parts of a selection.
func collect(each func(PartVisitor) error) (files []params.File, _ error) {
	err := each(func(part []params.File, first bool) error {
		if first {
			files = part
		} else {
			files = append(files, part...)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}

// EachPart visits the files that [State.Files] returns.
func (s *State) EachPart(ctx context.Context, v Version, where predicate.Expr, visit PartVisitor) error {
	s.rows.inUse.Store(true)
	return s.eachPart(ctx, v, []conflict.Read{{Expr: where}}, Need{}, visit)
}

// EachPartIn visits the files that [State.FilesIn] returns.
func (s *State) EachPartIn(
	ctx context.Context, snapshot *deltalog.Snapshot, env predicate.Env, where predicate.Expr, visit PartVisitor,
) error {
	s.rows.inUse.Store(true)
	program, err := s.compile(snapshot.Metadata, env, []conflict.Read{{Expr: where}})
	if err != nil {
		return err
	}
	ctx, end := labels.Begin(ctx, labels.Select, s.o.Commit.Table, snapshot.Metadata)
	defer end()
	return fileindex.ScanParts(ctx, snapshot, program, s.statsOptions(), trimming(Need{}, visit))
}

// eachPart visits the files of a version in which one of the predicates may be TRUE.
func (s *State) eachPart(ctx context.Context, v Version, reads []conflict.Read, need Need, visit PartVisitor) error {
	ctx, end := labels.Begin(ctx, labels.Select, s.o.Commit.Table, v.Metadata)
	defer end()
	program, err := s.compile(v.Metadata, v.Env, reads)
	if err != nil {
		return err
	}
	unchecked := need.Removes
	checked := func(part []params.File, first bool) error {
		if unchecked && !first {
			unchecked = false
			if err := s.checkRemoves(ctx, v.Number, program); err != nil {
				return err
			}
		}
		return visit(part, first)
	}
	at := fileindex.Version{Number: v.Number, TableID: v.Metadata.ID}
	return s.files.SelectParts(ctx, at, program, trimming(need, checked))
}

// trimming returns a visitor that trims the adds after the first part.
func trimming(need Need, visit PartVisitor) fileindex.PartVisitor {
	return func(matches []fileindex.Match, first bool) error {
		part := FilesOf(matches)
		if first {
			return visit(part, first)
		}
		trimmer := Trimmer{}
		for _, f := range part {
			if need.Stats == nil || !need.Stats(f) {
				trimmer.Trim(f.Add)
			}
		}
		return visit(part, first)
	}
}

// onlyRows returns statistics that have only the number of rows, or none if that is unknown.
func onlyRows(stats string) string {
	rows, known := colstats.Statistics(stats).NumRecords()
	if !known {
		return ""
	}
	return `{"numRecords":` + strconv.FormatInt(rows, 10) + `}`
}

// A Trimmer trims adds. It has one map of values for each partition, because even a map of one value takes 300 bytes.
type Trimmer map[string]map[string]*string

// Trim reduces an add to what a reader or a remove needs.
func (t Trimmer) Trim(add *action.Add) {
	add.Stats = onlyRows(add.Stats)
	add.PartitionValues = t.share(add.PartitionValues)
}

func (t Trimmer) share(values map[string]*string) map[string]*string {
	if values == nil {
		return nil
	}
	key := PartitionKey(values)
	if shared, ok := t[key]; ok {
		return shared
	}
	t[key] = values
	return values
}

// PartitionKey is equal for files whose partition values are written the same. It is a list of "name"="value", each
// followed by a comma. A NULL has no text.
func PartitionKey(values map[string]*string) string {
	if len(values) == 0 {
		return ""
	}
	var key []byte
	for _, name := range slices.Sorted(maps.Keys(values)) {
		key = append(strconv.AppendQuote(key, name), '=')
		if v := values[name]; v != nil {
			key = strconv.AppendQuote(key, *v)
		}
		key = append(key, ',')
	}
	return string(key)
}

// BeginChangeFor is [State.BeginChange] for a caller with a need, which may be nil. An error may be about the version,
// such as a column that it lacks. So the work has to have begun before, with no predicate.
func (c *Call) BeginChangeFor(
	ctx context.Context, need *Need, reads ...conflict.Read,
) (*conflict.Transaction, []params.File, error) {
	txn, files, err := c.table.state.beginChange(ctx, need, reads)
	if err != nil {
		return nil, nil, err
	}
	c.BeginAt(txn.ReadVersion, txn.Metadata)
	return txn, files, nil
}

// FilesFor is like [Table.FilesAt] for a caller with a need, which may be nil.
func (t *Table) FilesFor(
	ctx context.Context, txn *conflict.Transaction, need *Need, reads ...conflict.Read,
) ([]params.File, error) {
	return t.state.filesAt(ctx, txn, need, reads)
}
