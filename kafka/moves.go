package kafka

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/records"
)

// When a row changes its key, Debezium sends a delete and an insert. The insert lacks the large values that stayed as
// they were, so they are read from the row with the old key.
//
// Such a delete never shares a batch with an earlier event of its row. So the last version that has the row has its
// last values. The two events may be in different partitions, and then the insert waits for the delete: see held.go.
// None of this is needed if the insert is known to have all values.

// versionsToSearch bounds the search for a row that another process has deleted.
const versionsToSearch = 20

// followMove remembers deletes, and gives an insert the values that it lacks.
func (b *builder) followMove(ctx context.Context, e *event) error {
	if e.Delete {
		return b.rememberDelete(ctx, e)
	}
	if err := b.checkMovedValues(ctx, e); err != nil {
		return err
	}
	isInsert := e.Op == "c" || e.Op == "r"
	switch {
	case len(e.Unchanged) == 0 || e.OldKey == nil && !isInsert:
		return nil
	case e.OldKey == nil || e.Op == "u":
		return lacksValue(e)
	}
	if e.resent {
		return errSkip // the table has had this event
	}
	old, err := b.movedRow(ctx, e)
	if old == nil {
		return err
	}
	return editRow(e, func(row jsonRow) error {
		for _, name := range e.Unchanged {
			i := indexOf(b.columns, name)
			if i < 0 {
				continue
			}
			value, ok := old[b.columns[i].Name]
			if !ok {
				return lacksValue(e)
			}
			row[name] = value
		}
		e.Unchanged = nil
		return nil
	})
}

// checkMovedValues stops at the insert of a moved row if it may lack a value for which it has no usable placeholder.
func (b *builder) checkMovedValues(ctx context.Context, e *event) error {
	if e.Placeholder != "" {
		return b.allowAt(ctx, e.message, doubt{
			loss:   missingValues,
			reason: fmt.Sprintf("a row has changed its key, and MySQL has left out the value of %q", e.Placeholder),
			remedy: "Set binlog_row_image=FULL" + forSentMessages,
		})
	}
	if e.OldKey == nil || len(e.Blank) == 0 || e.resent || b.hasTold(erasedValues) {
		return nil
	}
	if d, isDeleted := b.mirror.deletes.of(hashKey(e.OldKey)); isDeleted && d.isWhole {
		return nil
	}
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	old, _, err := b.lastRow(ctx, e.OldKey, deletion{position: e.position, version: b.table.Head().Version})
	if err != nil {
		return err
	}
	columns := b.columnsNamed(e.Blank)
	erased := slices.IndexFunc(columns, func(name string) bool {
		return !slices.Contains([]string{"", "null", "[]"}, string(old[name]))
	})
	if erased < 0 {
		return nil
	}
	if isWhole, err := b.hasWholeDelete(ctx, e); isWhole || err != nil {
		return err
	}
	return b.allowAt(ctx, e.message, erasedValue(columns[erased]))
}

// hasWholeDelete reports whether the topic has the delete that belongs to the insert of a moved row, with the values
// of the old row. Another process may have read that delete, or its partition may lag. It returns errWait while the
// delete may still arrive.
func (b *builder) hasWholeDelete(ctx context.Context, insert *event) (bool, error) {
	if insert.own.Log == "" {
		return false, nil // two moves between the same keys would look alike
	}
	offsets, err := b.offsetsSince(ctx, insert.trace.written)
	if err != nil {
		return false, err
	}
	ends, err := b.listEnds(ctx)
	if err != nil {
		return false, err
	}
	move := hashMove(insert.OldKey, insert.Key, insert.own)
	latest := insert.message.Timestamp.Add(clockSlack)
	for partition, first := range offsets {
		for e, err := range b.reread(ctx, partition, first.Offset, ends[partition].Offset-1) {
			if err != nil {
				return false, err
			}
			if e.Op == "d" && hashMove(e.Key, e.NewKey, e.own) == move {
				return b.decoder.HasOldValues(&e.Event), nil
			}
			if e.message.Timestamp.After(latest) {
				break
			}
		}
	}
	if b.mayWait() {
		return false, errWait
	}
	return false, nil
}

// mayWait reports whether the event that is being added may wait for another partition.
func (b *builder) mayWait() bool { return len(b.topic.ends) > 1 && !b.held.givesUp && !b.replaying }

func lacksValue(e *event) error {
	return misfit{fmt.Errorf("the event lacks the value of %q, and the table has no row to take it from: "+
		"set REPLICA IDENTITY FULL on the source table, or lob.enabled=true for Oracle", e.Unchanged[0])}
}

func (b *builder) rememberDelete(ctx context.Context, e *event) error {
	if b.recalled != nil && !(e.Tombstone && e.resent) { // such a tombstone only repeats its delete
		b.recalled.add(e)
	}
	if last, ok := b.mirror.deletes.of(e.key); ok && e.resent && !last.position.before(e.position) {
		return nil
	}
	d := deletion{position: e.position, trace: e.trace, message: positionOf(e.message)}
	d.isWhole = e.NewKey != nil && b.decoder.HasOldValues(&e.Event)
	if e.NewKey != nil && !b.movesWholeRow(ctx, e, d.isWhole) {
		if _, changed := b.batch.keys[e.key]; changed {
			if err := b.flush(ctx); err != nil {
				return err
			}
		}
		if err := b.lastCommit.wait(); err != nil {
			return err
		}
		d.version = b.table.Head().Version
		b.mirror.deletes.add(hashMove(e.Key, e.NewKey, e.own), d)
		b.held.mayGoOn = true
	}
	b.mirror.deletes.add(e.key, d)
	return nil
}

// arrivals are the messages of one poll.
type arrivals struct {
	messages [][]*kgo.Record
	inserts  map[uint64]movedInsert // by [hashMove]; nil until it is needed
}

// A movedInsert describes the insert of a row that had another key.
type movedInsert struct {
	isWhole   bool // it has no placeholder
	hasBlanks bool // it may lack a value nevertheless, unless the source leaves out none
}

// movesWholeRow reports whether the insert that belongs to a delete surely lacks no value.
func (b *builder) movesWholeRow(ctx context.Context, deletion *event, hasOldValues bool) bool {
	if deletion.Source.IsMySQL() {
		return true
	}
	if deletion.own.Log == "" {
		return false // two moves between the same keys would look alike
	}
	if b.arrivals.inserts == nil {
		b.arrivals.inserts = map[uint64]movedInsert{}
		decoder := b.newSilentDecoder()
		for _, m := range slices.Concat(b.arrivals.messages...) {
			if !format.HasOldKey(m) {
				continue
			}
			if e, err := peek(ctx, decoder, m); err == nil {
				insert := movedInsert{isWhole: len(e.Unchanged) == 0, hasBlanks: len(e.Blank) > 0}
				b.arrivals.inserts[hashMove(e.OldKey, e.Key, e.own)] = insert
			}
		}
	}
	insert := b.arrivals.inserts[hashMove(deletion.Key, deletion.NewKey, deletion.own)]
	return insert.isWhole && (hasOldValues || !insert.hasBlanks)
}

// movedRow returns the row that an insert has moved, or nil if the table has it under its new key already. It returns
// errWait while the row's delete may still arrive.
func (b *builder) movedRow(ctx context.Context, e *event) (jsonRow, error) {
	d, isDeleted := b.mirror.deletes.of(hashMove(e.OldKey, e.Key, e.own))
	mayWait := !isDeleted && b.mayWait()
	if mayWait && b.othersLag(e.message.Partition) {
		return nil, errWait
	}
	if err := b.lastCommit.wait(); err != nil {
		return nil, err
	}
	if !isDeleted {
		if err := b.table.Refresh(ctx); err != nil {
			return nil, err
		}
		d = deletion{position: e.position, version: b.table.Head().Version}
	}
	if hasMoved, err := b.hasMoved(ctx, e); hasMoved || err != nil {
		return nil, err
	}

	row, version, err := b.lastRow(ctx, e.OldKey, d)
	isDeleted = isDeleted || row != nil && version < d.version
	switch {
	case err != nil:
		return nil, err
	case !isDeleted && mayWait:
		return nil, errWait
	case row == nil:
		return nil, lacksValue(e)
	case isDeleted:
		return row, nil
	}
	err = b.allowAt(ctx, e.message, doubt{
		loss: staleValues,
		reason: "a row has changed its key, and the delete of its old key hasn't arrived, so its large values may " +
			"be outdated",
		remedy: "If another instance lags, start again when it has caught up. " + setFullIdentity + forSentMessages,
	})
	if err != nil {
		return nil, err
	}
	return row, nil
}

// hasMoved reports whether the table has had an insert that the connector has sent again.
func (b *builder) hasMoved(ctx context.Context, e *event) (bool, error) {
	if e.isAhead && e.own.Log != "" {
		return false, nil
	}
	row, err := b.rowAt(ctx, e.Key, b.table.Head().Version)
	position := gjson.ParseBytes(row[positionColumn]).Str
	d, wasDeleted := b.mirror.deletes.of(e.key)
	isDeleted := wasDeleted && d.position.String() >= position
	mayBeOlder := position != "" && e.own.Log != "" && position < e.own.String()
	return row != nil && !isDeleted && !mayBeOlder, err
}

// lastRow returns the row that a key had before a delete, and the last version that has it. It may find none.
func (b *builder) lastRow(ctx context.Context, key []byte, d deletion) (jsonRow, int64, error) {
	for version := d.version; version >= max(d.version-versionsToSearch, 0); version-- {
		row, err := b.rowAt(ctx, key, version)
		if _, isGone := errors.AsType[*deltalog.VersionError](err); isGone {
			break
		}
		isNewer := gjson.ParseBytes(row[positionColumn]).Str > d.position.String() // the key was used again
		if err != nil || row != nil && !isNewer {
			return row, version, err
		}
	}
	return nil, 0, nil
}

// hasRow commits the batch, and reports whether the table has a row with a key.
func (b *builder) hasRow(ctx context.Context, key []byte) (bool, error) {
	if err := b.commitNow(ctx); err != nil {
		return false, err
	}
	row, err := b.rowAt(ctx, key, b.table.Head().Version)
	return row != nil, err
}

// keyBatch returns the key of an event as the keys of a query.
func (b *builder) keyBatch(key []byte) (arrow.RecordBatch, error) {
	isOther := func(f arrow.Field) bool { return !hasName(b.config.Keys, f.Name) }
	columns := arrow.NewSchema(slices.DeleteFunc(slices.Clone(b.columns), isOther), nil)
	keys, err := records.NewJSONBuilder(columns, b.config.jsonOptions())
	if err != nil {
		return nil, err
	}
	if err := keys.Add(key); err != nil {
		return nil, misfit{fmt.Errorf("the key %s: %s", key, withFlags.Replace(err.Error()))}
	}
	return keys.NewBatch(), nil
}

// rowAt returns the row with a key in a version, or nil.
func (b *builder) rowAt(ctx context.Context, key []byte, version int64) (jsonRow, error) {
	keys, err := b.keyBatch(key)
	if err != nil {
		return nil, err
	}
	q := deltaskip.Query{Keys: keys, Limit: 1}
	if version != b.table.Head().Version { // the newest version is in memory
		q.Version = &version
	}
	var line bytes.Buffer
	if err := records.WriteJSON(&line, b.table.Scan(ctx, q)); err != nil {
		return nil, fmt.Errorf("reading the row with the key %s: %w", key, err)
	}
	var row jsonRow
	if line.Len() > 0 {
		err = json.Unmarshal(line.Bytes(), &row)
	}
	return row, err
}

// A jsonRow has the values of a row by their names.
type jsonRow map[string]json.RawMessage

// editRow changes the row of an event. It is slow, and meant for rare events.
func editRow(e *event, edit func(jsonRow) error) error {
	var row jsonRow
	if err := json.Unmarshal(e.Row, &row); err != nil {
		return misfit{err}
	}
	if err := edit(row); err != nil {
		return err
	}
	text, err := json.Marshal(row)
	if err != nil {
		return misfit{err}
	}
	e.Row = text
	return nil
}
