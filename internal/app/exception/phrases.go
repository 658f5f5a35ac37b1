package exception

import (
	"strings"

	"github.com/deltaskip/deltaskip/conflict"
)

// A phrase is a part of an engine's message that shows the kind of the conflict. testdata/messages.jsonl has whole
// messages.
type phrase struct {
	text   string
	kind   conflict.Kind
	engine Engine // 0 for Delta on Spark and Databricks, which share their sentences
	// details reads what the text around the phrase says about the winner; nil if it says nothing.
	details func(m *Message, before, after span)
}

// sentences are matched without regard to case and white space.
var sentences = []phrase{
	// Delta 4.1 and later, and Databricks.
	{"added data to table", conflict.ConcurrentAppend, 0, namedVersion},
	{"deleted data from table", conflict.ConcurrentDeleteRead, 0, namedVersion},

	// Delta 0.4 to 4.0, on Spark 2 to 4. The winner's commitInfo follows.
	{"Files were added to", conflict.ConcurrentAppend, 0, addedTo},
	{"attempted to read one or more files", conflict.ConcurrentDeleteRead, 0, exampleFile},
	{"attempted to delete one or more files", conflict.ConcurrentDeleteDelete, 0, exampleFile},

	// All versions of Delta.
	{"The metadata of the Delta table", conflict.MetadataChanged, 0, changedTable},
	{"The protocol version of the Delta table has been changed", conflict.ProtocolChanged, 0, emptyDirectory},
	{"multiple streaming queries are using the same checkpoint", conflict.ConcurrentTransaction, 0, nil},
	{"A conflicting metadata domain", conflict.ConcurrentTransaction, 0, namedDomain},
	{"A concurrent transaction has written new data since", conflict.ConcurrentWrite, 0, nil},

	{"a concurrent transactions added new data", conflict.ConcurrentAppend, DeltaRS, nil},
	{"a concurrent transaction added new data", conflict.ConcurrentAppend, DeltaRS, nil},
	{"deleted data this operation read", conflict.ConcurrentDeleteRead, DeltaRS, nil},
	{"deleted the same data", conflict.ConcurrentDeleteDelete, DeltaRS, nil},
	{"Metadata changed since last commit", conflict.MetadataChanged, DeltaRS, nil},
	{"Protocol changed since last commit", conflict.ProtocolChanged, DeltaRS, nil},
	{"Concurrent transaction failed", conflict.ConcurrentTransaction, DeltaRS, nil},
	{"version 0 already exists", conflict.ProtocolChanged, DeltaRS, createdTable},

	{"writes found. Data files added", conflict.ConcurrentAppend, Trino, nil},
	{"writes found. Data files were added", conflict.ConcurrentAppend, Trino, nil},
	{"writes found. Data files removed", conflict.ConcurrentDeleteRead, Trino, nil},
	{"writes found. Data files were removed", conflict.ConcurrentDeleteRead, Trino, nil},
	{"writes found. Metadata changed", conflict.MetadataChanged, Trino, nil},
	{"writes found. Protocol changed", conflict.ProtocolChanged, Trino, nil},
	// In these cases Trino fails after any other commit, whatever that changed.
	{"Expected transaction log version:", conflict.ConcurrentWrite, Trino, expectedVersion},
	{"Conflict detected while writing Transaction Log entry", conflict.ConcurrentWrite, Trino, takenVersion},
	{"concurrent writes with the current operation on Serializable", conflict.ConcurrentWrite, Trino, nil},
}

// names are those of exceptions and error classes. They count only if a text has no sentence, because they also occur
// in source code and in paths. Case matters.
var names = []phrase{
	{"ConcurrentAppend", conflict.ConcurrentAppend, 0, nil},
	{"DELTA_CONCURRENT_APPEND", conflict.ConcurrentAppend, 0, nil},
	{"ConcurrentDeleteRead", conflict.ConcurrentDeleteRead, 0, nil},
	{"DELTA_CONCURRENT_DELETE_READ", conflict.ConcurrentDeleteRead, 0, nil},
	{"ConcurrentDeleteDelete", conflict.ConcurrentDeleteDelete, 0, nil},
	{"DELTA_CONCURRENT_DELETE_DELETE", conflict.ConcurrentDeleteDelete, 0, nil},
	{"ConcurrentTransaction", conflict.ConcurrentTransaction, 0, nil},
	{"DELTA_CONCURRENT_TRANSACTION", conflict.ConcurrentTransaction, 0, nil},
	{"MetadataChanged", conflict.MetadataChanged, 0, nil},
	{"DELTA_METADATA_CHANGED", conflict.MetadataChanged, 0, nil},
	{"ProtocolChanged", conflict.ProtocolChanged, 0, nil},
	{"DELTA_PROTOCOL_CHANGED", conflict.ProtocolChanged, 0, nil},
	{"ConcurrentWrite", conflict.ConcurrentWrite, 0, nil},
	{"DELTA_CONCURRENT_WRITE", conflict.ConcurrentWrite, 0, nil},
	{"Conflictingconcurrentwrites", conflict.ConcurrentWrite, Trino, nil},
	{"TransactionConflictException", conflict.ConcurrentWrite, Trino, nil},
	{"Expectedtransactionlogversion", conflict.ConcurrentWrite, Trino, nil},
}

// classes cover conflicts of all kinds, and other failures too. They count only if a text has nothing else.
var classes = []phrase{
	{"CommitFailedError", conflict.ConcurrentAppend, DeltaRS, withoutReason},
	{"CommitConflict", conflict.ConcurrentAppend, DeltaRS, withoutReason},
	{"FailedtowriteDeltaLaketransactionlogentry", conflict.ConcurrentWrite, Trino, withoutCause},
	{"2D521", conflict.ConcurrentWrite, 0, afterSQLState},
}

// outOfAttempts are phrases of jobs that found no conflict, but were too slow each time.
var outOfAttempts = []string{
	"DELTA_MAX_COMMIT_RETRIES_EXCEEDED", "times but did not succeed", "MaxCommitAttempts", "maximum commit attempts",
	"VersionAlreadyExists", "Delta transaction failed, version", "Version mismatch",
}

// ownErrors are phrases of the errors of deltaskip that are no conflicts, and that the manual explains.
var ownErrors = []string{
	"lacks atomic create-if-absent",
	"does not support hard links",
	"no longer has all versions since",
	"is managed by a catalog",
	"has a commit coordinator",
	"is gone, or another one has its name",
	"neither in the catalog nor in the folder",
	"the accepted commit: another program has written it",
	"no region",
	"the bucket is in another region",
	"there is no such bucket",
	"the credentials need the permission",
	"speak WebHDFS at this address",
	"the lock table",
	"so this commit is lost",
	"is in the future",
	": the oldest is of",
	"more than an option allows",
	"that option Max",
}

// signatures show which engine threw an exception whose sentence is shared. The first that occurs decides. Names such
// as com.databricks.spark.util are in the stack traces of open-source Delta too.
var signatures = []struct {
	text   string
	engine Engine
}{
	{"com.databricks.sql.transaction", Databricks},
	{"docs.databricks.com", Databricks},
	{"docs.gcp.databricks.com", Databricks},
	{"azure/databricks/", Databricks},
	{"docs.delta.io", Spark},
	{"org.apache.spark.sql.delta.", Spark},
	{"CommitFailedError", DeltaRS},
	{"CommitConflict", DeltaRS},
}

// The details functions clear the kind if the rest of the sentence is missing: then the phrase was ordinary prose.

// withoutReason rules out a class that is followed by a reason. The reasons for conflicts are all known, so this
// is another failure.
func withoutReason(m *Message, _, after span) {
	if rest := after.folded(); strings.HasPrefix(rest, ":") && rest != ":" {
		m.Kind = 0
	}
}

// withoutCause is for the one line that Trino's clients print about any failure to commit.
func withoutCause(m *Message, before, after span) {
	withoutReason(m, before, after)
	m.Vague = true
}

func afterSQLState(m *Message, before, _ span) {
	if !strings.HasSuffix(strings.TrimRight(before.folded(), ":="), "sqlstate") {
		m.Kind = 0
	}
}

// namedVersion reads "a concurrent MERGE added data to table T committed at version 7", and the same for deleted data.
func namedVersion(m *Message, before, after span) {
	operation := before.afterLast("a concurrent")
	if operation.from == operation.to || len(operation.joined()) > 60 {
		m.Kind = 0
		return
	}
	table, version := after.cut("committed at version")
	m.Operation = operation.words()
	m.Table = strings.TrimRight(table.words(), " (")
	m.Version = version.number()
	if !strings.Contains(m.Table, "`") {
		m.Table = strings.TrimRight(table.joined(), "(")
	}
	if before.has("DELTA_CONCURRENT_DELETE_DELETE") || version.has("that this transaction attempted to delete") &&
		m.Kind == conflict.ConcurrentDeleteRead {
		m.Kind = conflict.ConcurrentDeleteDelete
	}
	m.Partition = partition(version.after("in the partition"))
}

// partition returns the text in brackets with which a span begins, or "".
func partition(s span) string {
	if !strings.HasPrefix(s.folded(), "[") || !s.has("]") {
		return ""
	}
	return s.before("]").words() + "]"
}

// addedTo reads "Files were added to partition [site=a] by a concurrent update".
func addedTo(m *Message, _, after span) {
	if place := after.folded(); !strings.HasPrefix(place, "partition[") && !strings.HasPrefix(place, "therootofthe") &&
		!after.has("by a concurrent update") {
		m.Kind = 0
	}
	m.Partition = partition(after.before("by a concurrent update").after("partition"))
}

// exampleFile reads "(for example part-0.parquet in partition [site=a]) by a concurrent update".
func exampleFile(m *Message, _, after span) {
	file := after.after("(for example").before(") by a concurrent update")
	m.Partition = partition(file.after("in partition"))
	for _, place := range []string{"in partition [", "in the root of the table"} {
		if file.has(place) {
			file = file.before(place)
		}
	}
	m.File = file.joined()
}

func changedTable(m *Message, _, after span) {
	if !after.has("has been changed") {
		m.Kind = 0
	}
	m.Table = after.before("has been changed").words()
}

func emptyDirectory(m *Message, before, after span) {
	if after.has("writing to an empty directory") {
		createdTable(m, before, after)
	}
}

func createdTable(m *Message, _, _ span) { m.Version = new(int64(0)) }

func namedDomain(m *Message, _, after span) { m.Domain = after.before("is added").joined() }

// expectedVersion reads the version that the job read. The next commit made it fail.
func expectedVersion(m *Message, _, after span) {
	if read := after.number(); read != nil {
		m.Version = new(*read + 1)
	}
}

// takenVersion reads the name of the commit file that existed already.
func takenVersion(m *Message, _, after span) {
	if table, name := after.cut("/_delta_log/"); name.number() != nil {
		m.Table, m.Version = table.joined(), name.number()
	}
}
