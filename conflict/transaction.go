package conflict

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/predicate"
)

// A Transaction describes what one writer read at a version of a table and what it wants to commit. The caller must not
// change it during a call that checks or commits it. This package never changes it.
type Transaction struct {
	// ReadVersion is the version that was read, or -1 if there was no table. A program that appends repeatedly may
	// reuse one Transaction filled in by ReadFrom and set only ReadVersion, to the version of its last commit. A
	// [Committer] then looks up the rest, an [Engine] asks for what it needs, and a [Checker] does neither.
	ReadVersion int64
	Protocol    *action.Protocol // in force at ReadVersion; nil when there was no table
	Metadata    *action.Metadata // in force at ReadVersion; nil when there was no table
	// RowIDHighWaterMark is row tracking's high-water mark at ReadVersion (domain delta.rowTracking); nil if there is
	// none.
	RowIDHighWaterMark *int64

	// ReadTimestamp is the commit time of ReadVersion in milliseconds since 1970-01-01T00:00:00Z: the in-commit
	// timestamp if there is one, otherwise the time of the commit file. A [Committer] lists the log before its first
	// attempt if ReadTimestamp is nil, is more than a minute old, or was not set by ReadFrom. It skips that listing if
	// it has seen the end of the log within the last minute.
	ReadTimestamp *int64
	head          *deltalog.Head // what the fields were filled in from; nil if the caller set them
	began         time.Time      // when they were filled in
	arrival       Arrival        // of the Begin that filled them in; zero if there was none
	mayBeOld      bool           // that Begin has not polled the log, so head may lack acknowledged commits
	origin        origin         // of head; zero unless an Index has begun the transaction
	removes       earlierRemoves // up to head; zero if the caller set the fields
	confirmation  int64          // of the table, which began with the transaction; 0 if there is none
	describedAs   string         // the id that Describe has made, which no other transaction has
	// filledMark and filledTimestamp show whether the caller has changed these fields since.
	filledMark, filledTimestamp filledValue
	// selected has the id of the deletion vector of each file that SelectFiles returned, by path. It is nil before the
	// first call.
	selected map[string]string
	listed   readIndex // keeps SelectFiles from listing a file twice
	// confirmed has the paths that the selections of a table have returned, if they have several spellings. It is nil
	// without such a selection.
	confirmed   map[string]bool
	yieldsFiles bool  // see [Transaction.YieldFiles]
	onlyAs      int64 // see [Transaction.CommitOnlyAs]; 0 means any version
	epoch       int64 // see [Transaction.SetEpoch]

	// Txns are the batches that applications have committed up to ReadVersion, by application id. If the map is nil and
	// Actions contain a txn, a [Committer] or [Checker] reads them from the log, and an [Engine] returns an error
	// instead of Clear. An empty map says that there are none.
	//
	// The Begin of a committer or a table may take them from a checksum file, which can list the batch of an
	// overwritten commit. Commit then asks the log.
	Txns map[string]*action.Txn

	// What the transaction read. One that read nothing and only adds files is a blind append. Any other needs Reads or
	// ReadWholeTable: without them, a file that a winner adds is a conflict or an error.
	Reads []Read
	// ReadFiles are the files that Reads chose. nil means unknown: if a winner removes files, the check then looks up
	// in the log which files Reads may match. An empty list that isn't nil says that they chose none.
	ReadFiles      []ReadFile
	ReadWholeTable bool     // without a filter, or in a way that no filter describes
	ReadAppIDs     []string // application ids whose progress (txn) the transaction looked up
	ReadDomains    []string // metadata domains that the transaction looked up
	// ByRows lifts every conflict that the rows of files disprove, for this transaction alone. It is checked in mode
	// [Exact], with Options.RowLevel, RemovedRows, Rearranged and Compaction. Set it only if Reads cover everything
	// that was read.
	ByRows bool
	// FindRow replaces the evaluation of Reads wherever the rows of a file are checked; nil means that Reads are
	// evaluated. Set it if the rows that were read can be found faster or more exactly, such as by an index of keys.
	FindRow RowFinder `json:"-"`
	// MarksRowsRead promises that the transaction depends on no existing row but those that it deletes or replaces, as
	// an upsert that replaces every row with one of its keys. Checks by rows then compare deletion vectors alone,
	// instead of reading the rows that winners have deleted. Rows that winners add are still compared with Reads.
	MarksRowsRead bool
	// KeepsRowIDs says that the writer keeps the ids of the rows that it replaces or moves, if the table has row
	// tracking. A transaction that removes files then conflicts with a winner that turns row tracking on. Otherwise it
	// is committed, as in Delta, and these rows get new ids. The writer keeps ids by storing them in its data files.
	KeepsRowIDs bool `json:",omitempty"`
	// SparkStatement is set if the transaction describes a statement that Spark has run. Its DELETE and UPDATE mark
	// every row that their condition matches. For any other transaction, the name of the operation proves nothing.
	SparkStatement bool `json:",omitempty"`

	// Actions are the actions to commit, prepared for version ReadVersion+1, without commitInfo. Without any, the reads
	// are still checked. Set DataChange in each add and remove, unless the transaction only rearranges rows.
	Actions []action.Action
	// WrittenSince is when the writer began to write the files of Actions, which a vacuum may delete. Set it if
	// deletion vectors or change data were written before the version was read. Data files have their own times.
	//
	// For the operation RESTORE, it is when the first of the files was removed from the table; zero means long ago.
	WrittenSince time.Time `json:"-"`
	// Sortings tell where the rows went if the transaction is a compaction that changed their order.
	Sortings []Sorting `json:"-"`
	// CommitInfo describes the transaction; nil means an empty one. If isBlindAppend is false on a transaction that
	// lists no reads, its reads count as unknown.
	CommitInfo *action.CommitInfo
	// Isolation overrides the table's isolation level; nil means the table's. A transaction that only rearranges
	// rows runs at SnapshotIsolation regardless, see [Isolation.For].
	Isolation *Isolation
	// OwnVersion gives the transaction a version that has no other. By default, it may share one: with others of a
	// [GroupCommitter], and with those of other processes if the table has [SharedVersionsProperty].
	OwnVersion bool `json:",omitempty"`
	// Members is how many calls the program has joined in this transaction; 0 means one. It is only counted, in
	// [Attempted].
	Members int `json:"-"`
	// Env is the environment in which the read predicates were evaluated: the session's time zone and clock, and the
	// name by which the predicates refer to the table. Names with any other qualifier are columns of other tables, as
	// in the condition of a MERGE, and restrict nothing. [Check] and SelectFiles reject them unless Env.Joined is set.
	//
	// Without Env.Zone, a local time in a predicate stands for any instant within 18 hours of that time in UTC. Without
	// Env.Now, the query is taken to have run at some time between ReadTimestamp and the check, give or take an hour:
	// current_date() may be any day in that period.
	Env predicate.Env
}

// ExpectConfirmation names the read that confirms the table while the transaction is prepared. An open table calls it
// with the result of [tablestate.State.ExpectCommit]. Programs don't call it.
func (t *Transaction) ExpectConfirmation(number int64) { t.confirmation = number }

// DoubtVersion declares that the transaction's version may lack acknowledged commits. An open table calls it for the
// transactions that it gives to the program without a poll of the log. Programs don't call it.
func (t *Transaction) DoubtVersion() { t.mayBeOld = true }

// CommitOnlyAs lets a [Committer] commit the transaction only as one version. An open table calls it. Programs don't
// call it.
func (t *Transaction) CommitOnlyAs(version int64) {
	t.onlyAs = version
	t.OwnVersion = true
}

// SetEpoch notes how often an open table has lost its reserved identity values so far. Programs don't call it.
func (t *Transaction) SetEpoch(epoch int64) { t.epoch = epoch }

// Epoch returns the number of [Transaction.SetEpoch].
func (t *Transaction) Epoch() int64 { return t.epoch }

// A RowFinder returns the first row of a data file that a transaction would have read, among the rows for which wanted
// returns true. It ignores the file's deletion vector. The add action may have no more than a path and partition
// values. It is called for several files at once. An error counts as a conflict.
//
// The file may belong to a transaction that will fail, and whose redo writes the same path. So keep nothing by its path
// alone.
//
// Return as soon as ctx ends. A [GroupCommitter] ends it after CommitOptions.Budget, and when the caller leaves. Commit
// then waits up to a second for running calls, and no call begins afterwards.
type RowFinder func(
	ctx context.Context, add *action.Add, wanted func(row int64) bool,
) (row int64, found bool, err error)

// A Read is one read of the table. It covers the files in which its predicate may be TRUE for some row. Reads are
// alternatives: a file counts if any read may have covered it. For a predicate with parameters, see [Prepare].
//
// The name of a column in double quotes is text in Spark SQL, but the column in other dialects. [Check], [Prepare],
// [ListFiles] and SelectFiles reject it. All other calls cover both meanings.
//
// A read also covers the rows that Spark's optimizer may make it match: see [predicate.BothOptimizations].
type Read struct {
	SQL  string         // Spark SQL, used when Expr is nil
	Expr predicate.Expr // unbound

	prepared *PreparedRead // that made Expr; nil for other reads
	err      error         // why [PreparedRead.With] made no Expr
	batch    bool          // Expr has the values of Arrow batches
}

// String returns the predicate's text.
func (r Read) String() string {
	if r.Expr != nil {
		return r.Expr.String()
	}
	return r.SQL
}

// A ReadFile is a data file that the transaction read.
type ReadFile struct {
	Path string // as spelled in the log
	// PartitionValues are by physical name, and may be nil. A transaction without Reads conflicts with files that
	// are added to this partition, or to any partition if the values are unknown.
	PartitionValues map[string]*string
	// DeletionVector is the unique id of the file's deletion vector at ReadVersion; empty if there was none.
	DeletionVector string
}

// operation returns the operation named in the transaction's commitInfo.
func (t *Transaction) operation() string {
	if t.CommitInfo == nil {
		return ""
	}
	return t.CommitInfo.Operation()
}

// scans reports whether the reads are filters of a query. Spark's optimizer combines the conjuncts of such filters. It
// takes the conditions of other statements one conjunct at a time.
func (t *Transaction) scans() bool {
	op := t.operation()
	return op == "WRITE" || strings.HasSuffix(op, " AS SELECT")
}

// ofPartition returns the partition predicate that Delta's own check derives from a read, or nil if there is none. For
// the condition of a DELETE or UPDATE, that is everything that follows from the condition, even from inside an OR. For
// other reads, such as those of a MERGE or a scan, only whole conjuncts count.
func (t *Transaction) ofPartition(read *predicate.Predicate) *predicate.Predicate {
	if op := t.operation(); op == "DELETE" || op == "UPDATE" {
		return read.OfPartition()
	}
	partition, _ := read.Split()
	return partition
}

// tableID returns the id of the table that was read, or "" if there was none. A recreated table has a new id.
func (t *Transaction) tableID() string {
	if t.Metadata == nil {
		return ""
	}
	return t.Metadata.ID
}

// readsSomething reports whether the transaction lists any rows or files as read.
func (t *Transaction) readsSomething() bool {
	return len(t.Reads) > 0 || len(t.ReadFiles) > 0 || t.ReadWholeTable
}

// blindAppend reports whether the transaction read nothing and only adds files. It returns an error if isBlindAppend is
// true on any other transaction, because later checks against this commit would rely on the flag.
func (t *Transaction) blindAppend() (bool, error) {
	blind := !t.readsSomething()
	for _, a := range t.Actions {
		switch a.(type) {
		case *action.Remove, *action.CDC:
			blind = false
		}
	}
	var flag *bool
	if t.CommitInfo != nil {
		flag = t.CommitInfo.IsBlindAppend()
	}
	if flag == nil {
		return blind, nil
	}
	if *flag && !blind {
		return false, invalid("commitInfo says isBlindAppend, but the transaction reads or removes files")
	}
	return *flag, nil
}

// validate checks what must hold before any winner is examined.
func (t *Transaction) validate() error {
	if t.ReadVersion < -1 {
		return invalid("read version %d", t.ReadVersion)
	}
	if t.ReadVersion >= 0 && (t.Protocol == nil || t.Metadata == nil) {
		return invalid(
			"protocol and metadata of read version %d are missing: call Transaction.ReadFrom with the snapshot "+
				"that you read", t.ReadVersion)
	}
	var protocols, metadata int
	var apps, domains map[string]bool
	for i, a := range t.Actions {
		if isNil(a) {
			return invalid("action %d is nil", i)
		}
		switch a := a.(type) {
		case *action.CommitInfo:
			return invalid("commitInfo must be set in Transaction.CommitInfo, not in Actions")
		case *action.Sidecar, *action.CheckpointMetadata:
			return invalid("a %s action is not allowed in a commit", a.Name())
		case *action.Add:
			if err := checkPath(a, a.Path); err != nil {
				return err
			}
		case *action.Remove:
			if err := checkPath(a, a.Path); err != nil {
				return err
			}
		case *action.Protocol:
			protocols++
		case *action.Metadata:
			metadata++
		case *action.Txn:
			// The log would hold another id, so a repeated batch would be committed again.
			if !utf8.ValidString(a.AppID) {
				return invalid("application id %q isn't UTF-8", a.AppID)
			}
			if apps[a.AppID] {
				return invalid("application id %q is updated twice", a.AppID)
			}
			put(&apps, a.AppID, true)
		case *action.DomainMetadata:
			if domains[a.Domain] {
				return invalid("metadata domain %q is set twice", a.Domain)
			}
			put(&domains, a.Domain, true)
		case *action.CDC, *action.Unknown:
		default: // a struct that embeds an action would be written, but no check would see it
			return invalid("action %d is a %T: pass the action that it embeds", i, a)
		}
	}
	if protocols > 1 || metadata > 1 {
		return invalid("%d protocol and %d metaData actions; at most one of each is allowed", protocols, metadata)
	}
	if t.ReadVersion < 0 && (protocols == 0 || metadata == 0) {
		return invalid("the first commit of a table needs a protocol and a metaData action")
	}
	if r := rearrangementOf(t); r != nil {
		if err := r.validate(); err != nil {
			return err
		}
	}
	return t.validateReadFiles()
}

// isNil reports whether an action is nil, or a nil pointer.
func isNil(a action.Action) bool {
	v := reflect.ValueOf(a)
	return a == nil || v.Kind() == reflect.Pointer && v.IsNil()
}

// validateReadFiles refuses a read file without a path, whose removal no check would notice. It also refuses the remove
// of a file without the deletion vector that was read. Readers would keep that file.
func (t *Transaction) validateReadFiles() error {
	var marked map[string]bool
	for i, f := range t.ReadFiles {
		if f.Path == "" {
			return invalid("read file %d has no path", i)
		}
		if f.DeletionVector != "" {
			if marked == nil {
				marked = map[string]bool{}
			}
			marked[f.Path] = true
		}
	}
	for _, a := range t.Actions {
		if r, ok := a.(*action.Remove); ok && r.DeletionVector == nil && marked[r.Path] {
			return &TransactionError{Path: r.Path, Action: r.Name(), Reason: "the file was read with a deletion " +
				"vector, and its remove has none, so the file would stay in the table: use Add.Removal"}
		}
	}
	return nil
}

// checkPath rejects the path of an add or remove that would make the table unreadable. A log may already contain an add
// without a path, so a remove without one is allowed.
func checkPath(a action.Action, path string) error {
	_, adds := a.(*action.Add)
	if adds && path == "" {
		return &TransactionError{Action: a.Name(), Reason: "an add has no path"}
	}
	if err := logpath.CheckInside([]byte(path)); err != nil {
		return &TransactionError{
			Action: a.Name(), Path: path, Reason: err.Error() + ": give the path relative to the table's directory",
		}
	}
	return nil
}

// A Result is the outcome of a check. Its zero value is undetermined.
type Result struct {
	Outcome Outcome
	// Version is the version to commit as, one past the last winner; zero on conflict. If the outcome is
	// AlreadyCommitted, it is the version of the transaction's commit.
	Version int64
	// Actions are the rebased actions, commitInfo first; nil on conflict.
	Actions []action.Action
	// Files contain the deletion vectors that Actions refer to. The caller must write them durably before the commit.
	Files []deletionvector.PackedFile
	// Conflict describes the conflict; nil unless Outcome is Conflicting.
	Conflict *Conflict
	Err      error // the error that the check returned
	Counts   Counts
	// Caveats describe what an [Engine] leaves to the caller of a clear transaction: recognizing a commit without a
	// txnId, and spelling removed paths as the log does.
	Caveats []string `json:",omitempty"`

	progress *progress // nil unless the result can be resumed
}

// An Outcome is what a check found. The zero Outcome, Undetermined, comes with an error: see [Engine.Check].
type Outcome uint8

// The outcomes.
const (
	Undetermined Outcome = iota // the check did not finish
	Clear                       // the transaction may commit as Result.Version with Result.Actions
	Conflicting                 // see Result.Conflict
	// AlreadyCommitted means that the winner Result.Version is the transaction's own commit: neither write it again nor
	// redo the work. It comes with an error that matches [ErrAlreadyCommitted], and not [ErrConflict].
	AlreadyCommitted
)

func (o Outcome) String() string {
	switch o {
	case Clear:
		return "clear"
	case Conflicting:
		return "conflicting"
	case AlreadyCommitted:
		return "already committed"
	}
	return "undetermined"
}

// Counts are statistics of a check, over all winners.
type Counts struct {
	Winners int64
	// These count the files that winners added and that matter at the isolation level, up to the first conflict:
	FilesConsidered    int64
	SkippedByPartition int64 // no read may match their partition
	SkippedByStats     int64 // a read may match their partition, but statistics prove that no row matches
	SkippedByRows      int64 // statistics don't exclude them, but no live row matches
	FilesRead          int64 // files whose rows were read
	RowsRead           int64 // rows that predicates were evaluated on
	BytesDecoded       int64 // of commit files
}

// since returns the difference between c and the earlier counts before.
func (c Counts) since(before Counts) Counts {
	return Counts{
		Winners:            c.Winners - before.Winners,
		FilesConsidered:    c.FilesConsidered - before.FilesConsidered,
		SkippedByPartition: c.SkippedByPartition - before.SkippedByPartition,
		SkippedByStats:     c.SkippedByStats - before.SkippedByStats,
		SkippedByRows:      c.SkippedByRows - before.SkippedByRows,
		FilesRead:          c.FilesRead - before.FilesRead,
		RowsRead:           c.RowsRead - before.RowsRead,
		BytesDecoded:       c.BytesDecoded - before.BytesDecoded,
	}
}

// ReadFrom takes from a snapshot what a transaction needs to know about the version that it read: the version, the
// protocol, the metadata, the timestamp, the batches of applications, and the high-water mark of row ids.
//
// It rebases nothing. After a conflict, redo the work with a new Transaction: the old actions may remove files that the
// table no longer has, and no check would see the commits in between.
func (t *Transaction) ReadFrom(s *deltalog.Snapshot) error {
	if s.Version != t.ReadVersion {
		if t.selected != nil && len(t.Reads) > 0 {
			return invalid("its files were selected from version %d: to redo the work on version %d, begin a new "+
				"Transaction", t.ReadVersion, s.Version)
		}
		t.selected = nil
	}
	err := t.readHead(s.Head())
	t.mayBeOld = false
	t.removes = earlierRemoves{view: s.StrayView(), log: s.Log()}
	return err
}

func (t *Transaction) readHead(h *deltalog.Head) error {
	if t.head != nil && t.head.Version != h.Version { // they are about another version
		t.selected = nil
		t.confirmed = nil
	}
	t.ReadVersion = h.Version
	t.Protocol = h.Protocol
	t.Metadata = h.Metadata
	t.RowIDHighWaterMark = nil
	t.ReadTimestamp = h.Timestamp()
	t.head, t.Txns = h, nil
	t.began = time.Now()
	t.arrival = Arrival{}
	t.origin = origin{}
	t.removes = earlierRemoves{}
	t.confirmation = 0
	if h.ListsBatches() {
		batches, _ := h.Txns()
		t.Txns = maps.Collect(batches)
	}
	if d := h.Domains[rowTrackingDomain]; d != nil {
		mark, err := readMark(d)
		if err != nil {
			return fmt.Errorf("version %d: %w", h.Version, err)
		}
		t.RowIDHighWaterMark = &mark
	}
	t.filledMark, t.filledTimestamp = filledWith(t.RowIDHighWaterMark), filledWith(t.ReadTimestamp)
	return nil
}
