package kafka

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// A fieldsNote has the columns of the source. The table's own can't show a migration: they may have other types on
// purpose, and they lack units.
type fieldsNote struct {
	Since   stamp         `json:"since"` // of the first event that had these fields
	Fields  []sourceField `json:"fields"`
	Dropped []string      `json:"dropped,omitempty"` // the source had them, and the table still does
	Key     []string      `json:"key,omitempty"`     // the notes of earlier releases lack it
}

// A sourceField is a column of the source.
type sourceField struct {
	Name     string `json:"name"`
	Type     string `json:"type"`              // in SQL
	Meaning  string `json:"meaning,omitempty"` // the logical type
	Required bool   `json:"required,omitempty"`
	Fill     string `json:"fill,omitempty"` // the value of rows that are older than the column, as JSON

	Parameters map[string]string `json:"parameters,omitempty"` // the notes of earlier releases lack them
}

func sameField(a, b sourceField) bool {
	return a.Name == b.Name && a.Type == b.Type && a.Meaning == b.Meaning && a.Required == b.Required &&
		maps.Equal(a.Parameters, b.Parameters)
}

// fieldNamed finds a field as Delta finds a column, without regard to case.
func fieldNamed(fields []sourceField, name string) (sourceField, bool) {
	for _, f := range fields {
		if strings.EqualFold(f.Name, name) {
			return f, true
		}
	}
	return sourceField{}, false
}

// sourceFields returns the fields that an event declares. Those that are known keep the value for older rows.
func (b *builder) sourceFields(e *event) []sourceField {
	var fields []sourceField
	for _, f := range e.Schema.Fields {
		field := sourceField{Name: f.Name, Type: typeOf(f.Field).String(), Meaning: f.Meaning, Required: f.Required}
		field.Parameters = f.Parameters
		if known, ok := fieldNamed(b.fields.Fields, f.Name); ok {
			field.Fill = known.Fill
		} else if f.DefaultIsCertain(e.Source) {
			field.Fill = f.Default
		}
		fields = append(fields, field)
	}
	return fields
}

// maxChecked bounds the schemas that a builder remembers.
const maxChecked = 16

// followFields compares what an event declares with the table and with earlier events. If it alters the table, it ends
// the attempt.
func (b *builder) followFields(ctx context.Context, e *event) error {
	if b.table == nil && (e.Delete || e.Op == "t") {
		return errSkip
	}
	if e.Schema == nil || b.checked[e.Schema] {
		return nil
	}
	hasOtherKey := b.config.KeyFromMessage && !sameNames(b.config.Keys, b.fields.Key)
	if hasOtherKey && e.resent && b.fields.Key != nil {
		// The table has had this event. By now, several rows may agree in its key, and it would merge them.
		b.marks[e.message.Partition].deletedAt = stamp{} // skip its tombstone, too
		return errSkip
	}
	isOld := e.Debezium && (e.own.surelyBefore(b.fields.Since) || e.resent && b.fields.Fields != nil)
	if isOld && e.Schema == b.outdated.schema {
		return b.update(e)
	}
	fields := b.sourceFields(e)
	isNews := e.Debezium && b.table != nil && (hasOtherKey || !slices.EqualFunc(fields, b.fields.Fields, sameField))
	if isNews && isOld && !b.hasKeys() { // a log of changes keeps each event as it was
		return b.addFields(ctx, e)
	}
	if isNews && isOld {
		b.outdated = b.compareOutdated(e, fields)
		return b.update(e)
	}

	if isNews && b.hasKeys() {
		if err := b.refuseRenames(ctx, e, fields); err != nil {
			return err
		}
	}
	if err := b.followTypes(ctx, e); err != nil {
		return err
	}
	if isNews {
		if err := b.recordFields(ctx, e, fields); err != nil {
			return err
		}
	}
	if err := b.addFields(ctx, e); err != nil {
		return err
	}
	if len(b.checked) >= maxChecked {
		clear(b.checked)
	}
	b.checked[e.Schema] = true
	return nil
}

// earlierFields returns the fields of earlier events. Without a note, the table's columns are the best guess.
func (b *builder) earlierFields() []sourceField {
	if b.fields.Fields != nil {
		return b.fields.Fields
	}
	var fields []sourceField
	for _, f := range b.columns {
		computed := f.Metadata.FindKey("delta.generationExpression") >= 0 ||
			f.Metadata.FindKey("delta.identity.start") >= 0
		if !b.config.isOwnColumn(f.Name) && !computed {
			fields = append(fields, sourceField{Name: f.Name, Type: typeOf(f).String()})
		}
	}
	return fields
}

// A rename is a field that has gone, and a new one in its place.
type rename struct{ from, to string }

// findRenames compares two lists of fields. A renamed column keeps its place among those that stay.
func findRenames(before, after []sourceField) []rename {
	gone := namesByPlace(before, after)
	added := namesByPlace(after, before)
	var renames []rename
	for place := range min(len(gone), len(added)) {
		for i := range min(len(gone[place]), len(added[place])) {
			renames = append(renames, rename{from: gone[place][i], to: added[place][i]})
		}
	}
	return renames
}

// namesByPlace returns the fields that others lacks, by the number of common fields before them.
func namesByPlace(fields, others []sourceField) [][]string {
	places := [][]string{nil}
	for _, f := range fields {
		if _, isCommon := fieldNamed(others, f.Name); isCommon {
			places = append(places, nil)
		} else {
			places[len(places)-1] = append(places[len(places)-1], f.Name)
		}
	}
	return places
}

// refuseRenames stops at what looks like a rename. Events can't tell it from a drop and a new column, and once rows
// have values in both columns, no simple command joins them.
func (b *builder) refuseRenames(ctx context.Context, e *event, fields []sourceField) error {
	earlier := b.earlierFields()
	for _, r := range findRenames(earlier, fields) {
		gone, _ := fieldNamed(earlier, r.from)
		added, _ := fieldNamed(fields, r.to)
		isAlike := holds(parseType(added.Type), parseType(gone.Type)) // otherwise, it is reported as a drop
		isDone := indexOf(b.columns, r.from) < 0 || indexOf(b.columns, r.to) >= 0
		if !isAlike || isDone || b.config.NewFields == Ignore {
			continue
		}
		return b.stop(ctx, e, "the source has the column %q in place of %q. If that is a rename, run: %s. "+
			"If it dropped one column and added the other, run: %s. Then start again", r.to, r.from,
			b.renameCommand(r), addCommand(added))
	}
	return nil
}

// warnOfCase warns of a name that has changed only its letter case. The table takes the values all the same.
func (b *builder) warnOfCase(fields []sourceField) {
	for _, f := range fields {
		earlier, isKnown := fieldNamed(b.fields.Fields, f.Name)
		if isKnown && earlier.Name != f.Name {
			b.warnf("the source has renamed the column %q to %q. To do the same, run: %s",
				earlier.Name, f.Name, b.renameCommand(rename{from: earlier.Name, to: f.Name}))
		}
	}
}

// recordFields warns of the changes that the table doesn't follow, and notes the new fields.
func (b *builder) recordFields(ctx context.Context, e *event, fields []sourceField) error {
	if len(b.check.claims) > 0 { // if these events were read again, they would be outdated, and prove nothing
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	clear(b.check.total)
	note := fieldsNote{Since: stampOf(e), Fields: fields, Key: b.config.Keys}
	if b.hasKeys() {
		note.Dropped = b.warnOfDrops(e, fields)
		b.warnOfCase(fields)
		b.warnOfMissing(fields)
	}
	b.warnOfChanges(e, b.fields.Fields, fields)
	if err := b.record(ctx, notes{Fields: note, Source: b.source, Drift: b.drift}); err != nil {
		return err
	}
	b.outdated = outdated{}
	clear(b.checked)
	return nil
}

// warnOfDrops warns of columns that the source has dropped, or has added again. It returns the dropped ones.
func (b *builder) warnOfDrops(e *event, fields []sourceField) (dropped []string) {
	for _, name := range b.fields.Dropped {
		_, isBack := fieldNamed(fields, name)
		switch {
		case indexOf(b.columns, name) < 0:
		case isBack:
			b.warnf("the source has a new column %q, and old rows still have the values of the dropped column of "+
				"that name: take a new snapshot", name)
		default:
			dropped = append(dropped, name)
		}
	}
	for _, f := range b.earlierFields() {
		if _, stays := fieldNamed(fields, f.Name); stays || indexOf(b.columns, f.Name) < 0 {
			continue
		}
		dropped = append(dropped, f.Name)
		if e.mayBeOld() {
			b.warnf("an event that may have been sent again lacks the column %q, so it is NULL in that row. "+
				"If the source still has the column, take a new snapshot", f.Name)
			continue
		}
		b.warnf("the events lack the column %q, so it is NULL in each row that changes. If the source has renamed it, "+
			"take a new snapshot. If the source has dropped it, run: %s",
			f.Name, b.afterMapping(alter("--drop-column", schema.QuoteName(f.Name))))
	}
	return dropped
}
