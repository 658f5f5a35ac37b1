package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/load"
	"github.com/deltaskip/deltaskip/schema"
)

// An upsert is the [Work] of requests that become one version, for one definition of the table. Each request is one of
// its members.
//
//	prepare   requests ──► members: clauses, keys and stored rows ──► steps, chained by key in order of arrival
//	find      for each row of a file that has a key: which step of its chain deletes it, if any?
//	settle    play each chain: which new rows are left at its end, and which old row does each of them update?
//	write     only those rows, to one file for each partition, or to the places of the old rows (place.go)
type upsert struct {
	noSteps
	view       *View
	mem        memory.Allocator
	owned      []interface{ Release() }
	members    []*member
	keyColumns []*schema.Column
	keys       *keys.Set
	search     *keys.Search

	steps     []step
	firstStep []int32           // by key; noStep if only refused members have the key
	rows      arrow.RecordBatch // the stored rows of all members, in order; nil if there are none
	growth    []action.Action   // that add columns to the table

	mayKeep   bool      // a row of the table may stay although a step has its key
	waits     bool      // the new rows depend on what the search finds, or may get places in its files
	compares  bool      // conditions read values of old rows
	inherited columnSet // of old rows, that are needed after the search, as by rows that inherit
	guarded   columnSet // in which a replaced row may have a value that would be erased
	read      columnSet // these, and the columns of conditions

	outcome *outcome // of the current attempt

	mu    sync.Mutex             // guards the rest, and owned, during the search
	found map[action.Key]oldRows // by file, over all attempts
	// These are nil unless the upsert has several requests (upsert_refuse.go).
	refusals   map[*member]error // the members that would erase a value
	wouldErase map[int32]error   // by step: the loss if no earlier step replaced the stored row
}

// A step is one row of a request: it deletes the rows with its key, inserts a row, or both.
type step struct {
	member int32
	row    int32 // in the member's batch
	stored int32 // in upsert.rows; noRow if the step inserts nothing
	key    int32 // keys.None if no other step can concern the row
	next   int32 // the next step with this key
}

// A columnSet has positions of columns in the stored form, in ascending order.
type columnSet []int

func (s *columnSet) add(columns ...int) {
	for _, c := range columns {
		if i, found := slices.BinarySearch(*s, c); !found {
			*s = slices.Insert(*s, i, c)
		}
	}
}

const (
	noRow  = -1
	noStep = 1<<31 - 1 // later than every step
)

// own keeps something until the upsert is released.
func (u *upsert) own(v interface{ Release() }) { u.owned = append(u.owned, v) }

func (u *upsert) release() {
	if u == nil {
		return
	}
	for _, v := range u.owned {
		v.Release()
	}
	u.owned = nil
}

// prepare admits the requests, and prepares the search. It only fails if none of them can be carried out.
func (u *upsert) prepare(requests []*Request) error {
	first := requests[0]
	u.mem = zeroed.Allocator(first.o.Files.Allocator)
	u.found = map[action.Key]oldRows{}
	if len(requests) > 1 {
		u.refusals = map[*member]error{}
		u.wouldErase = map[int32]error{}
	}
	if err := u.findKeyColumns(first); err != nil {
		return err
	}
	if err := u.addColumns(requests); err != nil {
		return err
	}
	if err := u.admit(requests); err != nil {
		return err
	}
	if len(u.members) > 1 && u.readsUnfinishedValues() {
		return ErrAlone
	}
	readsRows := len(u.read) > 0 || u.view.Txn.Metadata.Enabled("delta.enableChangeDataFeed")
	u.search = u.view.newSearch(u.keys, u.mem, readsRows)
	return nil
}

// admit makes the members and their steps.
func (u *upsert) admit(requests []*Request) error {
	var total int64
	for _, r := range requests {
		total += r.batch.NumRows()
	}
	if total >= noStep {
		return fmt.Errorf("%d rows are too many for one upsert: split the batch", total)
	}
	u.keys = keys.NewSet(u.keyColumns, int(total))
	for _, r := range requests {
		one := &member{Request: r, upsert: u}
		one.refused = host.Guard(one.admit)
		u.members = append(u.members, one)
	}
	u.chainSteps()
	return u.joinRows()
}

// readsUnfinishedValues reports whether a step may look at values that the drafts of other members get only at the end:
// generated values, and the fields that structs inherit.
func (u *upsert) readsUnfinishedValues() bool {
	computes := slices.ContainsFunc(u.members, func(one *member) bool {
		return one.hasDrafts() && len(one.computed) > 0
	})
	keepsFields := slices.ContainsFunc(u.members, (*member).keepsFields)
	return computes && u.compares || keepsFields && (u.compares || len(u.guarded) > 0)
}

// findKeyColumns looks up the key columns of a request.
func (u *upsert) findKeyColumns(r *Request) error {
	for _, name := range r.o.Keys {
		c, err := u.view.Schema.Lookup(name)
		if err != nil {
			if _, lacking := columnOf(r.batch, name); lacking != nil {
				return lacking
			}
			return fmt.Errorf("key column: %w", err)
		}
		u.keyColumns = append(u.keyColumns, c)
	}
	return nil
}

// ErrAlone says that requests can't share a version. The queue splits their group, as for any error of one call.
var ErrAlone = errors.New("a call needs a version of its own")

// addColumns adds the columns that a request brings.
func (u *upsert) addColumns(requests []*Request) error {
	for _, r := range requests {
		if !r.o.AddColumns {
			continue
		}
		given := r.withoutInstructions(u.view.Schema)
		defer given.Release()
		grown, err := load.Grow(u.view.definition, given.Schema())
		switch {
		case err == nil && grown == u.view.definition:
		case len(requests) > 1: // the calls before it must not see the columns
			return ErrAlone
		case err != nil:
			return err
		default:
			u.growth = load.Changes(u.view.definition, grown)
			return u.view.define(grown)
		}
	}
	return nil
}

// chainSteps makes a step of each row that counts, and links the steps of each key.
func (u *upsert) chainSteps() {
	rows := 0
	for _, one := range u.members {
		rows += len(one.counting)
	}
	u.steps = make([]step, 0, rows)
	var stored int32
	for i, one := range u.members {
		if one.refused != nil || len(one.counting) == 0 {
			continue
		}
		for _, row := range one.counting {
			s := step{member: int32(i), row: row, stored: noRow, key: one.keyOf[row], next: noStep}
			if !one.deletes(int(row)) {
				s.stored = stored
				stored++
			}
			u.steps = append(u.steps, s)
		}
		one.counting = nil
		u.noteNeeds(one)
	}
	u.firstStep = slices.Repeat([]int32{noStep}, u.keys.Len())
	for i := len(u.steps) - 1; i >= 0; i-- {
		if s := &u.steps[i]; s.key != keys.None {
			s.next, u.firstStep[s.key] = u.firstStep[s.key], int32(i)
		}
	}
}

// noteNeeds notes what a member needs of old rows.
func (u *upsert) noteNeeds(one *member) {
	u.mayKeep = u.mayKeep || one.mayKeep()
	updatesOnly := one.stored != nil && len(one.notMatched) == 0
	u.waits = u.waits || one.mayKeep() || updatesOnly || one.hasDrafts()
	u.compares = u.compares || len(one.compared) > 0
	for _, name := range one.generating {
		u.inherited.add(u.view.Files.ArrowSchema().FieldIndices(name)[0])
	}
	for _, g := range one.kept {
		u.inherited.add(g.position)
	}
	if one.comparesKeys() {
		for _, other := range one.otherKeys {
			u.inherited.add(other.position)
		}
	}
	if one.stored != nil { // otherwise it only deletes
		for _, g := range one.guards {
			u.guarded.add(g.at[0])
		}
	}
	u.read.add(slices.Concat(one.compared, u.inherited, u.guarded)...)
}

// joinRows puts the stored rows of all members in one batch.
func (u *upsert) joinRows() (err error) {
	var batches []arrow.RecordBatch
	for _, one := range u.members {
		if one.refused == nil && one.stored != nil {
			batches = append(batches, one.stored)
			u.rows = one.stored
		}
	}
	if len(batches) > 1 {
		u.rows, err = u.concatenate(batches)
	} else if u.rows != nil {
		datacolumn.CountNulls(u.rows.Columns()...)
	}
	return err
}

// concatenate returns the rows of batches in the stored form as one batch, which the upsert owns.
func (u *upsert) concatenate(batches []arrow.RecordBatch) (arrow.RecordBatch, error) {
	columns, pieces := make([]arrow.Array, batches[0].NumCols()), make([]arrow.Array, len(batches))
	for c := range columns {
		for i, b := range batches {
			pieces[i] = b.Column(c)
		}
		var err error
		if columns[c], err = array.Concatenate(pieces, u.mem); err != nil {
			return nil, err
		}
		u.own(columns[c])
	}
	datacolumn.CountNulls(columns...)
	all := array.NewRecordBatch(batches[0].Schema(), columns, int64(columns[0].Len()))
	u.own(all)
	return all, nil
}

// readsOldRows reports whether the rows to write depend on the values or the ids of rows of the table.
func (u *upsert) readsOldRows() bool {
	return u.compares || len(u.inherited) > 0 || u.view.TracksRows() && u.rows != nil
}

func (u *upsert) plan() plan {
	p := plan{findRow: finderOf(u.search), marksRowsRead: !u.mayKeep}
	if len(u.steps) > 0 {
		p.reads = []conflict.Read{{Expr: u.search.Predicate}}
	}
	for _, one := range u.members {
		if one.refused == nil {
			p.members++
			p.actions = append(append(p.actions, one.o.Actions...), u.growth...) // only a sole member adds columns
		}
	}
	return p
}

func (u *upsert) history() history {
	var equal []string
	for _, name := range u.members[0].o.Keys {
		name = schema.QuoteName(name)
		equal = append(equal, fmt.Sprintf("(t.%s = s.%s)", name, name))
	}
	parameters := map[string]string{"predicate": operation.List(strings.Join(equal, " AND "))}
	var source int64
	onlyKeys := true
	for _, one := range u.members {
		if one.refused == nil {
			source += one.batch.NumRows()
			onlyKeys = onlyKeys && one.onlyKeys
		}
	}
	if onlyKeys {
		return predicateHistory("DELETE", parameters)
	}
	parameters["matchedPredicates"] = `[{"actionType":"update"}]`
	if len(u.members) == 1 && len(u.members[0].matched) == 0 {
		parameters["matchedPredicates"] = `[]`
	}
	parameters["notMatchedPredicates"] = `[{"actionType":"insert"}]`
	if len(u.members) == 1 && len(u.members[0].notMatched) == 0 {
		parameters["notMatchedPredicates"] = `[]`
	}
	parameters["notMatchedBySourcePredicates"] = `[]`
	return mergeHistory(parameters, source)
}

// insertsEarly reports whether the same rows are left whatever the table has. They are then written during the search,
// and only once.
func (u *upsert) insertsEarly() bool { return !u.waits && !u.readsOldRows() }

func (u *upsert) insertEarly(_ context.Context, _ *View, write batchSink) error {
	if !u.insertsEarly() {
		return nil
	}
	o, err := u.play(foundRows{})
	if err != nil {
		return err
	}
	return u.write(o, write)
}

func (u *upsert) insertRest(_ context.Context, _ *View, _ []File, write batchSink) error {
	if u.insertsEarly() {
		return nil
	}
	return u.write(u.outcome, write)
}

// write writes the new rows of an outcome that have no place in a rewritten file. A row that replaces another keeps
// that row's id.
func (u *upsert) write(o *outcome, write batchSink) error {
	list := o.newRows
	if o.placed != nil {
		list = slices.DeleteFunc(slices.Clone(list), func(s int32) bool { return o.placed[s] })
	}
	if len(list) == 0 {
		return nil
	}
	batch, err := u.take(o, list)
	if err != nil {
		return err
	}
	result := &datafile.Rows{RecordBatch: batch}
	defer result.Release()
	inheritsID := func(s int32) bool { return o.replaced[s].origin != noRow && o.old.ids[o.replaced[s].origin] != noID }
	if u.view.TracksRows() && slices.ContainsFunc(list, inheritsID) {
		ids := array.NewInt64Builder(u.mem)
		defer ids.Release()
		for _, s := range list {
			if inheritsID(s) {
				ids.Append(o.old.ids[o.replaced[s].origin])
			} else {
				ids.AppendNull()
			}
		}
		result.IDs = ids.NewInt64Array()
	}
	return write(result)
}

// take returns the rows of some steps.
func (u *upsert) take(o *outcome, steps []int32) (arrow.RecordBatch, error) {
	positions := make([]int, len(steps))
	for i, s := range steps {
		positions[i] = u.position(o, s)
	}
	return takeRows(o.rows, positions, u.mem)
}

// position returns where the row of a step is in the rows of an outcome.
func (u *upsert) position(o *outcome, step int32) int {
	if o.finished != nil && o.finished[step] != 0 {
		return int(o.finished[step])
	}
	return int(u.steps[step].stored)
}

// changeData writes the net effect of the upsert. Readers can't order the changes of one version, so a row that one
// member wrote and a later one replaced doesn't appear.
func (u *upsert) changeData(ctx context.Context, files []File, feed *feedWriter) error {
	newRows := map[string][]int32{}
	updated := make([]bool, u.outcome.old.len)
	for _, s := range u.outcome.newRows {
		if old := u.outcome.replaced[s].origin; old == noRow {
			newRows[typeInsert] = append(newRows[typeInsert], s)
		} else {
			newRows[typePostimage] = append(newRows[typePostimage], s)
			updated[old] = true
		}
	}
	var sources []feedSource
	for _, f := range files { // these were settled in the same order
		positions := map[string][]int64{}
		old := u.found[f.Key()].rows
		for i, r := range old {
			if updated[i] {
				positions[typePreimage] = append(positions[typePreimage], r.Row)
			} else if r.deletedBy != noStep {
				positions[typeDelete] = append(positions[typeDelete], r.Row)
			}
		}
		updated = updated[len(old):]
		for changeType, rows := range positions {
			sources = append(sources, feedSource{f.Add, deletionvector.Of(rows...), changeType})
		}
	}
	if err := feed.copy(ctx, sources); err != nil {
		return err
	}
	for changeType, list := range newRows {
		batch, err := u.take(u.outcome, list)
		if err != nil {
			return err
		}
		err = feed.write(ctx, batch, changeType)
		batch.Release()
		if err != nil {
			return err
		}
	}
	return nil
}

// answers returns the answers to n requests, given the result of the whole upsert. u may be nil or incomplete after an
// error.
func (u *upsert) answers(n int, result Result, err error) []Answer {
	answers := slices.Repeat([]Answer{{Result: result, Err: err}}, n)
	if u == nil {
		return answers
	}
	if err == errLosses {
		return u.answersAfterLosses(result)
	}
	var admitted []*Answer
	for i, one := range u.members {
		a := &answers[i]
		if one.refused != nil {
			*a = Answer{Attempts: result.Attempts, Err: one.refused}
		} else if err == nil {
			counts := u.outcome.counts[i]
			a.RowsDeleted = counts.deleted
			a.RowsInserted = counts.inserted
			a.RowsUpdated = counts.updated
			a.Conflicts = slices.Clip(a.Conflicts)
			admitted = append(admitted, a)
		}
	}
	for i, a := range admitted {
		a.Position, a.Shared = i, len(admitted)-1
	}
	return answers
}
