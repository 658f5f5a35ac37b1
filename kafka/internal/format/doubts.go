package format

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// doubts looks for settings of the source with which events differ from the database, in ways that no reader can undo.
// What the caller can prove is in the [Event]. The rest becomes a warning.
type doubts struct {
	warn func(text string)
	told map[string]bool

	unwrapped   bool      // events have come without their envelopes
	checked     *dataType // the last type of a row
	mayBeToast  bool      // the source is PostgreSQL, or unknown
	nullsArrive bool      // a field with a default has been null
	hasDefaults bool      // a nullable field has had its default, which may stand for NULL
}

const (
	defaultWarning = "a nullable column has its default as its value. Kafka Connect also sends the default in place " +
		"of NULL, unless the converter and the transformations have replace.null.with.default=false " +
		"(Confluent's converters: ignore.default.for.nullables=true)"
	toastWarning = "an update has no value for the column %q. Debezium has no placeholder for its type, so a large " +
		"value that was left unchanged looks like NULL: set REPLICA IDENTITY FULL on the source table"
	literalWarning = "the column %q has Debezium's placeholder, which is stored as a value. If MySQL has another " +
		"value there, set binlog_row_image=FULL, and take a new snapshot"
	intervalWarning = "the column %q comes in microseconds, which turns months into a number of days: " +
		"set interval.handling.mode=string"
)

func (d *doubts) tell(text string) {
	if d.warn != nil && !d.told[text] {
		d.told[text] = true
		d.warn(text)
	}
}

// tellOnce is tell for a text about a field. It formats the text only once, since every message may give the reason.
func (d *doubts) tellOnce(format string, t *dataType) {
	if !t.doubted {
		t.doubted = true
		d.tell(fmt.Sprintf(format, t.Field))
	}
}

// aboutType checks the type of an event's row. The connector may be unknown.
func (d *doubts) aboutType(row *dataType, connector string) {
	d.mayBeToast = connector == "" || connector == "postgresql"
	if row == nil || row == d.checked {
		return
	}
	d.checked = row
	for _, t := range row.Fields {
		if t.hasIntervals {
			d.tellOnce(intervalWarning, t)
		}
	}
}

// aboutSource checks the field source of an envelope. Debezium declares the default "false" for its member snapshot,
// and leaves it null in a change. So each change shows whether the converter replaces nulls.
func (d *doubts) aboutSource(e *Event, source gjson.Result, t *dataType) {
	if strings.Contains(source.Raw, `"snapshot":null`) {
		d.nullsArrive = true
		return
	}
	marker := t.field("snapshot")
	if marker != nil && marker.hasDefault() && source.Get("snapshot").Str == "false" {
		e.ReplacesNulls = true
		d.nullsArrive = false
	}
}

func (d *doubts) settle() {
	if d.hasDefaults && !d.nullsArrive {
		d.tell(defaultWarning)
	}
}

// aboutDefault checks a value whose field may have a default.
func (d *doubts) aboutDefault(e *Event, v gjson.Result, t *dataType) {
	if !t.Optional || !t.hasDefault() || d.nullsArrive {
		return
	}
	d.nullsArrive = v.Type == gjson.Null
	if v.Raw == string(t.Default) || v.Type == gjson.String && v.Str == gjson.ParseBytes(t.Default).Str {
		e.Defaulted = t.Field
		d.hasDefaults = d.hasDefaults || !e.ReplacesNulls
	}
}

// mayHideValue reports whether a value of an update without its old row may stand for a large, unchanged one.
func (d *doubts) mayHideValue(v gjson.Result, t *dataType) bool {
	isEmpty := v.Type == gjson.Null || !t.Optional && isBlank(v)
	return d.mayBeToast && isEmpty && t.lacksPlaceholder()
}

// lacksPlaceholder reports whether PostgreSQL's connector sends null for a large value of this type that is unchanged.
func (t *dataType) lacksPlaceholder() bool {
	if t.Type != "array" {
		// A geometry is such a struct. PostgreSQL's own point has a fixed size.
		return t.Type == "struct" && t.convert == nil && t.Name != "io.debezium.data.geometry.Point"
	}
	types := []string{"string", "bytes", "int32", "int", "int64", "long"}
	names := []string{"", "io.debezium.data.Json", "io.debezium.data.Uuid", "io.debezium.time.Date"}
	itemType := cmp.Or(t.Items.connectType, t.Items.Type)
	return !slices.Contains(types, itemType) || !slices.Contains(names, t.Items.Name)
}
