package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

var errNotAllowed = fmt.Errorf("%w, which doesn't allow its clients to compact (DATA_REORGANIZATION): unless the "+
	"catalog compacts the table itself, small files pile up", deltalog.ErrCatalogManaged)

// begin chooses the policy for the newest version that is known, and counts its files. If the log no longer has that
// version, it polls.
func (c *compactor) begin(ctx context.Context, o Options) error {
	c.call.ExpectNoCommit()
	err := c.beginKnown(ctx, o)
	_, cleanedUp := errors.AsType[*deltalog.VersionError](err)
	if !cleanedUp && !errors.Is(err, deltalog.ErrReplaced) {
		return err
	}
	if err := c.call.Poll(ctx); err != nil {
		return err
	}
	return c.beginKnown(ctx, o)
}

// beginKnown is begin without a poll. It refuses tables that can't be compacted.
func (c *compactor) beginKnown(ctx context.Context, o Options) error {
	txn, listing, err := c.beginWhere(ctx, o.Where)
	if err != nil {
		return err
	}
	managed := errors.Is(deltalog.CheckReadable(txn.Protocol), deltalog.ErrCatalogManaged)
	if managed && !storekind.AllowsCompaction(c.table.Source.Table) {
		return errNotAllowed
	}
	c.txn = txn
	c.listing = listing
	c.began = time.Now()
	if c.schema, err = schema.Parse(txn.Metadata.SchemaString, txn.Metadata.PartitionColumns,
		txn.Metadata.Configuration); err != nil {
		return err
	}
	c.o = withDefaults(o, c.schema)
	c.o.MemoryBytes = cmp.Or(o.MemoryBytes, c.table.Cache.Work().Spare())
	c.mostFiles = min(commitFiles(c.table.Cache.Work()), filesWithin(c.table.MaxCommitBytes()))
	if o.Workers <= 0 {
		c.o.Workers = min(runtime.GOMAXPROCS(0), max(workersIn(c.o.MemoryBytes), budget.LeastFiles))
	}
	if err := c.checkWhere(); err != nil {
		return err
	}
	clusterBy, err := clusterby.Columns(c.table.Domains())
	if err != nil {
		return err
	}
	stored := datafile.TableOptions{Stored: true, Zone: txn.Env.Zone, ClusterBy: clusterBy}
	if c.files, err = datafile.NewTableWith(txn.Protocol, txn.Metadata, stored); err != nil {
		return err
	}
	if _, err := c.files.NewMover(ctx, c.table.Source.Table, c.o.Files, &action.Add{}).Close(); err != nil {
		return err // the table's files can't be written
	}
	c.tracked = txn.Metadata.Enabled(property.RowTracking)
	c.clustered = len(clusterBy) > 0
	c.findings.badOrder = CheckOrder(c.schema, clusterBy)
	c.policy = c.choosePolicy(c, clusterBy)
	ctx, end := labels.Begin(ctx, labels.Select, c.table.Name, txn.Metadata)
	defer end()
	return c.owner.updateCensus(ctx, c)
}

// beginWhere returns a transaction, and the listing of the partitions that a predicate chooses.
func (c *compactor) beginWhere(ctx context.Context, where string) (*conflict.Transaction, fileindex.Listing, error) {
	return c.call.BeginListing(ctx, conflict.Read{SQL: cmp.Or(where, "true")})
}

// checkWhere returns an error unless the predicate only has partition columns. Other columns don't say which files to
// merge.
func (c *compactor) checkWhere() error {
	if c.o.Where == "" {
		return nil
	}
	e, err := predicate.Parse(c.o.Where, predicate.ParseOptions{})
	if err != nil {
		return err
	}
	bound, err := predicate.Bind(e, c.schema, c.txn.Env)
	if err != nil {
		return err
	}
	for _, column := range bound.Columns() {
		if !column.Partition {
			return fmt.Errorf("the predicate chooses partitions, and %s is not a partition column", column)
		}
	}
	return nil
}
