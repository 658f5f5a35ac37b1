package format

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// doubts warns of settings of the source with which events differ from the database, in ways that no reader can undo.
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
	noSchemaWarning = "Debezium's events have no schemas, so decimals stay base64, dates and times stay numbers, " +
		"and changes of columns go unnoticed: set value.converter.schemas.enable=true, or set --registry"
	blankKeyWarning = "the old row of an event has 0 or an empty text as its key. If the source has no such row, " +
		"its REPLICA IDENTITY lacks the key columns, and the table misses deletes: set it to DEFAULT or FULL"
	defaultWarning = "a nullable column has its default as its value. Kafka Connect also sends the default in place " +
		"of NULL, unless the converter and the transformations have replace.null.with.default=false " +
		"(Confluent's converters: ignore.default.for.nullables=true)"
	toastWarning = "an update has no value for the column %q. Debezium has no placeholder for its type, so a large " +
		"value that was left unchanged looks like NULL: set REPLICA IDENTITY FULL on the source table"
	literalWarning = "the column %q has Debezium's placeholder, which is stored as a value. If MySQL has another " +
		"value there, set binlog_row_image=FULL, and take a new snapshot"
	millisWarning = "the column %q comes in milliseconds, and loses smaller digits: " +
		"don't set time.precision.mode=connect"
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

// aboutType checks the type of an event's row.
func (d *doubts) aboutType(row *dataType, source *Source) {
	d.mayBeToast = source == nil || source.Connector == "" || source.Connector == "postgresql"
	if row == nil {
		d.tell(noSchemaWarning)
		return
	}
	if row == d.checked {
		return
	}
	d.checked = row
	for _, t := range row.Fields {
		switch t.Name {
		case "org.apache.kafka.connect.data.Timestamp", "org.apache.kafka.connect.data.Time":
			d.tellOnce(millisWarning, t)
		case "io.debezium.time.MicroDuration":
			d.tellOnce(intervalWarning, t)
		}
	}
}

// aboutSource checks the field source of an envelope. Debezium declares the default "false" for its member snapshot,
// and leaves it null in a change. So each change shows whether the converter replaces nulls.
func (d *doubts) aboutSource(source gjson.Result) {
	if !d.nullsArrive && strings.Contains(source.Raw, `"snapshot":null`) {
		d.nullsArrive = true
	}
}

func (d *doubts) settle() {
	if d.hasDefaults && !d.nullsArrive {
		d.tell(defaultWarning)
	}
}

// aboutValue checks a value. mayLackValues is set for an update that has no old row.
func (d *doubts) aboutValue(v gjson.Result, t *dataType, mayLackValues bool) {
	if t.Optional && t.hasDefault() && !d.nullsArrive {
		d.nullsArrive = v.Type == gjson.Null
		if v.Raw == string(t.Default) || v.Type == gjson.String && v.Str == gjson.ParseBytes(t.Default).Str {
			d.hasDefaults = true
		}
	}
	isEmpty := v.Type == gjson.Null || !t.Optional && isBlank(v)
	if mayLackValues && d.mayBeToast && isEmpty && t.lacksPlaceholder() {
		d.tellOnce(toastWarning, t)
	}
}

// lacksPlaceholder reports whether PostgreSQL's connector sends null for a large value of this type that is unchanged.
func (t *dataType) lacksPlaceholder() bool {
	if t.Type != "array" {
		return t.Type == "struct" && t.convert == nil // such as a geometry
	}
	types := []string{"string", "bytes", "int32", "int", "int64", "long"}
	names := []string{"", "io.debezium.data.Json", "io.debezium.data.Uuid", "io.debezium.time.Date"}
	return !slices.Contains(types, t.Items.Type) || !slices.Contains(names, t.Items.Name)
}
