package remedy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/exception"
)

// one returns a list of one remedy.
func one(text string, sql ...string) []Remedy { return []Remedy{{Text: text, SQL: sql}} }

const compactAlone = "The winner only compacted files. Compact the table while no other job changes it."

// on returns the remedies for jobs of an engine.
func (s *situation) on(engine exception.Engine) []Remedy {
	switch {
	case s.optimizes && engine == exception.DeltaRS:
		return one("This job only compacts files, so it can wait. Run it while no other job deletes or changes rows: " +
			"before 1.7, delta-rs also counts those of other partitions.")
	case s.optimizes:
		return one("This job only compacts files, so it can wait. Run it while no other job changes the same files, " +
			"for example on partitions that are complete.")
	case s.Rearranged && s.Conflict.Kind == conflict.ConcurrentDeleteDelete:
		return one("The winner compacted files that this job rewrites too. If this job is a compaction, two of them " +
			"ran concurrently: skip this one, and schedule only one. Otherwise, compact the table while no other job " +
			"changes it.")
	case engine == exception.DeltaRS:
		return s.onDeltaRS()
	case engine == exception.Databricks:
		return s.onDatabricks()
	case s.Txn == nil && s.Rearranged:
		return one(compactAlone)
	case s.Txn == nil:
		return nil
	case engine == exception.Trino: // it compares partitions like Spark, but has its own SQL
		text := s.byPartitions()[0].Text
		return one(strings.TrimRight(text, ":.") + ".")
	}
	return s.byPartitions()
}

// byPartitions returns the remedy for engines that tell jobs apart only by their partitions.
func (s *situation) byPartitions() []Remedy {
	own := s.reads.valuesOf(s.partitions)
	switch {
	case s.Rearranged && own != nil:
		return one("The winner only compacted files. Compact the partitions that no job changes at that time:",
			fmt.Sprintf("OPTIMIZE %s WHERE NOT (%s)", s.Table, own.sql()))
	case s.Rearranged:
		return one(compactAlone)
	case s.Snapshot != nil && !slices.Equal(s.Snapshot.Metadata.PartitionColumns, s.Current.PartitionColumns) &&
		len(s.Current.PartitionColumns) > 0:
		return one(
			fmt.Sprintf("The table has been partitioned by %s since. Compare these columns with literals in each job.",
				strings.Join(s.Current.PartitionColumns, ", ")))
	case len(s.partitions) == 0:
		return s.partitionTheTable()
	case s.Conflict.Reason == conflict.WholeTableRead:
		const text = "The job reads the whole table, as a MERGE with NOT MATCHED BY SOURCE does even if it has a " +
			"filter. Replace the partition that the job is about instead:"
		where := s.filter.valuesOf(s.partitions)
		if where == nil {
			where = &compared{column: s.partitions[0], values: []string{"…"}}
		}
		return one(text, fmt.Sprintf("INSERT INTO %s REPLACE WHERE %s SELECT …", s.Table, where.sql()))
	}
	return s.namePartitions()
}

// namePartitions returns the remedy for a job on a partitioned table.
func (s *situation) namePartitions() []Remedy {
	const only = "Only values of partition columns in the condition tell jobs apart"
	open := slices.DeleteFunc(slices.Clone(s.partitions), s.reads.restricts)
	switch {
	case len(open) == 0:
		return one("Both jobs touch the same partition. Run them one after the other, or partition the table by one " +
			"more column that tells them apart.")
	case len(open) < len(s.partitions) || s.samePartition && len(open) > 1:
		return one(fmt.Sprintf(
			"Both jobs may touch the same partition. If they change different values of %s, compare it with literals "+
				"too. Otherwise, run them one after the other.", s.alias+open[len(open)-1]))
	case s.samePartition:
		return one("Both jobs touch the same partition. Run them one after the other, or partition the table by a " +
			"column that tells them apart.")
	case len(s.touched) > 0 && s.reads.hasConstants():
		return one(only+". These partitions may have rows of the condition. Add those that the job changes:",
			"AND "+compared{column: s.alias + open[0], values: s.touched}.sql())
	}
	return one(fmt.Sprintf("%s, not a comparison with a source. Compare %s with the values that the job changes.",
		only, s.alias+open[0]))
}

// partitionTheTable returns the remedy for a table without partitions.
func (s *situation) partitionTheTable() []Remedy {
	const only = "Only partitions tell jobs apart; CLUSTER BY and Z-order don't. "
	i := slices.IndexFunc(s.reads.literals, func(c compared) bool { return !c.nested })
	if i < 0 {
		return one(only +
			"Partition the table by a column with few values, and compare that column with literals in each job. Or " +
			"run the jobs one after the other.")
	}
	column := s.reads.literals[i].column
	if s.Snapshot.Domains["delta.clustering"] != nil { // Delta refuses to replace such a table by a partitioned one
		return one(
			only + fmt.Sprintf("If %s has few values, copy the rows to a new table that is partitioned by it.", column))
	}
	return one(only+
		fmt.Sprintf("If %s has few values, partition the table by it while no job writes, and compare it with "+
			"literals in each job:", column),
		fmt.Sprintf("CREATE OR REPLACE TABLE %s USING delta PARTITIONED BY (%s) AS SELECT * FROM %[1]s",
			s.Table, column))
}

const addFilter = "The job read the whole table. Add a filter that selects only the rows that it needs."

// databricksCauses has the remedies for causes that Databricks names, and that no setting of the table removes.
var databricksCauses = map[string]string{
	"ROW_LEVEL_CHANGES": "Both jobs change the same rows, so no setting helps. Give each job its own keys, or run " +
		"them one after the other.",
	"WHOLE_TABLE_READ":      addFilter,
	"EMPTY_READ_PREDICATES": addFilter,
	"WHOLE_TABLE_REPLACE": "The winner replaced the whole table. Run it while no other job writes, or let it " +
		"replace only its own rows.",
	"PREDICATES_NEED_REWRITE": "Row-level concurrency can't use the job's condition. Write it with plain comparisons " +
		"of columns, without subqueries, nested columns and functions such as rand().",
	"ALLOTTED_TIME_EXCEEDED": "Comparing the rows of both jobs took too long. Make the jobs smaller, or let fewer of " +
		"them run concurrently.",
	"CHANGE_TYPE_COLUMN": "The column _change_type turns off row-level concurrency. Rename it.",
	"METADATA_CHANGE":    "The winner also changed the schema or a property. Do that while no other job writes.",
	"PROTOCOL_CHANGE":    "The winner also changed the table's features. Do that while no other job writes.",
}

func (s *situation) onDatabricks() (list []Remedy) {
	const rowLevel = "Row-level concurrency lets jobs change different rows of a file. "
	const vectors = "delta.enableDeletionVectors"
	if s.Conflict.Kind == conflict.ConcurrentAppend && s.Conflict.Winner.BlindAppend &&
		s.Conflict.Isolation.Level == conflict.Serializable &&
		conflict.TableIsolation(s.Current).Level == conflict.Serializable {
		list = one("The winner only appended. Under WriteSerializable, the default on Databricks, it doesn't conflict:",
			fmt.Sprintf("ALTER TABLE %s SET TBLPROPERTIES ('delta.isolationLevel' = 'WriteSerializable')", s.Table))
	}
	if s.Message != nil && databricksCauses[s.Message.Cause] != "" {
		return append(list, one(databricksCauses[s.Message.Cause])...)
	}
	enable := fmt.Sprintf("TBLPROPERTIES ('%s' = 'true')", vectors)
	switch {
	case len(s.Current.PartitionColumns) > 0:
		if s.Txn != nil && len(s.partitions) > 0 && s.Conflict.Reason != conflict.WholeTableRead && !s.Rearranged {
			list = append(list, s.namePartitions()...)
		}
		var columns []string
		for _, name := range s.Current.PartitionColumns {
			columns = append(columns, quoted(name))
		}
		create := fmt.Sprintf("CREATE OR REPLACE TABLE %s CLUSTER BY (%s)", s.Table, strings.Join(columns, ", "))
		if !s.Current.Enabled(vectors) {
			create += " " + enable
		}
		return append(list, one(rowLevel+"It needs a table without partitions: create the table again with CLUSTER BY.",
			create+" AS SELECT * FROM "+s.Table)...)
	case !s.Current.Enabled(vectors):
		return append(list,
			one(rowLevel+"It needs deletion vectors:", fmt.Sprintf("ALTER TABLE %s SET %s", s.Table, enable))...)
	case s.Snapshot != nil && !s.Snapshot.Metadata.Enabled(vectors):
		return append(list, one(rowLevel+"The table has got what that needs since, so the next run may pass.")...)
	}
	return append(list,
		one("The table has what row-level concurrency needs, from Databricks Runtime 14.3 on. If the job runs on "+
			"such a version, both jobs may change the same rows. Give each job its own keys, or run them one after "+
			"the other.")...)
}
