package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// Some settings of a connector make its events differ from the database, in ways that no reader can undo.

// checkSettings stops at an event that shows such a setting.
func (b *builder) checkSettings(ctx context.Context, e *event) error {
	if e.LongInterval != "" {
		if err := b.allowMonths(ctx, e, e.LongInterval); err != nil {
			return err
		}
	}
	if !e.Debezium || e.Tombstone || e.Op == "t" || !b.config.isFromDebezium(e.message) {
		return nil
	}
	if err := b.checkSchema(ctx, e); err != nil {
		return err
	}
	return b.checkNulls(ctx, e)
}

// allowMonths stops at an interval that may have had months. Only Debezium declares its type, so the message needs no
// other sign that it is a change event.
func (b *builder) allowMonths(ctx context.Context, e *event, column string) error {
	if b.hasTold(monthsAsDays) {
		return nil
	}
	stop := b.allow(doubt{
		loss: monthsAsDays,
		reason: fmt.Sprintf("the column %q has an interval of a month or more, which comes as a number, "+
			"so months and years become days", column),
		remedy: "Set the connector's interval.handling.mode=string" + forSentMessages,
	})
	if stop != nil {
		return b.stopBefore(ctx, e.message, stop)
	}
	return nil
}

// millisecondTypes are the logical types in which time.precision.mode=connect sends times.
var millisecondTypes = []string{
	"org.apache.kafka.connect.data.Timestamp",
	"org.apache.kafka.connect.data.Time",
	"time-millis", // the same in Avro
}

// checkSchema stops at an event without types, or with one that is too coarse for the database's values.
func (b *builder) checkSchema(ctx context.Context, e *event) error {
	if e.Schema == nil {
		return b.allowAt(ctx, e.message, doubt{
			loss: noSchemas,
			reason: "Debezium's events have no schemas, so decimals stay base64, dates and times stay numbers, " +
				"and changes of columns go unnoticed",
			remedy: "If the schemas are in a registry, set --registry. Otherwise, set the connector's " +
				"value.converter.schemas.enable=true. That doesn't change the messages in the topic, so mirror " +
				"a new snapshot from a new topic to a new table",
		})
	}
	if b.checked[e.Schema] || format.ConnectorOf(e.message) == "mongodb" { // its times have no smaller digits
		return nil
	}
	for _, f := range e.Schema.Fields {
		if slices.Contains(millisecondTypes, f.Meaning) {
			return b.allowAt(ctx, e.message, doubt{
				loss:   roundedTimes,
				reason: fmt.Sprintf("the column %q comes in milliseconds, and loses smaller digits", f.Name),
				remedy: "Remove the connector's time.precision.mode=connect" + forSentMessages,
			})
		}
	}
	return nil
}

// checkNulls stops if the converter sends a column's default in place of NULL, and a row has that default.
//
// Only changes show what the converter does. So the notes keep the doubt about the rows of a snapshot until then.
func (b *builder) checkNulls(ctx context.Context, e *event) error {
	column := e.Defaulted
	if column == "" {
		column = b.source.Defaulted
	}
	switch {
	case column == "" || b.hasTold(replacedNulls):
		return nil
	case !e.ReplacesNulls && b.table == nil:
		return nil // the event is read again when there is one
	case !e.ReplacesNulls && b.source.Defaulted == "":
		note := b.source
		note.Defaulted = column
		return b.recordSource(ctx, note)
	case !e.ReplacesNulls:
		return nil
	}
	// The batch may have such rows of a snapshot, so it isn't committed.
	stop := b.allow(doubt{
		loss:   replacedNulls,
		reason: fmt.Sprintf("Kafka Connect sends the default of the column %q in place of NULL", column),
		remedy: "Set replace.null.with.default=false for the converter and the transformations, or " +
			"ignore.default.for.nullables=true for Confluent's converters" + forSentMessages,
	})
	if stop != nil {
		return errorAt(e.message, stop)
	}
	return nil
}
