package operation

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// RecordsChanges reports whether writers of a table have to write change data files when they rewrite rows. The
// property alone doesn't bind them: the protocol must have the feature, too.
func RecordsChanges(p *action.Protocol, m *action.Metadata) bool {
	supported := p.MinWriterVersion >= 4 && p.MinWriterVersion < 7 ||
		slices.Contains(p.WriterFeatures, "changeDataFeed")
	return supported && m.Enabled("delta.enableChangeDataFeed")
}

// copiedRowsMetrics are the names under which Spark and delta-rs count the unchanged rows of rewritten files.
var copiedRowsMetrics = []string{"numCopiedRows", "numTargetRowsCopied", "num_copied_rows", "num_target_rows_copied"}

// ReplacesRows reports whether a commit deletes every row that it removes, and inserts every row that it adds. The
// commit both removes rows and adds new files, and has no change data files. If the result is false, the new files may
// have copies of old rows, which are no changes. info may be nil. p and m are in force after the commit.
func ReplacesRows(info *action.CommitInfo, p *action.Protocol, m *action.Metadata) bool {
	return SummaryOf(info).ReplacesRows(p, m)
}

// ReplacesRows is like the function [ReplacesRows].
func (s Summary) ReplacesRows(p *action.Protocol, m *action.Metadata) bool {
	if s.CopiesRows() {
		return false
	}
	counted := slices.ContainsFunc(copiedRowsMetrics, func(name string) bool { return s.metrics[name] == "0" })
	name := s.name
	parameters := s.parsedParameters()
	hasPredicate := parameters["predicate"] != "" && parameters["predicate"] != "[]"

	if RecordsChanges(p, m) {
		// A writer that copies rows owes change data files. Trust it, unless its operation can hardly avoid copies.
		switch {
		case counted, name == "MERGE":
			return true
		case name == "DELETE", name == "UPDATE", name == "OPTIMIZE", name == "REORG":
			return false
		}
		return !hasPredicate || len(m.PartitionColumns) > 0 // only partitions are replaced as whole files
	}
	switch {
	case name == "MERGE":
		return s.metrics["numTargetRowsUpdated"] == "0" && s.metrics["numTargetRowsCopied"] == "0"
	case hasPredicate:
		return false
	case name == "WRITE":
		return parameters["mode"] == "Overwrite"
	}
	return name == "RESTORE" || strings.Contains(name, "REPLACE TABLE")
}

// Overwrites reports whether a commit's operation discards the rows of the files that it removes.
func (s Summary) Overwrites() bool {
	return strings.EqualFold(s.parsedParameters()["mode"], "Overwrite") || strings.Contains(s.name, "REPLACE TABLE")
}

// CopiesRows reports whether a commit counts unchanged rows that it has written again.
func (s Summary) CopiesRows() bool {
	return slices.ContainsFunc(copiedRowsMetrics, func(name string) bool {
		n, counted := s.metrics[name]
		return counted && n != "0"
	})
}

// MergedNothing reports whether a commit is a MERGE that changed no row. Spark may rewrite files in such a commit, and
// writes no change data. So readers of changes ignore its adds and removes.
func (s Summary) MergedNothing() bool {
	return s.name == "MERGE" && s.metrics["numTargetRowsInserted"] == "0" &&
		s.metrics["numTargetRowsUpdated"] == "0" && s.metrics["numTargetRowsDeleted"] == "0"
}
