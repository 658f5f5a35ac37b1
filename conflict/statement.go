package conflict

import (
	"context"
	"fmt"
	"slices"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/confirm"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/marks"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/vectorized"
)

// SelectFiles returns the files of a snapshot in which a read may match a row, in log order. It adds the read to Reads,
// and the files to ReadFiles unless it has them. The caller may change the adds. The files may also hold rows that
// the read doesn't match, which a rewrite has to copy.
//
// The snapshot must be the one that was passed to [Transaction.ReadFrom]. Set Env first, if at all. On error the
// transaction is unchanged.
//
// Each call scans the statistics of the whole table. For many transactions, use an [Index].
func (t *Transaction) SelectFiles(ctx context.Context, s *deltalog.Snapshot, read Read) (_ []*action.Add, err error) {
	defer host.Recover(&err)
	if s == nil || t.Metadata == nil || t.ReadVersion != s.Version || t.Metadata.ID != s.Metadata.ID {
		return nil, invalid("to select files, first call ReadFrom with the same snapshot")
	}
	ctx, end := labels.Begin(ctx, labels.Select, "", s.Metadata)
	defer end()
	return t.selectFiles(s.Metadata, read, func(p *vectorized.Program) ([]fileindex.Match, error) {
		return fileindex.Scan(ctx, s, p, colstats.Options{})
	})
}

// selectFiles compiles a read for the metadata of the read version, lets find select its files, and records both.
func (t *Transaction) selectFiles(
	m *action.Metadata, read Read, find func(*vectorized.Program) ([]fileindex.Match, error),
) (files []*action.Add, err error) {
	alone := *t
	alone.Reads = []Read{read}
	p := defaultChecker.newProbe(&alone, m, defaultChecker.programOptions())
	if err := p.mistake(); err != nil {
		return nil, err
	}
	matches, err := find(p.stats.Program)
	if err != nil {
		return nil, fmt.Errorf("selecting the files of version %d: %w", t.ReadVersion, err)
	}
	for _, match := range matches {
		files = append(files, match.Add)
	}
	if !t.lacksReadFiles() { // otherwise the files of earlier reads are unknown, and must stay so
		t.ReadFiles = t.listed.appendNew(t.ReadFiles, files)
	}
	t.Reads = append(t.Reads, read)
	if t.selected == nil {
		t.selected = make(map[string]string, len(files))
	}
	for _, f := range files {
		t.selected[f.Path] = f.DeletionVector.UniqueID()
	}
	return files, nil
}

// A readIndex finds the files in Transaction.ReadFiles. The caller may change that list, so positions are only hints.
type readIndex struct {
	positions map[string]int // by path
	indexed   int            // how many files of the list have been entered
}

// appendNew appends the files that a list doesn't have. The result is never nil, which would mean that the files that
// were read are unknown.
func (x *readIndex) appendNew(read []ReadFile, files []*action.Add) []ReadFile {
	if len(read) == 0 {
		read = make([]ReadFile, 0, len(files))
	}
	for i := x.indexed; i < len(read); i++ {
		put(&x.positions, read[i].Path, i)
	}
	x.indexed = len(read)
	for _, f := range files {
		vector := f.DeletionVector.UniqueID()
		if i := x.positions[f.Path]; i < len(read) && read[i].Path == f.Path && read[i].DeletionVector == vector {
			continue
		}
		read = append(read, ReadFile{Path: f.Path, PartitionValues: f.PartitionValues, DeletionVector: vector})
	}
	return read
}

// MarkRows returns the actions that delete rows of a file by a deletion vector. rows are positions in the data file,
// counted from 0, whatever is deleted already. Call it once for each file, with the add that
// SelectFiles returned. An add of another version than txn.ReadVersion would duplicate the file's rows.
//
// The actions are the file's remove, and its add with the new vector, wide bounds and the same row ids. If no row is
// left, there is only the remove. If all the rows were deleted before, there is no action.
//
// The number of rows comes from file.Stats, which another writer may have got wrong. So if no row seems to be left,
// MarkRows reads the footer through Engine.Open. The file then stays with a vector, unless the footer confirms the
// number or the store no longer has the file.
// If some rows seem to be left, MarkRows reads no footer, and the new add keeps the logged number. A false number then
// fails the queries of delta-rs 1.8.0, although they worked without the vector. If you doubt the statistics, run
// deltaskip stats --recompute first.
//
// If the file's vector is missing, damaged or forbidden, MarkRows fails unless rows has every row of the file.
//
// Append the actions to txn.Actions, and write the returned files before the check. MarkRows needs Engine.Open to read
// the vector that the file has. Several goroutines may call it for one transaction, if none of them changes it.
func (e Engine) MarkRows(
	ctx context.Context, txn *Transaction, file *action.Add, rows *deletionvector.Vector,
) (_ []action.Action, _ []deletionvector.PackedFile, err error) {
	defer host.Recover(&err)
	numRecords, err := checkMarks(txn, file, rows)
	if err != nil {
		return nil, nil, err
	}
	before, err := e.checker().source().Vector(ctx, file.DeletionVector, numRecords)
	var lost error // a lost vector isn't needed if rows has the whole file
	if err != nil {
		lost = fmt.Errorf("marking rows of %s: %w", file.Path, err)
		if !confirm.IsLoss(err) {
			return nil, nil, lost
		}
	}
	deleted := before.Union(rows)
	now := time.Now().UnixMilli()
	if deleted.Cardinality() == before.Cardinality() {
		return nil, nil, lost
	}
	if deleted.Cardinality() == numRecords {
		var certain bool
		numRecords, certain = e.confirmCount(ctx, file, numRecords)
		if certain && numRecords <= deleted.Cardinality() {
			const dataChange = true
			return []action.Action{file.Removal(&now, dataChange)}, nil, nil
		}
	}
	if lost != nil {
		return nil, nil, lost
	}
	o := deletionvector.PackOptions{Prefix: filename.PrefixFor(txn.Metadata)}
	files, descriptors, err := deletionvector.Pack([]*deletionvector.Vector{deleted}, o)
	if err != nil {
		return nil, nil, fmt.Errorf("marking rows of %s: %w", file.Path, err)
	}
	remove, add := marks.Actions(file, &descriptors[0], numRecords, now)
	return []action.Action{remove, add}, files, nil
}

// confirmCount returns the number of rows in a data file's footer. It believes the logged number if the file is gone.
// If it can't read the footer for another reason, it returns that number as uncertain.
func (e Engine) confirmCount(ctx context.Context, file *action.Add, logged int64) (n int64, certain bool) {
	if e.Open == nil {
		return logged, false
	}
	n, err := confirm.CountRows(ctx, e.checker().source(), file.Path)
	if err != nil {
		return logged, confirm.IsGone(err)
	}
	return n, true
}

// checkMarks returns the number of rows in a data file, or why some of its rows can't be marked.
func checkMarks(txn *Transaction, file *action.Add, rows *deletionvector.Vector) (numRecords int64, err error) {
	switch {
	case txn == nil || txn.Protocol == nil || txn.Metadata == nil:
		return 0, invalid("to mark rows, set Protocol and Metadata to those of the version that was read")
	case file == nil:
		return 0, invalid("the file whose rows are to be marked is nil")
	}
	refuse := func(format string, args ...any) (int64, error) {
		return 0, &TransactionError{Action: file.Name(), Path: file.Path, Reason: fmt.Sprintf(format, args...)}
	}
	if !allowsMarks(txn.Protocol, txn.Metadata) {
		return refuse("the table has no deletion vectors enabled (%s): rewrite the file instead", propDeletionVectors)
	}
	if vector, ok := txn.selected[file.Path]; ok && vector != file.DeletionVector.UniqueID() {
		return refuse("the file has another deletion vector in version %d, so its rows would be in the table twice: "+
			"pass the add that SelectFiles returned", txn.ReadVersion)
	}
	numRecords, ok := colstats.Statistics(file.Stats).NumRecords()
	if !ok {
		return refuse(`a file with a deletion vector needs numRecords: set its Stats to {"numRecords":N}`)
	}
	if last, ok := rows.Max(); ok && last >= numRecords {
		return refuse("row %d can't be marked: the file has %d rows, which are counted from 0", last, numRecords)
	}
	return numRecords, nil
}

// allowsMarks reports whether writers of a table may write deletion vectors.
func allowsMarks(p *action.Protocol, m *action.Metadata) bool {
	return feature.Supports(p, "deletionVectors") && m.Enabled(propDeletionVectors)
}

// Describe sets the members of CommitInfo that Spark's DESCRIBE HISTORY shows, and a new txnId. A check recognizes the
// transaction's own commit by that id. name is the operation, such as "DELETE", "MERGE", "OPTIMIZE" or "WRITE". writer
// names your program, as in "loader/1.2".
//
// Call it once for each transaction, when its reads and actions are complete. Don't call it again for another attempt:
// with a new id, the check can't recognize an attempt whose answer got lost. Other members of CommitInfo stay.
func (t *Transaction) Describe(name, writer string) {
	blind, _ := t.blindAppend() // an error means that it isn't
	info := &action.CommitInfo{}
	if t.CommitInfo != nil {
		info.Fields = slices.Clone(t.CommitInfo.Fields)
	}
	info.SetInt("timestamp", time.Now().UnixMilli())
	info.SetString("operation", name)
	operation.SetParameters(info, t.parameters(name))
	if t.ReadVersion >= 0 {
		info.SetInt("readVersion", t.ReadVersion)
	}
	info.Set("isolationLevel", nil)
	if level, ok := t.shownLevel(name); ok {
		info.SetString("isolationLevel", level.String())
	}
	info.SetBool("isBlindAppend", blind)
	info.SetString("engineInfo", writer)
	t.describedAs = uuid.NewV4().String()
	info.SetString("txnId", t.describedAs)
	t.CommitInfo = info
}

// shownLevel returns the isolation level for the commitInfo of an operation. A check takes SnapshotIsolation there as
// the claim that dataChange is false on purpose, so only operations that make this claim anyway get it.
func (t *Transaction) shownLevel(name string) (_ Level, ok bool) {
	if slices.Contains(upkeepOperations, name) {
		return t.level().For(t.Actions, name).Level, true
	}
	level := t.level().Level
	return level, level != SnapshotIsolation
}

// parameters returns the operationParameters of an operation.
func (t *Transaction) parameters(name string) map[string]string {
	if name == "WRITE" && first[*action.Remove](t.Actions) == nil {
		return map[string]string{"mode": "Append"}
	}
	if len(t.Reads) == 0 {
		return map[string]string{}
	}
	text := t.Reads[0].String()
	for _, read := range t.Reads[1:] {
		if len(text) > operation.MaxPredicateBytes { // the rest would be cut
			break
		}
		text = operation.EndComment(text) + " OR " + read.String() // no operator binds less tightly
	}
	return map[string]string{"predicate": operation.List(text)}
}
