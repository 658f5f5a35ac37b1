package upkeep

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// Changes sums up what commits that change rows report in their metrics. The zero value has none.
type Changes struct {
	inserted, updated, deleted float64 // rows
	copied                     float64 // rows that were only written again because they shared a file with those
	reads                      float64 // requests
	uncounted                  bool    // some change doesn't report its reads
	key                        string  // of the first upsert, as a value of [declared.Property]
}

// Count adds a commit. info may be nil.
func (c *Changes) Count(info *action.CommitInfo) {
	if info == nil {
		return
	}
	metrics := info.OperationMetrics()
	for name, text := range metrics {
		n, err := strconv.ParseUint(text, 10, 63)
		if sum := c.sumOf(name); sum != nil && err == nil {
			*sum += float64(n)
		}
	}
	switch info.Operation() {
	case "MERGE", "UPDATE", "DELETE":
		c.uncounted = c.uncounted || metrics[operation.ReadsMetric] == ""
		if c.key == "" {
			c.key = keyOf(info.OperationParameters()["predicate"])
		}
	}
}

// sumOf returns the field for a metric of Spark or of delta-rs, or nil.
func (c *Changes) sumOf(metric string) *float64 {
	switch metric {
	case "numTargetRowsInserted", "num_target_rows_inserted":
		return &c.inserted
	case "numTargetRowsUpdated", "num_target_rows_updated", "numUpdatedRows", "num_updated_rows":
		return &c.updated
	case "numTargetRowsDeleted", "num_target_rows_deleted", "numDeletedRows", "num_deleted_rows":
		return &c.deleted
	case "numTargetRowsCopied", "num_target_rows_copied", "numCopiedRows", "num_copied_rows":
		return &c.copied
	case operation.ReadsMetric:
		return &c.reads
	}
	return nil
}

// joined matches a column in the predicate that this library logs for an upsert.
var joined = lazy.Regexp("\\(t\\.(\\w+|`[^`]+`) = s\\.")

func keyOf(predicate string) string {
	var columns []string
	for _, match := range joined().FindAllStringSubmatch(predicate, -1) {
		columns = append(columns, match[1])
	}
	return strings.Join(columns, ",")
}

const (
	wastefulFactor = 100
	// fewCopies cost less than the requests of a commit.
	fewCopies = 10_000
)

func (c *Changes) changed() float64 { return max(c.inserted+c.updated+c.deleted, 1) }

// Wasteful reports whether the changes have written a hundred times the rows that they changed, and deletion vectors
// would end that.
func (c *Changes) Wasteful(m *action.Metadata) bool {
	return c.copied >= max(wastefulFactor*c.changed(), fewCopies) && !HasVectors(m)
}

// HasVectors reports whether writers may mark rows by deletion vectors.
func HasVectors(m *action.Metadata) bool { return m.Enabled("delta.enableDeletionVectors") }

// Remedies returns the advice for changes that rewrite files.
func (c *Changes) Remedies(m *action.Metadata) []string {
	advice := []string{fmt.Sprintf("set delta.enableDeletionVectors=true, because changes now rewrite %s rows for "+
		"each row that they change. That shuts out readers without deletion vectors for good, such as to_pandas and "+
		`to_pyarrow_table of delta-rs without engine="datafusion"`, number(whole(c.copied/c.changed())))}
	if !property.Compacts(m.Configuration) {
		advice = append(advice, adviceCompact)
	}
	if c.lacksKey(m) {
		advice = append(advice, c.adviceKey())
	}
	return advice
}

func (c *Changes) lacksKey(m *action.Metadata) bool {
	return c.key != "" && m.Configuration[declared.Property] == ""
}

func (c *Changes) adviceKey() string {
	return fmt.Sprintf("set %s='%s', and compact the table once, so that an upsert reads only the pages of its keys",
		declared.Property, c.key)
}
