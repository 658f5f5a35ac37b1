package rows

import (
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/records"
)

// A commitRow is a row of deltaskip log. It has Spark's names for the columns of DESCRIBE HISTORY.
type commitRow struct {
	Version      int64             `json:"version"`
	Timestamp    time.Time         `json:"timestamp"`
	Operation    string            `json:"operation"`
	Parameters   map[string]string `json:"operationParameters"`
	Metrics      map[string]string `json:"operationMetrics"`
	Engine       string            `json:"engineInfo"`
	UserMetadata string            `json:"userMetadata"`
}

// A briefCommitRow is the same for people.
type briefCommitRow struct {
	Version   int64     `json:"version"`
	Timestamp time.Time `json:"timestamp"`
	Operation string    `json:"operation"`
	Details   string    `json:"details"`
}

func (a *app) logCommand() *cobra.Command {
	var f rowOutput
	cmd := &cobra.Command{
		Use:   "log TABLE",
		Short: "List the commits, newest first",
		Long: `log lists the commits that the table's log still has, as DESCRIBE HISTORY does. Every format but
table has all parameters and metrics. To see which commits raced, use deltaskip history.`,
		Example: `  deltaskip log ./events --limit 10
  deltaskip log ./events --format jsonl`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			store, log, err := a.OpenLog(ctx, args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			if a.Format == "table" {
				err = writeCommits(ctx, a, &f, log.History(ctx), briefly)
			} else {
				err = writeCommits(ctx, a, &f, log.History(ctx), func(e live.HistoryEntry) commitRow {
					return commitRow{e.Version, e.Time.Truncate(time.Microsecond), e.Operation, e.Parameters, e.Metrics,
						e.Engine, e.UserMetadata}
				})
			}
			return base.Explain(args[0], err)
		},
	}
	f.addTo(a, cmd)
	return cmd
}

// commitsAtOnce is the number of commits in a batch of deltaskip log.
const commitsAtOnce = 200

func writeCommits[Row any](
	ctx context.Context, a *app, o *rowOutput, commits iter.Seq2[live.HistoryEntry, error],
	rowOf func(live.HistoryEntry) Row,
) error {
	s, err := records.Schema[Row]()
	if err != nil {
		return err
	}
	return a.writeRows(ctx, o, s, func(yield func(arrow.RecordBatch, error) bool) {
		var rows []Row
		flush := func() bool {
			batch, err := records.Batch(rows)
			rows = rows[:0]
			if err == nil {
				defer batch.Release()
			}
			return yield(batch, err)
		}
		for e, err := range commits {
			if err != nil {
				yield(nil, err)
				return
			}
			rows = append(rows, rowOf(e))
			if (len(rows) == commitsAtOnce || int64(len(rows)) == o.limit.Rows) && !flush() {
				return
			}
		}
		flush()
	})
}

// briefParameters are the parameters of commits that say most about them.
var briefParameters = []string{"mode", "predicate", "version", "properties"}

// briefly returns a commit with its counts of rows, and its main parameters.
func briefly(e live.HistoryEntry) briefCommitRow {
	var details []string
	for _, name := range briefParameters {
		if value := e.Parameters[name]; value != "" && value != "[]" && value != "{}" && value != "null" {
			details = append(details, name+" "+base.OnOneLine(plainParameter(value)))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(e.Metrics)) {
		if value := e.Metrics[name]; value != "0" && briefMetrics[name] != "" {
			details = append(details, value+" "+briefMetrics[name])
		}
	}
	return briefCommitRow{
		e.Version, e.Time.Truncate(time.Second), cmp.Or(e.Operation, "-"), cmp.Or(strings.Join(details, ", "), "-"),
	}
}

// plainParameter returns a parameter without the quotes and escapes of JSON, if it is a list or a map of strings.
func plainParameter(value string) string {
	var list []string
	if json.Unmarshal([]byte(value), &list) == nil {
		return strings.Join(list, "; ")
	}
	var members map[string]string
	if json.Unmarshal([]byte(value), &members) != nil {
		return value
	}
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(members)) {
		pairs = append(pairs, key+"="+members[key])
	}
	return strings.Join(pairs, "; ")
}

// briefMetrics has words for the counts of rows that Spark and delta-rs record.
var briefMetrics = map[string]string{
	"numOutputRows": "written", "numDeletedRows": "deleted", "numUpdatedRows": "updated",
	"numTargetRowsInserted": "inserted", "numTargetRowsUpdated": "updated", "numTargetRowsDeleted": "deleted",
	"num_added_rows": "written", "num_deleted_rows": "deleted", "num_updated_rows": "updated",
	"num_target_rows_inserted": "inserted", "num_target_rows_updated": "updated", "num_target_rows_deleted": "deleted",
}
