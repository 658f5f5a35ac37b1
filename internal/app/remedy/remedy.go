// Package remedy says how a job avoids a conflict the next time, for each engine.
//
// A remedy is never something that the table or the job has already. It uses the table's own columns and the job's
// alias. Code is separate from text, so that it can be printed whole. internal/app/cli/testdata/remedies.jsonl has the
// races in which the remedies were tried.
package remedy

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/exception"
	"github.com/deltaskip/deltaskip/predicate"
)

// A Remedy avoids a conflict the next time.
type Remedy struct {
	For    string   `json:"for"` // the engine of the jobs that it helps, or [AllEngines]
	Text   string   `json:"text"`
	SQL    []string `json:"sql,omitempty"`
	Python string   `json:"python,omitempty"`
}

// AllEngines stands for the engine of a remedy that helps with each.
const AllEngines = "all engines"

// A Job is a transaction that lost a conflict.
type Job struct {
	Conflict   *conflict.Conflict
	Rearranged bool               // the winner only moved rows
	Removed    int                // files that the winner removed; 0 if unknown
	Engines    []exception.Engine // that the job may have run on
	Message    *exception.Message // its error; nil if that is unknown

	RemovedRows bool // the check has compared the rows that winners deleted

	Txn *conflict.Transaction // with its reads; nil if they are unknown
	// Filter is the ON condition of a MERGE that reads the whole table nevertheless; otherwise nil.
	Filter    predicate.Expr
	Selecting []*predicate.Predicate // the reads, as they selected files

	Table    string             // as SQL names it
	Snapshot *deltalog.Snapshot // the version that the job read; nil if there was no table
	Current  *action.Metadata   // of the newest version
	Zone     *time.Location     // of partition values; nil if it is unknown
}

const compareRows = "The winner only deleted rows of the file by a deletion vector. If the job read none of these " +
	"rows, a writer that compares rows can commit. To find out, check with --mode exact --removed-rows."

// For returns what helps against the job's conflict. For conflicts that aren't about data it needs the job's message,
// and returns nil without one: then the conflict's hint says what to do.
func For(ctx context.Context, job Job) []Remedy {
	switch job.Conflict.Kind {
	case conflict.ConcurrentAppend, conflict.ConcurrentDeleteRead, conflict.ConcurrentDeleteDelete:
	default:
		if job.Message == nil {
			return nil
		}
		return []Remedy{{For: AllEngines, Text: beyondData(job.Conflict, job.Message.Engine)}}
	}
	s := newSituation(ctx, job)
	var list []Remedy
	if job.Conflict.RowsMayClear() && !job.RemovedRows && job.Txn != nil {
		list = append(list, Remedy{For: "deltaskip", Text: compareRows})
	}
	for _, engine := range job.Engines {
		for _, r := range s.on(engine) {
			r.For = engine.String()
			list = append(list, r)
		}
	}
	if job.Txn == nil {
		list = append(list, Remedy{
			For: AllEngines,
			Text: "For advice that fits the job, add --where with the condition of the job, or with its whole " +
				"statement.",
		})
	}
	return list
}

// beyondData returns the remedy for a conflict that no condition avoids.
func beyondData(c *conflict.Conflict, engine exception.Engine) string {
	switch {
	case c.Domain != "":
		return "Both jobs change the same metadata domain, such as the clustering columns. Run them one after " +
			"the other."
	case c.Kind == conflict.ConcurrentTransaction:
		return "Two runs of one stream are active, or two jobs share a checkpoint directory or an application id. " +
			"Stop one of them, or give each its own. The table may have the job's batch already."
	case c.Kind == conflict.MetadataChanged:
		return "Every change of the schema, a comment or a property aborts the jobs that are running. Make it while " +
			"no job writes, and not in every batch."
	case c.Kind == conflict.ProtocolChanged && c.Winner.Version == 0:
		return "Several jobs created the table concurrently. Create it before they start."
	case c.Kind == conflict.ProtocolChanged:
		return "Enable table features while no job writes, and not from each job."
	case engine == exception.Trino:
		return "Trino aborts this statement after any other commit, whatever that changed. Run it while no other " +
			"job writes."
	}
	return "The job replaces the whole table, as RESTORE and CLONE do, so any other commit aborts it. Run it while " +
		"no other job writes."
}
