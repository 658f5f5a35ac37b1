package diagnose

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/clustering"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// clusteringJSON describes how well the columns that a read compares with literals separate the files.
type clusteringJSON struct {
	Files   int64        `json:"files"`
	Columns []columnJSON `json:"columns"`
}

// measure measures the columns that could have excluded the file of a conflict, in the version that the transaction
// read. It returns nil if there are none, or if the conflict has another cause.
func (c *checking) measure(ctx context.Context, found *conflict.Conflict) *clusteringJSON {
	if found == nil || found.Kind != conflict.ConcurrentAppend || found.Marked || found.Read < 0 ||
		found.Read >= len(c.txn.Reads) || c.snapshot == nil || c.facts == nil {
		return nil
	}
	columns := c.separating(found.Read)
	if len(columns) == 0 {
		return nil
	}
	report, err := clustering.Measure(ctx, c.snapshot, clustering.Options{
		Columns: columns, Stats: colstats.Options{Zone: c.options.PartitionZone}, Pass: c.steps.Pass,
		Progress: c.steps.Add,
	})
	if err != nil || report.Files < 2 {
		return nil // the result is valid without advice
	}
	out := &clusteringJSON{Files: report.Files}
	for _, column := range report.Columns {
		out.Columns = append(out.Columns, newColumnJSON(column))
	}
	return out
}

// separating returns the data columns that can exclude files for a read, as columns of the snapshot.
func (c *checking) separating(read int) (columns []*schema.Column) {
	table, err := c.snapshot.Table()
	if err != nil || read >= len(c.facts.Separating) {
		return nil
	}
	for _, column := range c.facts.Separating[read] {
		if own, err := table.Lookup(column.Path...); err == nil {
			columns = append(columns, own)
		}
	}
	return columns
}

// scattered reports whether lookups would keep fewer files if the table were clustered by this column. files is the
// size of the table. A file with a single value can't be improved, however many other files have the same value.
func (c *columnJSON) scattered(files int64) bool {
	return !c.Partition && c.Bounded > 1 && c.Depth >= 2 && c.Depth > float64(files)/10 && c.Points < c.Bounded*9/10
}

// advice describes how well the table is clustered by the column.
func (c *columnJSON) advice(files int64) string {
	switch {
	case c.Bounded == 0 && c.Reason != "":
		return fmt.Sprintf("%s has no statistics that separate the files: %s", c.Column, c.Reason)
	case c.Points == files && files > 1:
		return fmt.Sprintf(
			"The table is clustered by %s: each file has a single value. On average, %.1f of %s have a given value.",
			c.Column, c.Depth, base.Count(files, "file"))
	case c.scattered(files):
		return fmt.Sprintf(
			"The table is not clustered by %s: on average, %.1f of %s may contain a given value. Clustering by %s "+
				"would lower this number.",
			c.Column, c.Depth, base.Count(files, "file"), c.Column)
	}
	return fmt.Sprintf("The table is clustered by %s: on average, %.1f of %s may contain a given value.",
		c.Column, c.Depth, base.Count(files, "file"))
}

// predicateFaults returns why read predicates couldn't be evaluated, if that may be the cause of a conflict. Unlike
// --where, a transaction file may have any SQL, so its syntax errors don't end the command.
func (c *checking) predicateFaults(found *conflict.Conflict) (faults []string) {
	if found.Kind != conflict.ConcurrentAppend && found.Kind != conflict.ConcurrentDeleteRead {
		return nil
	}
	for i, read := range c.txn.Reads {
		if _, err := predicate.Parse(read.SQL, predicate.ParseOptions{}); err != nil && read.Expr == nil {
			faults = append(faults, fmt.Sprintf("read %d: %s", i, base.OneLine(err)))
		}
	}
	if len(faults) > 0 || found.Reason != conflict.SkippingFailed {
		return faults
	}
	for _, event := range c.seen {
		if fallback, ok := event.(conflict.Fallback); ok && fallback.Winner == found.Winner.Version {
			faults = append(faults, fallback.Message)
		}
	}
	return faults
}
