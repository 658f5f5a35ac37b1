package remedy

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A situation is what the remedies for a conflict of data depend on.
type situation struct {
	Job
	optimizes   bool     // the job only compacts files
	replacedAll bool     // the winner removed every file of the table
	alias       string   // of the table in the condition, with a dot; empty for none
	partitions  []string // as SQL
	reads       condition
	filter      condition // of Job.Filter
	// touched has the values of the first partition column in the files that the job read, as SQL; nil if unknown.
	touched []string
	// samePartition is set if the winner's file is in one of these partitions, so that naming them would not help.
	samePartition bool
}

// A condition is what a job's condition does with the table's columns, which it names as SQL.
type condition struct {
	literals []compared // columns that it compares with single values: these can tell jobs apart
	ranges   []string   // columns that it compares with ranges of values
	keys     []string   // columns that it compares with those of a source
}

// compared is a column that a condition compares with single values.
type compared struct {
	column string
	values []string // as SQL; empty for a range of days
	nested bool     // a field of a struct, by which no table can be partitioned
}

// sql returns a condition on the column that is TRUE for its values alone.
func (c compared) sql() string {
	if len(c.values) == 1 {
		return c.column + " = " + c.values[0]
	}
	return c.column + " IN (" + strings.Join(c.values, ", ") + ")"
}

// hasConstants reports whether the condition compares any column with constants.
func (c *condition) hasConstants() bool { return len(c.literals)+len(c.ranges) > 0 }

// restricts reports whether the condition compares a column with constants.
func (c *condition) restricts(column string) bool {
	return slices.Contains(c.ranges, column) ||
		slices.ContainsFunc(c.literals, func(l compared) bool { return l.column == column })
}

// valuesOf returns the first of some columns that the condition compares with single values, or nil.
func (c *condition) valuesOf(columns []string) *compared {
	for i, l := range c.literals {
		if slices.Contains(columns, l.column) && len(l.values) > 0 {
			return &c.literals[i]
		}
	}
	return nil
}

func quoted(path ...string) string { return predicate.Text(&predicate.Column{Name: path}) }

func newSituation(ctx context.Context, job Job) *situation {
	s := &situation{Job: job}
	if job.Snapshot == nil {
		return s
	}
	s.replacedAll = replacedAllFiles(ctx, job)
	table, err := job.Snapshot.Table()
	if err != nil {
		return s
	}
	for _, name := range table.PartitionColumns {
		if column, err := table.Lookup(name); err == nil {
			s.partitions = append(s.partitions, quoted(column.Path...))
		}
	}
	if job.Txn == nil {
		return s
	}
	s.optimizes = job.Txn.CommitInfo.Operation() == "OPTIMIZE"
	if job.Txn.Env.Alias != "" {
		s.alias = quoted(job.Txn.Env.Alias) + "."
	}
	for _, read := range job.Txn.Reads {
		e := read.Expr
		if e == nil {
			if e, err = predicate.Parse(read.SQL, predicate.ParseOptions{}); err != nil {
				continue
			}
		}
		s.reads.add(e, table, job.Txn.Env)
	}
	if job.Filter != nil {
		s.filter.add(job.Filter, table, job.Txn.Env)
	}
	if len(s.partitions) > 0 {
		s.findPartitions(ctx, table)
	}
	return s
}

// add notes what an expression compares columns with.
func (c *condition) add(e predicate.Expr, table *schema.Table, env predicate.Env) {
	env.Joined = true
	for _, conjunct := range predicate.Conjuncts(e) {
		bound, err := predicate.Bind(conjunct, table, env)
		if err != nil {
			continue
		}
		if key := joinKey(conjunct, table, env); key != "" {
			c.keys = append(c.keys, key)
			continue
		}
		if len(bound.Columns()) != 1 || !bound.Deterministic() {
			continue
		}
		column := bound.Columns()[0]
		found := compared{column: quoted(column.Path...), values: valuesIn(conjunct), nested: len(column.Path) > 1}
		if found.values == nil {
			c.ranges = append(c.ranges, found.column)
		}
		if found.values != nil || column.Type.Kind == schema.Date { // a table can be partitioned by day
			c.literals = append(c.literals, found)
		}
	}
}

// joinKey returns the table's column if a conjunct compares it with a column of another table, and otherwise "".
func joinKey(conjunct predicate.Expr, table *schema.Table, env predicate.Env) string {
	compare, ok := conjunct.(*predicate.Compare)
	if !ok {
		return ""
	}
	var own []*schema.Column
	for _, side := range []predicate.Expr{compare.L, compare.R} {
		if _, ok := side.(*predicate.Column); !ok {
			return ""
		}
		if bound, err := predicate.Bind(predicate.Null(side), table, env); err == nil {
			own = append(own, bound.Columns()...)
		}
	}
	if len(own) != 1 {
		return ""
	}
	return quoted(own[0].Path...)
}

// valuesIn returns the values of a conjunct such as site = 'a' or site IN ('a', 'b'). It returns nil for all others,
// also for upper(site) = 'A', whose values are not those of the column.
func valuesIn(conjunct predicate.Expr) (values []string) {
	isColumn := func(e predicate.Expr) bool { _, ok := e.(*predicate.Column); return ok }
	var list []predicate.Expr
	switch e := conjunct.(type) {
	case *predicate.Compare:
		if e.Op == predicate.EQ && isColumn(e.L) {
			list = []predicate.Expr{e.R}
		} else if e.Op == predicate.EQ && isColumn(e.R) {
			list = []predicate.Expr{e.L}
		}
	case *predicate.In:
		if isColumn(e.X) {
			list = e.List
		}
	}
	for _, v := range list {
		values = append(values, predicate.Text(v))
	}
	return values
}

// maxValues is the largest number of values that a remedy lists.
const maxValues = 20

var errManyValues = errors.New("too many values to list")

// findPartitions finds the values of the first partition column in the files that the job read, going by the folders of
// these files. It finds none if there are too many, or if files are not in folders by partition.
func (s *situation) findPartitions(ctx context.Context, table *schema.Table) {
	column, err := table.Lookup(table.PartitionColumns[0])
	if err != nil || len(s.Selecting) == 0 {
		return
	}
	program, err := vectorized.Compile(s.Selecting, vectorized.Options{})
	if err != nil {
		return
	}
	seen := map[string]bool{}
	o := deltalog.BatchOptions{Stats: colstats.Options{Zone: s.Zone}, Prune: program.Prune(), Paths: true}
	batches := s.Snapshot.Batches(ctx, program.Layout(), o)
	_, err = program.Scan(ctx, batches, func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		for row := range colstats.EachSet(r.May) {
			file, err := b.Path(row)
			if err != nil {
				return err
			}
			value, ok := folderValue(file, column.Physical[0])
			if !ok || len(seen) > maxValues {
				return errManyValues
			}
			seen[strings.Clone(value)] = true
		}
		return nil
	})
	if err != nil {
		return
	}
	writtenAsText := []schema.Kind{schema.String, schema.Date, schema.Timestamp, schema.TimestampNTZ}
	for _, v := range slices.Sorted(maps.Keys(seen)) {
		literal := predicate.Lit(v)
		typed, err := predicate.CastValue(predicate.StringOf(v), column.Type, &s.Txn.Env)
		if err == nil && !slices.Contains(writtenAsText, column.Type.Kind) {
			literal = &predicate.Literal{Value: typed}
		}
		s.touched = append(s.touched, predicate.Text(literal))
	}
	theirs, ok := folderValue(s.Conflict.Path, column.Physical[0])
	s.samePartition = ok && s.reads.hasConstants() && seen[theirs] // without constants, the job's rows are unknown
}

// folderValue returns the value of a partition column from the folders of a file, such as site=berlin/part-0.parquet.
func folderValue(file, column string) (string, bool) {
	for folder := range strings.SplitSeq(logpath.Canonical(file), "/") {
		name, value, ok := strings.Cut(folder, "=")
		if unescaped, err := url.PathUnescape(name); err == nil {
			name = unescaped
		}
		if ok && name == column && value != "__HIVE_DEFAULT_PARTITION__" {
			value, err := url.PathUnescape(value)
			return value, err == nil
		}
	}
	return "", false
}
