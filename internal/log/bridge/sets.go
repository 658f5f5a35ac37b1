package bridge

import (
	"context"
	"iter"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// Stores has functions of package logstore.
type Stores[Store any] struct {
	ProbeThen      func(ctx context.Context, s Store, dir string, then func()) error
	RemoveEmptyDir func(ctx context.Context, s Store, dir string) (removed bool)
}

// Boxes has functions of package predicate, for evaluators of many alternatives.
type Boxes[Batch, Expr, Table, Env, Group any] struct {
	Gather      func(boxes []Expr, t *Table, env Env) []Group
	Comparisons func(b *Batch, maxRows int) [][]Expr
	Members     func(*Batch) []Expr
}

// SortedKeys has a function of package predicate, by which a set of keys shares its sorted columns with its predicate.
type SortedKeys[Expr, Column, Index any] struct {
	Equal func(columns []*Column, keys *Index) Expr
}

// Aliases has a function of package predicate, for the command, which takes whole statements.
type Aliases[Table any] struct {
	Without func(sql, alias string, t *Table) (string, error)
}

// Batches has functions of package colstats, by which a scan narrows a batch. The caller releases the batches that they
// return.
type Batches[Batch, Raw any] struct {
	Take      func(b *Batch, rows []int) *Batch
	Refined   func(b, other *Batch, rows []int) *Batch
	WithFiles func(b *Batch, files *Raw) *Batch

	// A scan gives each batch the fields that its caller has requested, before it yields the batch.
	Columns    func(*Batch) *storedadds.Columns
	SetColumns func(*Batch, *storedadds.Columns)
}

// KeptFacts has functions of package colstats, by which the index of files keeps facts longer than their batches.
type KeptFacts[Batch, Layout, Facts, Keys any] struct {
	BatchOf func(layout *Layout, n int, facts []Facts, keys []*Keys) *Batch
	KeysOf  func(entries *Facts, n int) *Keys
}

// Selections has functions of package colstats, by which the index of files reads adds without a detour through JSON.
type Selections[Selection, Add any] struct {
	Decode func(context.Context, []Selection) ([]*Add, error)
}

// Checkpoints has functions of package checkpoint, for the index of files and for maintenance.
type Checkpoints[Checkpoint, Entry any] struct {
	KeptBytes          func(*Checkpoint) int64
	MostAdds           func(*Checkpoint) int64
	Uses               func(*Checkpoint, Entry) bool
	CheckedLiveActions func(*Checkpoint, context.Context) iter.Seq2[[]byte, error]
}

// CheckpointWrites has a function of package checkpoint, by which maintenance can stop a checkpoint at the last moment.
type CheckpointWrites[Store, State, Options, Last any] struct {
	Confirmed func(ctx context.Context, store Store, s *State, o Options, confirm func() error) (*Last, error)
}

// Hints has functions of package checkpoint, by which maintenance finds and replaces a wrong _last_checkpoint.
type Hints[Store, Protocol any] struct {
	Fault func(context.Context, Store, *Protocol) (string, error)
	Mend  func(context.Context, Store, *Protocol) error
}

// Downloads has functions of package checkpoint, by which the index of files spares the network.
type Downloads[Checkpoint, Layout any] struct {
	Prefetch func(c *Checkpoint, ctx context.Context, layouts []*Layout, room int64, goOn func() bool)
	Traffic  func(*Checkpoint) (size, downloaded int64)
}

// Replays has functions of package checkpoint, for snapshots and maintenance.
type Replays[Checkpoint, Scan, Seen any] struct {
	Forget        func(*Checkpoint)
	Totals        func(*Checkpoint, context.Context) (storedadds.Totals, error)
	Columns       func(*Checkpoint, context.Context, Seen, storedadds.Fields) storedadds.Stream
	BriefRemoves  func(*Checkpoint, context.Context, Seen) iter.Seq2[*action.Remove, error]
	ParsedRemoves func(*Checkpoint, context.Context, Seen) iter.Seq2[*action.Remove, error]
	HasVectors    func(*Checkpoint) bool
	Track         func(*Checkpoint, *Scan, storedadds.Request) func(context.Context, func(path, vector []byte)) error
}

// Snapshots has functions of package deltalog, for maintenance.
type Snapshots[Snapshot, Head, Mismatch any] struct {
	Columns        func(*Snapshot, context.Context, storedadds.Fields) storedadds.Stream
	BriefRemoves   func(*Snapshot, context.Context) iter.Seq2[*action.Remove, error]
	Forget         func(*Snapshot)
	ValidateHead   func(*Snapshot, context.Context, *Head) error
	Verified       func(s *Snapshot, ctx context.Context, read func(*Snapshot, *Mismatch) error) error
	WithCorrection func(s *Snapshot, ctx context.Context, m *Mismatch, read func(*Snapshot) error) error
}

// Removals has functions of package deltalog, by which no commit reuses a file that a remove has missed: see package
// strays.
type Removals[Log, Snapshot, Commit, View any] struct {
	CheckKept func(s *Snapshot, ctx context.Context, now time.Time) error
	Complete  func(*Log, context.Context, View) (_ View, needsLookup bool, _ error)
	LogOf     func(*Snapshot) *Log
	LookUp    func(s *Snapshot, ctx context.Context, wanted map[uint64]bool) (removers map[uint64]int64, err error)
	Remover   func(s *Snapshot, path, vector []byte) (version int64, found bool)
	Report    func(*Log, *Commit)
	View      func(*Snapshot) View
}

// Differences has a function of package deltalog, by which a restore compares two versions.
type Differences[Snapshot any] struct {
	Diff func(
		ctx context.Context, then, now *Snapshot, onlyThen, onlyNow func(*action.Add),
		eachThen func(path, vector []byte),
	) (thenTotals, nowTotals storedadds.Totals, err error)
}

// Scans has functions of package deltalog, by which files are listed and selected without an index.
type Scans[Snapshot, Layout, BatchOptions, Batch any] struct {
	Batches func(*Snapshot, context.Context, *Layout, BatchOptions, storedadds.Request) iter.Seq2[*Batch, error]
}

// Logs has functions of package deltalog. State is that of package tablestate.
type Logs[Log, Entry, State, Options any] struct {
	CanVerifyBy func(l *Log, ctx context.Context, checksum Entry) (bool, error)
	LargeInfo   func(l *Log, ctx context.Context, version int64) (*action.CommitInfo, Entry, error)
	State       func(*Log) *State
	Options     func(*Log) Options // with the defaults filled in
	WithOptions func(*Log, Options) *Log
}

// Tails has functions of package deltalog, by which writers and the index of files follow a log.
type Tails[Log, Head, CommitFile, Parts any] struct {
	Following      func(*Log, context.Context, *Head) (commits []CommitFile, continued bool, err error)
	TrustedSince   func(l *Log, ctx context.Context, version int64) ([]CommitFile, error)
	PartsAfterHead func(*Log, context.Context, *Head) (*Parts, error)
	WithBatches    func(*Log, context.Context, *Head) (*Head, error)
	ListsBatches   func(*Head) bool // of all applications, even if the log has yet to confirm them
}

// Views has functions of package deltalog, by which a view of a log finds out that the log contradicts it. Checkpoint
// is that of package ledger.
type Views[Log, Head, CommitFile, Checkpoint any] struct {
	CheckWritable func(l *Log, ctx context.Context, known *Head) error
	ForSelection  func(*Log, *Head) *Head
	Respelling    func(l *Log, ctx context.Context, known Checkpoint) (Checkpoint, error)
	Relist        func(l *Log, ctx context.Context, first, last int64, watched bool) ([]CommitFile, error)
}

// Commits has functions of package deltalog, by which the index of files applies a commit, and package conflict makes a
// winner of a caller's data.
type Commits[Commit any] struct {
	AddKey        func(c *Commit, add int) filehash.Key
	AddOffset     func(c *Commit, add int) int64
	Detach        func(*Commit)
	Hash          func(*Commit) uint64 // of its text
	IsCheckpoint  func(*Commit) bool
	RemovesBefore func(c *Commit, add int) int
}

// Transactions has functions of package conflict, by which an open table compares the views of two transactions, and
// tells one which of its paths and adds come from the log. A dry run asks one about stray removes.
type Transactions[Transaction, Basis any] struct {
	Basis         func(*Transaction) Basis
	CheckReuse    func(*Transaction, context.Context, []*action.Add) error
	MayHaveStrays func(*Transaction) bool
	ConfirmPaths  func(t *Transaction, paths ...string)
	Expect        func(t *Transaction, confirmation int64) // see ExpectCommit in package tablestate
	YieldFiles    func(*Transaction)
}

// Indexes has a function of package conflict, by which a compaction follows the files of an index.
type Indexes[Index, Transaction, Read, Listing any] struct {
	Listing func(*Index, *Transaction, Read) (Listing, error)
}

// DataFiles has a function of package datafile, by which a compaction tests whether it may write.
type DataFiles[Table, Add any] struct {
	MovedName func(t *Table, like *Add) string
}

// Statistics has a function of package datafile, by which the command writes the statistics of an existing file.
type Statistics[Table, Column, Array any] struct {
	Text func(t *Table, rows int64, more []*Column, summarize func(*Column) Summary[Array]) string
}

// A Summary describes a column of a file for [Statistics].
type Summary[Array any] struct {
	Nulls int64
	// Extremes includes the least and the greatest value. It is nil if package datafile has no bounds for the type.
	Extremes Array
	// Lower and Upper are bounds for such a type, as JSON. Each may be nil.
	Lower, Upper []byte
}

// Committers has functions of package conflict, by which an open table keeps in step with its committer.
type Committers[GroupCommitter, Head, CommitOptions, Owner any] struct {
	AwaitTurn       func(g *GroupCommitter, lead time.Duration)
	HeadWithBatches func(g *GroupCommitter, ctx context.Context, app *string) (*Head, error)
	SetOwner        func(*CommitOptions, Owner)
	SetSize         func(g *GroupCommitter, counted *Head)
	Track           func(ctx context.Context, requests *holdup.Record) (_ context.Context, explain func(*error))
	UnlessOvertaken func(g *GroupCommitter, ctx context.Context, began *Head, actions []action.Action, err error) error
}

// Losses has functions of package conflict, by which a table describes the conflicts that it finds in memory.
type Losses[GroupCommitter, Conflict, Read any] struct {
	NameRead          func(c *Conflict, index int, read Read)
	NameWinner        func(g *GroupCommitter, c *Conflict, from int64)
	NamePendingWinner func(g *GroupCommitter, c *Conflict, operation string)
}

// Matchers has functions of package rows, by which a data file confirms what the log says about it.
type Matchers[Matcher, File, Hit, Hulls any] struct {
	EachHit         func(m *Matcher, ctx context.Context, f *File, found func(Hit) error) (fileRows int64, err error)
	MatchesAll      func(m *Matcher, ctx context.Context, f *File, seen Hulls) (all bool, fileRows int64, err error)
	MatchesByFooter func(m *Matcher, ctx context.Context, f *File) (bool, error)
	MatchesHulls    func(m *Matcher, partitionValues map[string]*string, hulls Hulls) (bool, error)
}

// Alterations has functions of package deltaskip, by which the command commits new statistics.
type Alterations[Table, Transaction, Committed any] struct {
	OnNewest    func(t *Table, ctx context.Context, attempt func(context.Context, *Transaction) error) error
	CommitAgain func(*Table, context.Context, *Transaction, []*action.Add) (Committed, []*action.Add, error)
}

// Structs has a function of package records, by which upserts and updates of structs notice missing fields.
type Structs[Schema, RecordBatch any] struct {
	ReplacingBatch func(rows any, table *Schema) (RecordBatch, error)
}
