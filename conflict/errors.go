package conflict

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A Kind is a class of conflict, with Delta's name. It implements error, so that errors.Is(err, ConcurrentAppend)
// reports whether err is a [Conflict] of that kind.
type Kind uint8

const (
	// ConcurrentAppend means that a winner added a file that the transaction should have read.
	ConcurrentAppend Kind = iota + 1
	// ConcurrentDeleteRead: a winner removed a file that the transaction read.
	ConcurrentDeleteRead
	// ConcurrentDeleteDelete: a winner removed a file that the transaction removes.
	ConcurrentDeleteDelete
	// ConcurrentTransaction: a winner changed an application's progress (txn), or a metadata domain, that the
	// transaction depends on.
	ConcurrentTransaction
	// MetadataChanged: a winner changed the table's metadata in a way that the transaction cannot adopt.
	MetadataChanged
	// ProtocolChanged: a winner changed the table's protocol in a way that the transaction cannot adopt.
	ProtocolChanged
	// UnsupportedFeature: a winner made the table depend on a feature that this writer doesn't know.
	UnsupportedFeature
	// ConcurrentWrite: a winner made a change that cannot be combined with the transaction's operation.
	ConcurrentWrite
)

// kinds has Delta's names for each kind: the exception and the error class. hinted is set if the class has subclasses
// that distinguish messages with and without a partition.
var kinds = [...]struct {
	exception, class string
	hinted           bool
}{
	ConcurrentAppend:       {"ConcurrentAppendException", "DELTA_CONCURRENT_APPEND", true},
	ConcurrentDeleteRead:   {"ConcurrentDeleteReadException", "DELTA_CONCURRENT_DELETE_READ", true},
	ConcurrentDeleteDelete: {"ConcurrentDeleteDeleteException", "DELTA_CONCURRENT_DELETE_DELETE", true},
	ConcurrentTransaction:  {"ConcurrentTransactionException", "DELTA_CONCURRENT_TRANSACTION", false},
	MetadataChanged:        {"MetadataChangedException", "DELTA_METADATA_CHANGED", false},
	ProtocolChanged:        {"ProtocolChangedException", "DELTA_PROTOCOL_CHANGED", false},
	UnsupportedFeature:     {"DeltaUnsupportedTableFeatureException", "DELTA_UNSUPPORTED_FEATURES_FOR_WRITE", false},
	ConcurrentWrite:        {"ConcurrentWriteException", "DELTA_CONCURRENT_WRITE", false},
}

// Exception returns the name of Delta's exception, such as "ConcurrentAppendException".
func (k Kind) Exception() string { return kinds[k].exception }

// Error returns the name of Delta's exception.
func (k Kind) Error() string { return kinds[k].exception }

// SQLState is the SQLSTATE that SQL clients receive for every conflict.
const SQLState = "2D521"

// A Reason is a short code for why a conflict could not be ruled out.
type Reason string

// The reasons.
const (
	// Added files.
	WholeTableRead      Reason = "WHOLE_TABLE_READ"      // the transaction read the whole table
	EmptyReadPredicates Reason = "EMPTY_READ_PREDICATES" // the transaction read data but lists no reads
	UnpartitionedTable  Reason = "UNPARTITIONED_TABLE"   // mode Off cannot tell the files of the table apart
	PartitionsOverlap   Reason = "PARTITIONS_OVERLAP"    // mode Off: a read may touch the file's partition
	PredicateNotUsable  Reason = "PREDICATE_NOT_USABLE"  // no part of the read predicate can exclude a file
	// The file has no statistics for a column that the predicate needs.
	StatisticsMissing Reason = "STATISTICS_MISSING"
	RangesOverlap     Reason = "RANGES_OVERLAP"  // the file's value ranges overlap those of the predicate
	SkippingFailed    Reason = "SKIPPING_FAILED" // skipping failed, so the answer is that of mode Off
	RowsMatch         Reason = "ROWS_MATCH"      // a row of the file makes the predicate true
	SameRows          Reason = "SAME_ROWS"       // both transactions marked the same row of a file as deleted

	// Removed files.
	FileRemoved      Reason = "FILE_REMOVED"       // a file that the transaction read was removed
	FileRemovedTwice Reason = "FILE_REMOVED_TWICE" // a file that the transaction removes was already removed
	ReaddedFile      Reason = "READDED_FILE"       // a file that the transaction adds again was removed

	// The rest.
	MetadataChange     Reason = "METADATA_CHANGE"      // see Conflict.Metadata
	MetadataChangeBoth Reason = "METADATA_CHANGE_BOTH" // both transactions changed the metadata
	ProtocolChangeBoth Reason = "PROTOCOL_CHANGE_BOTH" // both transactions changed the protocol
	FeatureRemoved     Reason = "FEATURE_REMOVED"      // the winner removed a table feature
	FeatureAdded       Reason = "FEATURE_ADDED"        // the winner added a feature that the transaction had to honour
	FeatureUnknown     Reason = "FEATURE_UNKNOWN"      // the winner added a feature that this writer doesn't know
	// The transaction drops a feature; any winner invalidates the check that nothing uses it.
	FeatureDropped      Reason = "FEATURE_DROPPED"
	TableCreated        Reason = "TABLE_CREATED"        // another writer created the table
	ApplicationAdvanced Reason = "APPLICATION_ADVANCED" // a txn that the transaction read was updated
	// The table already has the transaction's batches of applications (txn), or later ones.
	BatchCommitted Reason = "BATCH_COMMITTED"
	// The winner has a later batch of an application than the transaction, whose own batch the table lacks.
	BatchOvertaken Reason = "BATCH_OVERTAKEN"
	// The winner changed a metadata domain that the transaction read or changes.
	DomainChanged Reason = "DOMAIN_CHANGED"
	// One transaction backfills row tracking while the other removes it.
	BackfillRunning Reason = "ROW_TRACKING_BACKFILL"
	// The transaction sets the table to a state that was computed without the winner.
	WholeTableWrite Reason = "WHOLE_TABLE_WRITE"
)

// ErrConflict matches every [Conflict].
var ErrConflict = errors.New("conflict with a concurrent transaction")

// ErrAlreadyCommitted matches the [Conflict] of a transaction whose batch (txn) the table already has, or a later batch
// of the same application: skip it and continue with the next one. If the transaction has batches of several
// applications, the table has all of them. A [Committer] returns it unless CommitOptions.IgnoreWrittenAppIDs is set.
//
// It also matches the error of an [Engine] that finds the transaction's own commit among the winners. That error is no
// conflict, see [AlreadyCommitted].
var ErrAlreadyCommitted = errors.New("the table already has this batch")

const overtakenAdvice = "Send the rows again under a new number, unless the later batch includes them. " +
	"Give each source its own application id, with only one batch in flight."

// A WinnerInfo describes a commit that got in first, as far as its commitInfo does.
type WinnerInfo struct {
	Version     int64
	Operation   string // empty if the commit doesn't specify it
	Engine      string
	TxnID       string
	Timestamp   time.Time // from commitInfo, or else the time of the commit file
	BlindAppend bool
	ReadVersion *int64 // nil if the commit doesn't specify it
}

// A Difference is one difference between two versions of a table's metadata.
type Difference struct {
	Field    string // such as "schemaString", or "delta.appendOnly" for a table property
	Was, Now string // as text; empty when absent
}

// A Conflict reports that a transaction may not commit, and why. It matches [ErrConflict] and its Kind.
type Conflict struct {
	Kind      Kind
	Reason    Reason
	Table     string // as [Options].Table
	Isolation Isolation
	Winner    WinnerInfo

	Path      string // the winner's file, as spelled in its commit
	Partition string // the partition of that file, such as "[p=1]"; empty on an unpartitioned table
	Read      int    // index of the read that chose the file or may have missed it; -1 if none is known
	Predicate string // the predicate of that read, as SQL; a long one is abridged
	Conjunct  string // the conjunct of the predicate that causes the conflict, if it is not the whole predicate
	Ranges    string // known value ranges of the file's columns, as text for people
	Rows      string // ROWS_MATCH, SAME_ROWS: positions of the rows in the file, as text for people
	Note      string // why comparing rows did not rule out the conflict, if that was tried
	// Cause is the error with which a file of Engine.Open failed during the check, or nil. If it is set, another check
	// may be clear, and an earlier one may have been. So don't redo the work while an earlier write may still land.
	Cause error `json:"-"`

	Feature string // FEATURE_…: the table feature
	App     string // APPLICATION_ADVANCED, BATCH_…: the application id
	// AppVersion is the number of the application's batch (txn.version) that the table has; nil unless App is set.
	AppVersion *int64
	// Found is set for BATCH_COMMITTED if the log still has the commit of batch AppVersion. Winner is that commit then.
	// Otherwise Winner.Version is the version that was read.
	Found    bool
	Domain   string       // DOMAIN_CHANGED: the domain
	Metadata []Difference // METADATA_CHANGE: what the winner changed
	// Repeats is set for METADATA_CHANGE_BOTH if the transaction writes the same metadata that it read: leave it out.
	Repeats bool
	// Marked is set if the file is neither new nor gone: the winner removed it, and added it again with more rows in
	// its deletion vector.
	Marked bool
	// Maintenance is set if both transactions only rearrange rows: two maintenance jobs ran at once, and this one may
	// be skipped this time.
	Maintenance bool
}

// ErrorClass returns Delta's error class, such as "DELTA_CONCURRENT_APPEND.WITH_PARTITION_HINT".
func (c *Conflict) ErrorClass() string {
	k := kinds[c.Kind]
	switch {
	case !k.hinted:
		return k.class
	case c.Partition != "":
		return k.class + ".WITH_PARTITION_HINT"
	}
	return k.class + ".WITHOUT_HINT"
}

// Is makes a conflict match [ErrConflict], its kind, and [ErrAlreadyCommitted] if its reason is BATCH_COMMITTED.
func (c *Conflict) Is(target error) bool {
	return target == ErrConflict || target == c.Kind || target == ErrAlreadyCommitted && c.Reason == BatchCommitted
}

// Unwrap returns c.Cause.
func (c *Conflict) Unwrap() error { return c.Cause }

// Error describes the conflict, both transactions and what to do, in terms that people search for.
func (c *Conflict) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "conflict: %s [%s] SQLSTATE %s: %s", c.Kind.Exception(), c.ErrorClass(), SQLState, c.What())
	if c.Reason != BatchCommitted || c.Found {
		fmt.Fprintf(&b, " Winner: %s.", c.Winner)
	}
	if c.Isolation.Source != "" {
		fmt.Fprintf(&b, " Isolation level: %s.", c.Isolation)
	}
	fmt.Fprintf(&b, " Reason: %s.", c.Reason)
	if c.Note != "" {
		fmt.Fprintf(&b, " Comparing rows did not rule it out: %s.", c.Note)
	}
	fmt.Fprintf(&b, " %s", c.Hint())
	return b.String()
}

func (w WinnerInfo) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "version %d", w.Version)
	if w.Operation != "" {
		fmt.Fprintf(&b, ", %s", w.Operation)
	}
	if w.Engine != "" {
		fmt.Fprintf(&b, " by %s", w.Engine)
	}
	if w.TxnID != "" {
		fmt.Fprintf(&b, ", transaction %s", w.TxnID)
	}
	if !w.Timestamp.IsZero() {
		fmt.Fprintf(&b, ", at %s", w.Timestamp.UTC().Format(time.RFC3339))
	}
	if w.ReadVersion != nil {
		fmt.Fprintf(&b, ", from version %d", *w.ReadVersion)
	}
	return b.String()
}

// What describes in one sentence which changes conflict. [Conflict.Error] begins with it.
func (c *Conflict) What() string {
	table := "the table"
	if c.Table != "" {
		table = "table " + c.Table
	}
	if c.Reason == TableCreated {
		same := c.differences()
		if same == "" {
			same = ", with the same schema, partitioning and properties"
		}
		return fmt.Sprintf("another writer created %s: version 0 already exists%s.", table, same)
	}
	if c.Marked && c.Reason != SameRows {
		return c.whatOfMarked(table)
	}
	switch c.Kind {
	case ConcurrentAppend:
		to := "the root of " + table
		if c.Partition != "" {
			to = "partition " + c.Partition + " of " + table
		}
		return fmt.Sprintf("files were added to %s by a concurrent update: %s%s.",
			to, c.Path, c.readPart(" may contain rows of"))
	case ConcurrentDeleteRead:
		if c.Reason == SameRows {
			return fmt.Sprintf(
				"rows that this transaction deletes were deleted from %s by a concurrent update: in %s, %s%s.",
				c.where(table), c.Path, c.Rows, c.readPart(" of"))
		}
		return fmt.Sprintf("a file that this transaction read was deleted from %s by a concurrent update: %s%s.",
			c.where(table), c.Path, c.readPart(", chosen by"))
	case ConcurrentDeleteDelete:
		return fmt.Sprintf("a file that this transaction deletes was deleted from %s by a concurrent update: %s.",
			c.where(table), c.Path)
	case ConcurrentTransaction:
		if c.Domain != "" {
			return fmt.Sprintf("metadata domain %q of %s was changed by a concurrent update.", c.Domain, table)
		}
		if c.Reason == BatchCommitted {
			since := "as of"
			if c.Found {
				since = "committed as"
			}
			return fmt.Sprintf(
				"%s already has batch %d of application %q, %s version %d: this batch was committed before.", table,
				*c.AppVersion, c.App, since, c.Winner.Version)
		}
		return fmt.Sprintf(
			"application %q committed to %s concurrently%s: several writers share one application id or checkpoint.",
			c.App, table, c.batchPart())
	case MetadataChanged:
		return fmt.Sprintf("the metadata of %s was changed by a concurrent update%s.", table, c.differences())
	case ProtocolChanged, UnsupportedFeature:
		return fmt.Sprintf("the protocol version of %s was changed by a concurrent update%s.", table, c.featurePart())
	}
	if c.Predicate != "" {
		return fmt.Sprintf("a concurrent transaction has written to %s, where this one depends on read %d (%s).",
			table, c.Read, c.Predicate)
	}
	return fmt.Sprintf("a concurrent transaction has written to %s.", table)
}

// whatOfMarked is What for a file that only got a deletion vector. Delta's exceptions call it added, or deleted.
func (c *Conflict) whatOfMarked(table string) string {
	what := fmt.Sprintf("a concurrent update deleted rows from %s by a deletion vector, in a file", c.where(table))
	switch c.Kind {
	case ConcurrentAppend:
		return fmt.Sprintf("%s that keeps its other rows: %s%s.", what, c.Path, c.readPart(" may contain rows of"))
	case ConcurrentDeleteRead:
		return fmt.Sprintf("%s that this transaction read: %s%s.", what, c.Path, c.readPart(", chosen by"))
	}
	return fmt.Sprintf("%s that this transaction deletes: %s.", what, c.Path)
}

func (c *Conflict) where(table string) string {
	if c.Partition == "" {
		return table
	}
	return "partition " + c.Partition + " of " + table
}

func (c *Conflict) readPart(verb string) string {
	if c.Predicate == "" {
		return ""
	}
	s := fmt.Sprintf("%s read %d (%s)", verb, c.Read, c.Predicate)
	switch c.Reason {
	case RowsMatch:
		s = fmt.Sprintf(": %s matches read %d (%s)", c.Rows, c.Read, c.Predicate)
	case UnpartitionedTable, PartitionsOverlap: // statistics may prove that the file has no matching row
		s = fmt.Sprintf(" may match read %d (%s), going by partition values alone", c.Read, c.Predicate)
	}
	if c.Ranges != "" {
		s += "; it has " + c.Ranges
	}
	if c.Conjunct != "" && c.Conjunct != c.Predicate {
		s += "; " + c.Conjunct + " excludes no file"
	}
	return s
}

func (c *Conflict) featurePart() string {
	if c.Feature == "" {
		return ""
	}
	return " (table feature " + c.Feature + ")"
}

func (c *Conflict) batchPart() string {
	if c.AppVersion == nil {
		return ""
	}
	return fmt.Sprintf(", up to batch %d", *c.AppVersion)
}

func (c *Conflict) differences() string {
	if len(c.Metadata) == 0 {
		return ""
	}
	parts := make([]string, len(c.Metadata))
	for i, d := range c.Metadata {
		parts[i] = d.String()
	}
	same := ""
	if !slices.ContainsFunc(c.Metadata, func(d Difference) bool { return d.Field == "schemaString" }) {
		same = "; the schema is the same"
	}
	return ", with these differences: " + strings.Join(parts, "; ") + same
}

func (d Difference) String() string {
	return fmt.Sprintf("%s: %s, now %s", d.Field, quoteShort(d.Was), quoteShort(d.Now))
}

// quoteShort quotes a value for a message. It shortens long values, such as schemas.
func quoteShort(s string) string {
	if s == "" {
		return "unset"
	}
	const limit = 120
	if r := []rune(s); len(r) > limit {
		s = string(r[:limit]) + "…"
	}
	return fmt.Sprintf("%q", s)
}

// Hint returns advice on how to resolve the conflict.
func (c *Conflict) Hint() string {
	if c.Cause != nil {
		return "A file could not be read, so there may be no conflict. Check again. Redo the work only if no earlier " +
			"write of this transaction can still land."
	}
	hint := hints[c.Reason]
	if c.RowsMayClear() {
		hint = markedHint
	}
	if c.Repeats {
		hint = "This transaction writes the same metadata that it read. Leave the metadata out of the commit."
	}
	if c.Maintenance {
		hint += fmt.Sprintf(
			" The winner (%s) and this transaction are both maintenance jobs. Skip this one, or run them one "+
				"after the other.", cmp.Or(c.Winner.Operation, "operation unknown"))
	}
	if c.Kind == ConcurrentAppend && c.Winner.BlindAppend && c.Isolation.Level == Serializable {
		hint += " Under WriteSerializable this winner, a blind append, would not conflict. Databricks can set this " +
			"isolation level; Delta on Spark rejects it."
	}
	return hint
}

// RowsMayClear reports whether the winner only marked rows of the file, and the check didn't compare these rows with
// the transaction's. Options.RemovedRows or Options.RowLevel may then clear the conflict.
func (c *Conflict) RowsMayClear() bool {
	switch c.Reason {
	case WholeTableRead, EmptyReadPredicates, SameRows, ReaddedFile:
		return false
	case RowsMatch: // in an added file, the matching row is one that the winner left alone
		return c.Marked && c.Kind == ConcurrentAppend
	case FileRemoved, FileRemovedTwice:
		return c.Marked && c.Note == ""
	}
	return c.Marked
}

const markedHint = "The file is not new: the winner only deleted rows of it by a deletion vector. With " +
	"Options.RowLevel (--row-level), transactions that delete different rows of one file can both commit. One that " +
	"only read the file needs Transaction.ByRows (--mode exact --removed-rows), and the file among its ReadFiles. An " +
	"Engine needs Open for both. Or retry the operation."

var hints = map[Reason]string{
	WholeTableRead: "The transaction read the whole table, so every added file conflicts. A scan without a filter " +
		"does this, and a MERGE with NOT MATCHED BY SOURCE, even if it has a filter. Filter the scan. Instead of " +
		"such a MERGE, overwrite the rows that a predicate selects. With Delta on Spark, both help only if they name " +
		"partitions.",
	EmptyReadPredicates: "The transaction read data but has no read predicates, so any added file may conflict. Pass " +
		"the filters that it used; for a MERGE, ReadKeys builds one from the keys of the source.",
	UnpartitionedTable: "Mode off, like Delta on Spark, only compares partition values. This table has none, so " +
		"every added file conflicts, disjoint or not. For jobs in Spark, partition the table by a column that tells " +
		"the jobs apart, and compare it with literals in each job; clustering doesn't help. On Databricks, enable " +
		"deletion vectors. For commits by deltaskip, use mode stats, which also compares column statistics.",
	PartitionsOverlap: "Mode off, like Delta on Spark, only compares partition values. If the jobs change different " +
		"partitions, compare the partition columns with literals in each job. If they change the same partition, run " +
		"them one after the other. For commits by deltaskip, use mode stats, which also compares column statistics.",
	PredicateNotUsable: "Nothing in the read predicate can exclude a file. Add a comparison of a column with " +
		"literals, such as t.site IN ('a', 'b'); a comparison with source columns (t.k = s.k) can't exclude files. " +
		"For a MERGE, add the source's keys, as in t.k IN (1, 5, 9), or their range, as in t.k BETWEEN 1 AND 9; " +
		"in Go, ReadKeys makes that read. Delta on Spark only uses comparisons of partition columns.",
	StatisticsMissing: "The file has no bounds for a column that the predicate needs. Bounds count only if the " +
		"statistics have numRecords, and the column's minValues, maxValues and nullCount. By default, writers keep " +
		"statistics for the first 32 columns (see delta.dataSkippingStatsColumns). Some writers keep none.",
	RangesOverlap: "The file's range of values overlaps the read predicate. For writers that compare column " +
		"statistics, such as deltaskip and delta-rs, cluster the table by the filtered columns, so that jobs touch " +
		"disjoint files. Delta on Spark needs partitions for this. Or retry the operation.",
	SkippingFailed: "Evaluating the read predicate on column statistics failed (see the fallback event). So only " +
		"partition values were compared, as in mode off.",
	RowsMatch: "The winner added or removed a row that matches the read predicate, so what the transaction read is " +
		"out of date. Retry the operation from a fresh read.",
	SameRows: "Both transactions delete or change the same rows. Retry the operation from a fresh read.",
	FileRemoved: "The winner rewrote or deleted what this transaction read. Retry the operation from a fresh " +
		"read.",
	FileRemovedTwice: "Both transactions delete or rewrite the same file. Retry the operation from a fresh read.",
	ReaddedFile: "The transaction adds a file that the winner removed. Committing it would bring deleted rows back. " +
		"Retry the operation from a fresh read.",
	MetadataChange: "Read the table again and redo the work with its new metadata. If every batch sets the same " +
		"property or comment, every batch conflicts.",
	MetadataChangeBoth: "Both transactions write the table's metadata. If this one doesn't change it, leave it out " +
		"of the commit.",
	ProtocolChangeBoth: "Both transactions write the table's protocol. If this one doesn't change it, leave it out " +
		"of the commit. Create or upgrade the table beforehand.",
	FeatureRemoved: "A table feature was dropped. Read the table again and redo the work.",
	FeatureAdded:   "The table has a new feature that writers must support. Read the table again and redo the work.",
	FeatureUnknown: "Upgrade this writer before it writes to the table again.",
	FeatureDropped: "The check that the feature is unused has to run again. Retry the operation.",
	TableCreated:   "Read version 0 and append to it. To avoid this, create the table beforehand.",
	ApplicationAdvanced: "Two runs of one streaming query, or two writers with the same application id, are active " +
		"at the same time. Stop one of them, or give each its own id or checkpoint. If the winner is an earlier " +
		"commit of this program, set ReadVersion to its version.",
	BatchOvertaken: overtakenAdvice,
	BatchCommitted: "A restarted source sends its last batch again. Skip this batch and continue with the next " +
		"number. If the numbers started over, give the source a new application id.",
	DomainChanged:   "Both transactions write the same metadata domain. Retry the operation from a fresh read.",
	BackfillRunning: "Row tracking is being enabled and dropped at the same time. Retry when the backfill is done.",
	WholeTableWrite: "RESTORE, CLONE and CONVERT replace the whole table, based on the version that they read. Retry " +
		"the operation.",
}

// ErrTransaction matches every [TransactionError].
var ErrTransaction = errors.New("invalid transaction")

// A TransactionError reports why a transaction cannot be committed, regardless of concurrent transactions. Nothing was
// written.
type TransactionError struct {
	Reason string
	Path   string // the file that causes the error; empty if none does

	// These are set if the transaction breaks a rule of the table:
	Action  string // the name of the action that breaks the rule, such as "add"; empty if none does
	Column  string // the partition column whose value is wrong
	Feature string // the table feature that the rule belongs to
}

func (e *TransactionError) Error() string {
	if e.Path != "" {
		return fmt.Sprintf("invalid transaction: %s: %s", e.Path, e.Reason)
	}
	return "invalid transaction: " + e.Reason
}

// Is makes the error match [ErrTransaction].
func (e *TransactionError) Is(target error) bool { return target == ErrTransaction }

func invalid(format string, args ...any) error {
	return &TransactionError{Reason: fmt.Sprintf(format, args...)}
}

// ErrOutcomeUnknown matches every [OutcomeUnknownError], and some errors of [Engine.Check] and [Result.Resume].
var ErrOutcomeUnknown = errors.New("commit outcome unknown: the transaction may or may not be in the log")

// An OutcomeUnknownError reports that a commit may have been written, or may still be written. It is not safe to retry
// the work or to clean up after it. [Committer.Resolve] finds the outcome later. If the error matches
// [logstore.ErrNotDurable], the commit is visible in the log, but a power failure may undo it.
// It matches its cause, but never an error that allows a retry, such as [ErrRetriesExhausted] or [ErrCleanedUp].
type OutcomeUnknownError struct {
	Version int64  // the version that was tried
	TxnID   string // commitInfo.txnId of the commit, or of a member if it is a shared version: see [Holds]
	Err     error  // why the outcome is unknown
	// Offer names the offer if the transaction was offered for a shared version. Version is then the first of the
	// versions that may have it, and TxnID is among the members of that commit.
	Offer string
}

func (e *OutcomeUnknownError) Error() string {
	if e.Offer != "" {
		return fmt.Sprintf(
			"commit outcome unknown: transaction %s was offered as %s, and version %d or a later one "+
				"may have it: call Resolve before retrying or cleaning up: %v",
			e.TxnID, e.Offer, e.Version, e.Err)
	}
	return fmt.Sprintf(
		"commit outcome unknown: transaction %s may or may not be version %d of the log: read the "+
			"commitInfo of that version before retrying or cleaning up: %v",
		e.TxnID, e.Version, e.Err)
}

func (e *OutcomeUnknownError) Unwrap() error        { return withoutAdvice(e.Err) }
func (e *OutcomeUnknownError) Is(target error) bool { return target == ErrOutcomeUnknown }

// ErrRetriesExhausted matches every [RetriesExhaustedError].
var ErrRetriesExhausted = errors.New("gave up after too many attempts to commit")

// A RetriesExhaustedError reports that other writers kept taking the versions that a transaction tried to commit as,
// without ever conflicting with it. Nothing was written.
type RetriesExhaustedError struct {
	Attempts int // other libraries call the limit MaxCommitAttempts
	Elapsed  time.Duration
	Version  int64 // the last version that was tried
	Err      error // the error of the last attempt
}

func (e *RetriesExhaustedError) Error() string {
	return fmt.Sprintf(
		"failed to commit transaction: %d attempts in %s, the last for version %d: %v: allow more retries "+
			"or more time, or use group commits",
		e.Attempts, e.Elapsed.Round(time.Millisecond), e.Version, e.Err)
}

func (e *RetriesExhaustedError) Unwrap() error        { return e.Err }
func (e *RetriesExhaustedError) Is(target error) bool { return target == ErrRetriesExhausted }

// ErrFilesGone matches the error of a transaction whose files a vacuum has deleted, or is deleting. Nothing was
// committed.
var ErrFilesGone = errors.New("files of the version no longer exist")

// ErrCleanedUp matches the error of a transaction whose read version is so old that commits after it have been cleaned
// up, or whose view the log contradicts. Nothing was written. Read the table again and redo the work.
var ErrCleanedUp = errors.New("the log no longer has all versions since the one that was read: read the table again")

var errContradicted = fmt.Errorf(
	"another writer has overwritten a commit, or changed paths in a checkpoint: %w", ErrCleanedUp)

func contradictedError(txn *Transaction) error {
	err := fmt.Errorf("not committed: since version %d was read, %w", txn.ReadVersion, errContradicted)
	return unlessTriedBefore(err, txn)
}

// unlessTriedBefore adds a warning to a refusal: not all commits were searched, so an earlier call may have committed
// the transaction.
func unlessTriedBefore(refusal error, txn *Transaction) error {
	info := txn.CommitInfo
	if info == nil || info.TxnID() == "" {
		return refusal
	}
	return fmt.Errorf("%w (if transaction %s had been tried before, it may be in the table)", refusal, info.TxnID())
}

// conflict returns a conflict with the fields that every conflict has.
func (t *candidate) conflict(w *winner, kind Kind, reason Reason) *Conflict {
	return &Conflict{
		Kind: kind, Reason: reason, Table: t.table, Isolation: t.isolation, Winner: InfoOf(w.Commit), Read: -1,
		Maintenance: t.rearranges() && w.rearranged(),
	}
}

// partition formats a file's partition values as Delta does, such as "[p=1, q=null]". It returns "" if the values are
// unknown. Missing values are NULL: Spark omits NULL values from a remove, sometimes all of them.
func (t *candidate) partition(values map[string]*string) string {
	if values == nil || len(t.read.partitions) == 0 {
		return ""
	}
	parts := make([]string, len(t.read.partitions))
	for i, p := range t.read.partitions {
		value := "null"
		if v := values[p.physical]; v != nil {
			value = *v
		}
		parts[i] = p.logical + "=" + value
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// A PanicError is a panic that was caught: in the caller's store or function, or by a bug in this library. Its text has
// the stack. A panic while files are skipped makes skipping fail, and nothing else.
//
// Its field Value is the argument of panic, and the string Stack is the stack of the goroutine that panicked.
type PanicError = host.PanicError

func nilTransaction() error { return invalid("the transaction is nil") }
