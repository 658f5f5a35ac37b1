package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// Engines write commitInfo for people. A predicate in it lacks the quotes around strings, the types of literals and the
// time zone of the session. It is in the SQL dialect of its engine, and omits what else the query read. So a predicate
// from a log is never proof. This file has the few facts that are.

// metadataOperations change no rows and read none. ADD CONSTRAINT is not among them: it looks at every row.
var metadataOperations = []string{
	"SET TBLPROPERTIES", "UNSET TBLPROPERTIES", "ADD COLUMNS", "DROP COLUMNS", "RENAME COLUMN",
	"DROP CONSTRAINT", "CLUSTER BY",
	"UPGRADE PROTOCOL", "VACUUM START", "VACUUM END",
}

// readNothing reports whether a commit certainly read no rows of the table.
func readNothing(c *deltalog.Commit) bool {
	if c.Info == nil || len(c.Removes)+len(c.CDC) > 0 {
		return false
	}
	if c.NumAdds() == 0 {
		return slices.Contains(metadataOperations, strings.ToUpper(c.Info.Operation()))
	}
	flag := c.Info.IsBlindAppend()
	return flag != nil && *flag && tracksReads(c.Info.EngineInfo()) && appends(c)
}

// tracksReads reports whether an engine sets isBlindAppend by what the transaction read, as Delta's own conflict checks
// do. The others prove nothing by it: Delta Kernel always writes true, Delta Standalone knows only what its caller
// reported, Trino doesn't name itself, and delta-rs leaves the flag out. Spark counts what the query of the append
// read, also in subqueries, but not what a query that was cached before had read: that is a read of its own, as Delta
// sees it.
func tracksReads(engine string) bool { return operation.FollowsSpark(engine) }

// appends reports whether an operation only adds rows. An overwrite of an empty table also adds files only, but would
// have removed what other writers had added. Programs that commit by themselves ("Manual Update") may have read
// anything.
func appends(c *deltalog.Commit) bool {
	parameters := c.Info.OperationParameters()
	switch strings.ToUpper(c.Info.Operation()) {
	case "WRITE":
		return parameters["predicate"] == "" &&
			(parameters["mode"] == "" || strings.EqualFold(parameters["mode"], "Append"))
	case "STREAMING UPDATE":
		return !strings.EqualFold(parameters["outputMode"], "Complete")
	}
	return false
}

// onlyMoved reports whether a commit that marks its files as unchanged data (dataChange false) certainly moved rows and
// did nothing else, so that it read the files that it removed. People set that mark for other purposes, too.
func onlyMoved(c *deltalog.Commit) bool {
	if c.Info == nil || len(c.Removes) == 0 {
		return false
	}
	switch strings.ToUpper(c.Info.Operation()) {
	case "OPTIMIZE", "REORG":
		return true
	}
	record, err := conflict.CompactionOf(c.Info)
	return err == nil && len(record) > 0
}

// changing returns the actions with dataChange set to true. Without it, the check ignores what winners added, which is
// only right if the transaction is proven to have moved rows and nothing else.
func changing(actions []action.Action) []action.Action {
	list := make([]action.Action, len(actions))
	for i, a := range actions {
		switch a := a.(type) {
		case *action.Add:
			changed := *a
			changed.DataChange = true
			list[i] = &changed
		case *action.Remove:
			changed := *a
			changed.DataChange = true
			list[i] = &changed
		default:
			list[i] = a
		}
	}
	return list
}

// proven returns the estimate of a commit's reads if it is certain, and the whole table if it isn't.
func proven(c *deltalog.Commit, estimate Reads) Reads {
	if !estimate.Estimate {
		return estimate
	}
	claim := "according to commitInfo, it read " + estimate.String()
	switch estimate.Source {
	case Files:
		claim = "according to dataChange, it changed no data"
	case Nothing:
		claim = "according to commitInfo, it read nothing"
		if engine := c.Info.EngineInfo(); c.NumAdds() > 0 && !tracksReads(engine) {
			claim += fmt.Sprintf(" (isBlindAppend), but the engine %q may write this for any commit", engine)
		}
	}
	return Reads{Note: claim + "; this is not proof"}
}
