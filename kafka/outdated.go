package kafka

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// outdated says how the rows of events from before a migration get the source's newest fields. Such events come from
// partitions that lag, or are sent again.
type outdated struct {
	schema  *format.Schema
	renames []rename
	dropped []string          // fields that the table lacks
	texts   map[string]int    // fields that have become strings, with their scales if they are decimals
	fills   map[string]string // values of the fields that the events lack
	err     error
}

func (b *builder) compareOutdated(e *event, fields []sourceField) outdated {
	o := outdated{schema: e.Schema, texts: map[string]int{}, fills: map[string]string{}}
	if !e.resent {
		b.warnOfChanges(e, fields, b.fields.Fields)
		b.warnOfOldKey(fields)
	}
	for _, r := range findRenames(fields, b.fields.Fields) {
		if indexOf(b.columns, r.from) < 0 && indexOf(b.columns, r.to) >= 0 {
			o.renames = append(o.renames, r)
			b.warnf("older events have the column %q in place of %q, which the sink takes for a rename. "+
				"If it isn't one, take a new snapshot", r.from, r.to)
		}
	}
	for _, f := range fields {
		newest, stays := fieldNamed(b.fields.Fields, f.Name)
		i := indexOf(b.columns, f.Name)
		switch {
		case i < 0 && !stays:
			o.dropped = append(o.dropped, f.Name)
		case i < 0 || !stays || sameField(f, newest):
		case changesUnit(f.Meaning, newest.Meaning):
			o.err = misfit{columnError(f.Name, "the event is from before the source changed the column's unit")}
		case b.columns[i].Type.ID() == arrow.STRING:
			o.texts[f.Name] = numberIn(newest.Parameters[format.ScaleParameter])
		case leaf{column: typeOf(b.columns[i]), declared: parseType(f.Type)}.mixesBooleans():
		case !holds(typeOf(b.columns[i]), parseType(f.Type)):
			b.warnf("older events have the type %s for the column %q, and the source may have converted their "+
				"values in another way than the sink: take a new snapshot", f.Type, f.Name)
		}
	}
	for _, f := range b.fields.Fields {
		_, isThere := fieldNamed(fields, f.Name)
		isRenamed := slices.ContainsFunc(o.renames, func(r rename) bool { return r.to == f.Name })
		switch {
		case isThere || isRenamed || indexOf(b.columns, f.Name) < 0:
		case f.Fill != "":
			column := b.columns[indexOf(b.columns, f.Name)].Type
			o.fills[f.Name] = format.FitBoolean(f.Fill, column)
			if column.ID() == arrow.STRING {
				o.texts[f.Name] = numberIn(f.Parameters[format.ScaleParameter])
			}
		case f.Required && !e.resent:
			b.warnf(unknownValues, f.Name)
		}
	}
	return o
}

// warnOfOldKey warns of late events whose key has an earlier type. The newer events of such a key may be in another
// partition, and the sink may not recognize their deletes.
func (b *builder) warnOfOldKey(fields []sourceField) {
	for _, f := range fields {
		newest, _ := fieldNamed(b.fields.Fields, f.Name)
		if len(b.topic.ends) > 1 && hasName(b.config.Keys, f.Name) && f.Type != newest.Type {
			b.warnf("the source has changed the type of the key column %q, and older events arrive late. These may "+
				"bring back a deleted row: take a new snapshot with --prune-by-snapshot", f.Name)
		}
	}
}

// update gives the row of an outdated event the newest fields.
func (b *builder) update(e *event) error {
	o := &b.outdated
	e.isOutdated = true
	if e.Delete && len(o.texts) == 0 {
		return nil
	}
	if e.Delete {
		b.marks[e.message.Partition].deletedAt = stamp{} // skip its tombstone, whose key may have the old type too
	} else if o.err != nil || len(o.renames)+len(o.dropped)+len(o.texts)+len(o.fills) == 0 {
		return o.err
	}
	return editRow(e, func(row jsonRow) error {
		for _, r := range o.renames {
			if i := slices.Index(e.Unchanged, r.from); i >= 0 {
				e.Unchanged[i] = r.to
			} else {
				row[r.to] = row[r.from]
			}
		}
		for _, name := range o.dropped {
			delete(row, name)
		}
		for name, value := range o.fills {
			row[name] = json.RawMessage(value)
		}
		for name, scale := range o.texts {
			row[name] = asText(row[name], scale)
		}
		return nil
	})
}

// asText returns a value as a string with at least scale digits after the point. NULL stays as it is.
func asText(value json.RawMessage, scale int) json.RawMessage {
	v := gjson.ParseBytes(value)
	text := v.Raw
	switch v.Type {
	case gjson.Null:
		return value
	case gjson.String:
		text = v.Str
	}
	_, fraction, _ := strings.Cut(text, ".")
	return gjson.AppendJSONString(nil, text+trailingZeros(len(fraction), scale))
}
