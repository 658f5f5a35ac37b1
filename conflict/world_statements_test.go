package conflict

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// This file has the statements of world_test.go, and an engine that turns them into transactions.

// A smallStatement is what a writer does to any version of a [smallTable].
type smallStatement struct {
	operation, what string
	run             func(*smallPlan)
}

func (s smallStatement) String() string { return s.operation + " " + s.what }

var (
	twenties = idSpan{20, 29}
	thirties = idSpan{30, 39}
	fifties  = idSpan{50, 59}
	hundreds = idSpan{110, 119}
	anyID    = idSpan{0, 199}
	// Files and statistics have NULL for these rows. Their numbers only tell them apart.
	nullIDs = idSpan{-10, -1}
)

var (
	markThirties      = smallStatement{"DELETE", "30s by vectors", func(p *smallPlan) { p.mark(thirties) }}
	markFifties       = smallStatement{"DELETE", "50s by vectors", func(p *smallPlan) { p.mark(fifties) }}
	compactWithRecord = smallStatement{"OPTIMIZE", "with a record", func(p *smallPlan) { p.compact(p.concatenate) }}
	backfillStatement = smallStatement{backfillOperation, "of all files", (*smallPlan).addAgain}
	insertNull        = smallStatement{"WRITE", "NULL blindly", func(p *smallPlan) { p.insert(nullIDs.low) }}
)

// coreStatements are those whose effects on a loser last from one winner to the next.
var coreStatements = []smallStatement{
	{"WRITE", "20s blindly", func(p *smallPlan) { p.insert(20, 90) }},
	markThirties,
	markFifties,
	compactWithRecord,
	{"OPTIMIZE", "by sorting", func(p *smallPlan) { p.compact(p.sort) }},
}

// commonStatements have each way to change a file.
var commonStatements = slices.Concat(coreStatements, []smallStatement{
	{"DELETE", "20s by vectors", func(p *smallPlan) { p.mark(twenties) }},
	{"DELETE", "50s by rewriting", func(p *smallPlan) { p.rewrite(fifties) }},
	{"RESTORE", "deleted 10s to 30s", func(p *smallPlan) { p.restore(idSpan{10, 39}) }},
	{"WRITE", "70s after reading 20s", func(p *smallPlan) {
		p.read(twenties)
		p.insert(70)
	}},
	{"DELETE", "40s after reading 20s", func(p *smallPlan) {
		p.read(twenties)
		p.mark(idSpan{40, 49})
	}},
})

var allStatements = slices.Concat(commonStatements, []smallStatement{
	{"WRITE", "110s blindly", func(p *smallPlan) { p.insert(110) }},
	{"DELETE", "20s by rewriting", func(p *smallPlan) { p.rewrite(twenties) }},
	{"DELETE", "30s to 50s by vectors", func(p *smallPlan) { p.mark(idSpan{30, 59}) }},
	{"DELETE", "40s to 60s by rewriting", func(p *smallPlan) { p.rewrite(idSpan{40, 69}) }},
	{"DELETE", "everything", func(p *smallPlan) { p.rewrite(anyID) }},
	{"UPDATE", "50s to 20s", func(p *smallPlan) {
		p.mark(fifties)
		p.insert(20)
	}},
	{"MERGE", "that deletes 110s after reading 50s", func(p *smallPlan) {
		p.read(fifties)
		p.mark(hundreds)
	}},
	{"MERGE", "that deletes 20s after reading 20s and 30s", func(p *smallPlan) {
		p.read(idSpan{20, 39})
		p.mark(twenties)
	}},
	{"OPTIMIZE", "without a record", func(p *smallPlan) { p.compact(p.shuffle) }},
	{"OPTIMIZE", "that copies and marks deleted rows", func(p *smallPlan) { p.compact(p.copyWhole) }},
	{"REORG", "of the first file", func(p *smallPlan) { p.purge() }},
	{"COMPUTE STATS", "of all files", func(p *smallPlan) { p.addAgain() }},
})

// rareStatements have actions on files whose rows they leave alone.
var rareStatements = []smallStatement{
	{"COMPUTE STATS", "after reading 20s", func(p *smallPlan) {
		p.read(twenties)
		p.addAgain()
	}},
	{"REORG", "that adds the other files again", func(p *smallPlan) {
		for _, f := range p.files[1:] {
			p.add(f)
		}
		p.purge()
	}},
	{"DELETE", "110s, and copy the first file's vector", func(p *smallPlan) {
		p.mark(hundreds)
		p.copyVector(p.files[0])
	}},
}

// nullStatements write, read and delete NULL, in files with and without other values.
var nullStatements = []smallStatement{
	insertNull,
	{"WRITE", "NULL and 50s blindly", func(p *smallPlan) { p.insert(nullIDs.low, 50) }},
	{"WRITE", "70s after reading NULL", func(p *smallPlan) {
		p.read(nullIDs)
		p.insert(70)
	}},
	{"DELETE", "NULL by vectors", func(p *smallPlan) { p.mark(nullIDs) }},
	{"DELETE", "NULL by rewriting", func(p *smallPlan) { p.rewrite(nullIDs) }},
	{"DELETE", "all but NULL by vectors", func(p *smallPlan) { p.mark(anyID) }},
	{"UPDATE", "30s to NULL", func(p *smallPlan) {
		p.mark(thirties)
		p.insert(nullIDs.low)
	}},
}

// An idSpan is the condition that id is between two values.
type idSpan struct{ low, high int64 }

func (s idSpan) has(id int64) bool { return s.low <= id && id <= s.high }

// rowsWithin returns the rows that meet some of the conditions.
func rowsWithin(ids []int64, spans ...idSpan) (list []int64) {
	for _, id := range ids {
		if slices.ContainsFunc(spans, func(s idSpan) bool { return s.has(id) }) {
			list = append(list, id)
		}
	}
	return list
}

// A smallPlan is a statement that has run on a version: its transaction, and the same in terms of rows.
type smallPlan struct {
	smallStatement
	table  *smallTable
	files  []*action.Add // of the version
	writer int64         // the last digit of its new rows
	txn    Transaction
	record []CompactedFile

	conditions        []idSpan
	seen              []int64 // the rows that met them
	deleted, inserted []int64
	before, after     smallDefinition
}

func (s *smallTable) plan(statement smallStatement, v smallVersion, writer int64) *smallPlan {
	p := &smallPlan{smallStatement: statement, table: s, files: v.files, writer: writer}
	p.before = v.definition
	p.after = v.definition
	p.txn = Transaction{
		ReadVersion: v.number(), RowIDHighWaterMark: &v.mark,
		Protocol: s.protocol, Metadata: s.metadataOf(v.definition), KeepsRowIDs: true,
		ReadFiles: []ReadFile{}, CommitInfo: infoOf(statement.operation),
	}
	statement.run(p)
	p.seen = rowsWithin(s.live(v.files...), p.conditions...)
	p.txn.Actions = s.numbered(v, p.txn.Actions)
	p.txn.CommitInfo.SetBool("isBlindAppend", p.isBlind())
	if p.record != nil {
		RecordCompaction(p.txn.CommitInfo, p.record)
	}
	return p
}

func (p *smallPlan) isBlind() bool     { return len(p.conditions) == 0 && len(p.inserted) > 0 }
func (p *smallPlan) changesRows() bool { return len(p.deleted)+len(p.inserted) > 0 }

// read records a condition, unless an earlier one includes it, and the files whose ranges it overlaps.
func (p *smallPlan) read(span idSpan) {
	if slices.ContainsFunc(p.conditions, func(s idSpan) bool { return s.has(span.low) && s.has(span.high) }) {
		return
	}
	sql := fmt.Sprintf("id BETWEEN %d AND %d", span.low, span.high)
	if span == nullIDs {
		sql = "id IS NULL"
	}
	if p.table.partitioned {
		sql += fmt.Sprintf(" AND p BETWEEN %d AND %d", span.low/100, span.high/100)
	}
	p.conditions = append(p.conditions, span)
	p.txn.Reads = append(p.txn.Reads, Read{SQL: sql})
	for _, f := range p.files {
		if ids := p.table.stored(f); slices.Min(ids) <= span.high && span.low <= slices.Max(ids) {
			p.readFile(f)
		}
	}
}

func (p *smallPlan) readFile(f *action.Add) {
	file := ReadFile{Path: f.Path, PartitionValues: f.PartitionValues, DeletionVector: f.Key().DV}
	p.txn.ReadFiles = append(p.txn.ReadFiles, file)
}

func (p *smallPlan) add(f *action.Add) {
	added := *f
	added.DataChange = p.changesRows()
	p.txn.Actions = append(p.txn.Actions, &added)
}

func (p *smallPlan) remove(f *action.Add) {
	p.txn.Actions = append(p.txn.Actions, f.Removal(nil, p.changesRows()))
}

// insert adds a file with a new row in each of the given tens.
func (p *smallPlan) insert(tens ...int64) {
	for _, ten := range tens {
		p.inserted = append(p.inserted, ten+p.writer)
	}
	p.add(p.table.file(p.writer, p.inserted...))
}

// mark deletes rows by deletion vectors.
func (p *smallPlan) mark(span idSpan) {
	p.delete(span, func(f *action.Add, left []int64) *action.Add {
		return p.table.without(f, minusRows(p.table.stored(f), left)...)
	})
}

// rewrite deletes rows by copying the other rows of their files.
func (p *smallPlan) rewrite(span idSpan) {
	p.delete(span, func(_ *action.Add, left []int64) *action.Add { return p.table.file(p.writer, left...) })
}

func (p *smallPlan) delete(span idSpan, replace func(f *action.Add, left []int64) *action.Add) {
	p.read(span)
	for _, f := range p.files {
		live := p.table.live(f)
		found := rowsWithin(live, span)
		if len(found) == 0 {
			continue
		}
		p.deleted = append(p.deleted, found...)
		p.remove(f)
		if left := minusRows(live, found); len(left) > 0 {
			p.add(replace(f, left))
		}
	}
}

// restore takes rows out of deletion vectors.
func (p *smallPlan) restore(span idSpan) {
	p.read(span)
	for _, f := range p.files {
		deleted := minusRows(p.table.stored(f), p.table.live(f))
		if found := rowsWithin(deleted, span); len(found) > 0 {
			p.inserted = append(p.inserted, found...)
			p.remove(f)
			p.add(p.table.without(f, minusRows(deleted, found)...))
		}
	}
}

// copyVector stores a file's deletion vector in another place.
func (p *smallPlan) copyVector(f *action.Add) {
	deleted := minusRows(p.table.stored(f), p.table.live(f))
	p.remove(f)
	p.add(p.table.without(f, deleted...))
}

func (p *smallPlan) addAgain() {
	for _, f := range p.files {
		p.readFile(f)
		p.add(f)
	}
}

// compact removes the files of each hundred, and calls write to add their replacements.
func (p *smallPlan) compact(write func(sources []*action.Add)) {
	for hundred := range int64(2) {
		var sources []*action.Add
		for _, f := range p.files {
			if p.table.stored(f)[0]/100 == hundred {
				sources = append(sources, f)
				p.readFile(f)
				p.remove(f)
			}
		}
		if len(sources) > 0 {
			write(sources)
		}
	}
}

// purge compacts the first file alone.
func (p *smallPlan) purge() {
	p.files = p.files[:min(1, len(p.files))]
	p.compact(p.concatenate)
}

func (p *smallPlan) concatenate(sources []*action.Add) {
	f := p.table.file(p.writer, p.table.live(sources...)...)
	p.add(f)
	p.record = append(p.record, compacted(f, sources...))
}

// copyWhole acts like a compaction that began before any row was deleted, and has been rebased since.
func (p *smallPlan) copyWhole(sources []*action.Add) {
	var ids []int64
	var whole []*action.Add
	for _, source := range sources {
		ids = append(ids, p.table.stored(source)...)
		whole = append(whole, p.table.without(source))
	}
	f := p.table.file(p.writer, ids...)
	p.add(p.table.without(f, minusRows(ids, p.table.live(sources...))...))
	p.record = append(p.record, compacted(f, whole...))
}

func (p *smallPlan) shuffle(sources []*action.Add) {
	ids := p.table.live(sources...)
	slices.Reverse(ids)
	p.add(p.table.file(p.writer, ids...))
}

// sort writes the rows in descending order, three to a file.
func (p *smallPlan) sort(sources []*action.Add) {
	ids := p.table.live(sources...)
	slices.Sort(ids)
	slices.Reverse(ids)
	files := slices.Collect(slices.Chunk(ids, 3))
	sorting := Sorting{Sources: compacted(&action.Add{}, sources...).Sources}
	for _, stored := range files {
		f := p.table.file(p.writer, stored...)
		p.add(f)
		sorting.Files = append(sorting.Files, f.Path)
	}
	sorting.Locate = func(source string, rows *deletionvector.Vector) (found []*deletionvector.Vector, _ error) {
		var wanted []int64
		for row := range rows.All() {
			wanted = append(wanted, p.table.stored(newFile(source))[row])
		}
		for _, stored := range files {
			found = append(found, deletionvector.Of(positionsOfRows(stored, wanted)...))
		}
		return found, nil
	}
	p.txn.Sortings = append(p.txn.Sortings, sorting)
}
