package history

import (
	"fmt"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Source is the origin of what is known about the reads of a commit.
type Source uint8

const (
	Unknown   Source = iota // not in the log: counts as the whole table
	Nothing                 // it appended blindly, or changed no files
	Predicate               // the operation's predicate
	Files                   // it rearranged rows, and so read the files that it removed
	Whole                   // its operation reads the whole table
	Named                   // the caller named it: Options.BranchReads
)

func (s Source) String() string {
	return [...]string{
		Unknown: "unknown", Nothing: "nothing", Predicate: "predicate", Files: "files", Whole: "whole table",
		Named: "named",
	}[s]
}

// Reads describe what a commit is assumed to have read. It always read the files that it removed.
type Reads struct {
	Source Source
	// Predicate is the part of the operation's predicate that counts, or what the caller named, as SQL; empty for other
	// sources.
	Predicate string
	// Note describes what the log leaves open: why the source is unknown, or which conjuncts are ignored.
	Note string
	// Estimate reports that the reads come from commitInfo, which engines write for people. The commit may have read
	// more.
	Estimate bool
}

// String returns the predicate, or the name of the source if there is none.
func (r Reads) String() string {
	if r.Source == Predicate || r.Source == Named {
		return r.Predicate
	}
	return r.Source.String()
}

// readsOf returns what a commit read, and marks it as an estimate unless it is proven. table is the schema that the
// commit read.
func readsOf(c *deltalog.Commit, table *schema.Table, env predicate.Env) (Reads, error) {
	reads, err := estimate(c, table, env)
	switch reads.Source {
	case Predicate:
		reads.Estimate = true
	case Nothing:
		reads.Estimate = !readNothing(c)
	case Files:
		reads.Estimate = !onlyMoved(c)
	}
	return reads, err
}

// estimate reconstructs what a commit read, from the operation and its parameters.
//
// Source: the parameters that Delta on Spark writes for each operation (DeltaOperations), which others follow.
func estimate(c *deltalog.Commit, table *schema.Table, env predicate.Env) (Reads, error) {
	if c.Info == nil {
		return Reads{Note: "it has no commitInfo"}, nil
	}
	files := c.NumAdds() + len(c.Removes) + len(c.CDC)
	changes, err := changesData(c)
	if err != nil {
		return Reads{}, err
	}
	blind := c.Info.IsBlindAppend()
	parameters := c.Info.OperationParameters()
	conjuncts := ConjunctsOf(parameters["predicate"])
	operation := strings.ToUpper(c.Info.Operation())
	switch {
	case blind != nil && *blind && len(c.Removes) == 0:
		return Reads{Source: Nothing}, nil
	case isCut(conjuncts) && (changes || files == 0):
		return Reads{Note: "the log has only the beginning of its predicate"}, nil
	case operation == "MERGE":
		return readsOfMerge(parameters, dialectOf(c.Info), table, env), nil
	case len(conjuncts) > 0 && (changes || files == 0): // a DELETE that found nothing has still read
	case operation == "DELETE", operation == "UPDATE", operation == "TRUNCATE", operation == "ADD CONSTRAINT":
		return Reads{Source: Whole}, nil
	case operation == "WRITE" && strings.EqualFold(parameters["mode"], "Overwrite"):
		return Reads{Source: Whole}, nil
	case files == 0:
		return Reads{Source: Nothing}, nil
	case !changes:
		return Reads{Source: Files}, nil
	case operation == "":
		return Reads{Note: "the log doesn't show what it did"}, nil
	default:
		return Reads{Note: fmt.Sprintf("the log doesn't show what this %s read", c.Info.Operation())}, nil
	}
	usable, dropped := dialectOf(c.Info).parse(conjuncts, table, env)
	reads := Reads{Source: Predicate, Predicate: predicate.AllOf(usable...).String()}
	if len(dropped) > 0 {
		reads.Note = "can't be reconstructed from the log: " + strings.Join(dropped, "; ")
	}
	if len(usable) == 0 {
		reads.Source, reads.Predicate = Unknown, ""
	}
	return reads, nil
}

// changesData reports whether some file action of a commit does more than rearrange rows.
func changesData(c *deltalog.Commit) (bool, error) {
	for _, r := range c.Removes {
		if r.DataChange {
			return true, nil
		}
	}
	for a, err := range c.Adds() {
		if err != nil {
			return false, err
		}
		if a.DataChange {
			return true, nil
		}
	}
	return false, nil
}

// ConjunctsOf takes apart the parameter predicate: one text, or a JSON list of them.
func ConjunctsOf(parameter string) []string {
	var list []string
	if strings.HasPrefix(parameter, "[") && json.Unmarshal([]byte(parameter), &list) == nil {
		return list
	}
	if parameter == "" {
		return nil
	}
	return []string{parameter}
}

// transaction reconstructs the transaction behind a commit, as it was before its conflict check.
func transaction(c *deltalog.Commit, r Reads, env predicate.Env) (*conflict.Transaction, error) {
	txn := &conflict.Transaction{
		Env: env, CommitInfo: &action.CommitInfo{}, ReadFiles: []conflict.ReadFile{}, SparkStatement: true,
	}
	if c.Info != nil {
		txn.CommitInfo.SetString("operation", c.Info.Operation())
	}
	if c.NumAdds()+len(c.Removes) == 0 { // the log shows that it changed no rows
		txn.CommitInfo.SetString("isolationLevel", conflict.SnapshotIsolation.String())
	}
	switch r.Source {
	case Unknown, Whole:
		txn.ReadWholeTable = true
	case Predicate:
		txn.Reads = []conflict.Read{{SQL: r.Predicate}}
		if dialectOf(c.Info) == deltaRSDialect { // it has no session zone
			txn.Env.Zone = time.UTC
		}
	}
	if c.Metadata != nil {
		txn.Actions = append(txn.Actions, c.Metadata)
	}
	if c.Protocol != nil {
		txn.Actions = append(txn.Actions, c.Protocol)
	}
	for _, a := range c.Txns { // writers look up an application id before they set it
		txn.ReadAppIDs = append(txn.ReadAppIDs, a.AppID)
		txn.Actions = append(txn.Actions, a)
	}
	for _, a := range c.Domains {
		txn.Actions = append(txn.Actions, a)
	}
	for _, a := range c.Removes {
		txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{
			Path: a.Path, PartitionValues: a.PartitionValues, DeletionVector: a.DeletionVector.UniqueID(),
		})
		txn.Actions = append(txn.Actions, a)
	}
	for a, err := range c.Adds() {
		if err != nil {
			return nil, err
		}
		txn.Actions = append(txn.Actions, a)
	}
	for _, a := range c.CDC {
		txn.Actions = append(txn.Actions, a)
	}
	return txn, nil
}

// EstimateReads returns what a commit is likely to have read, from its commitInfo. table is the schema that the commit
// read.
func EstimateReads(c *deltalog.Commit, table *schema.Table, env predicate.Env) (Reads, error) {
	return readsOf(c, table, env)
}

// readFrom completes a reconstructed transaction. It leaves out the table's batches: the writer has accepted the
// number of its own batch, even if that repeats an earlier one.
func readFrom(txn *conflict.Transaction, read *deltalog.Snapshot) error {
	err := txn.ReadFrom(read)
	txn.Txns = map[string]*action.Txn{}
	return err
}
