package kafka

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"

	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/schema"
)

// A database gives the default of a new column to its old rows, and sends no events for them. All that the sink gets is
// the default that the next event declares.

const unknownValues = "the source has a new column %q, and its events don't show what the old rows have in it. " +
	"If it has a default or is generated, these rows are NULL by mistake: take a new snapshot"

// addFields adds the declared fields that the table lacks, if it may. If it does, it ends the attempt.
func (b *builder) addFields(ctx context.Context, e *event) error {
	missing := b.missingColumns(e.Schema.Columns())
	if len(missing) == 0 || !b.addsColumns {
		return nil
	}
	if err := definition.CheckColumns(b.config.withMapping(b.properties), missing...); err != nil {
		return misfit{err}
	}
	if b.table == nil || !e.Debezium || !b.hasKeys() {
		return missing
	}
	// Columns are added one at a time, so that they keep their order.
	f := e.Schema.Fields[indexOf(e.Schema.Columns(), missing[0].Name)]
	known, _ := fieldNamed(b.fields.Fields, f.Name)
	if indexOf(b.columns, f.Name) >= 0 { // a struct has new fields
		return missing[:1]
	}
	b.warnOfDefault(e, f)
	if known.Fill == "" {
		return missing[:1]
	}
	if f.DefaultIsLongInterval {
		if err := b.allowMonths(ctx, e, f.Name); err != nil {
			return err
		}
	}
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	if err := b.allowNames(ctx, missing); err != nil {
		return err
	}
	b.config.Logger.Info("giving old rows the default of a new column", "column", f.Name, "default", known.Fill)
	_, err := b.table.AddColumnWith(ctx, f.Field, known.literal())
	return b.afterAltering(ctx, err, addCommand(known))
}

// warnOfDefault warns unless the declaration of a new column shows what old rows have in it.
func (b *builder) warnOfDefault(e *event, f format.Field) {
	// PostgreSQL's connector declares no defaults for these types.
	hidesDefault := arrow.IsNested(f.Type.ID()) || f.Type.ID() == arrow.BINARY ||
		strings.HasSuffix(f.Meaning, "VariableScaleDecimal")
	// MySQL's declares none that is an expression. The old row of an update or a delete shows it, and an insert may.
	if e.Source.IsMySQL() {
		row := e.Row
		if e.Op == "u" || e.Op == "d" {
			row, _ = b.decoder.OldRow(&e.Event)
		}
		hidesDefault = e.Op != "r" && gjson.GetBytes(row, gjson.Escape(f.Name)).Type != gjson.Null
	}
	switch {
	case f.Default != "" && !f.DefaultIsCertain(e.Source), f.Default == "" && (f.Required || hidesDefault):
		b.warnf(unknownValues, f.Name)
	case f.DefaultIsBlank:
		b.warnf("old rows get the default %s in the new column %q. Debezium also declares this default for a function "+
			"or a sequence. If the source has one of these, or set the default later, take a new snapshot",
			f.Default, f.Name)
	case f.Default != "" && !f.Required:
		b.warnf("old rows get the default %s in the new column %q. If the source set the default after it added the "+
			"column, they should be NULL: take a new snapshot", f.Default, f.Name)
	}
}

// warnOfMissing tells how to add a new column with its default, if the sink doesn't add columns itself.
func (b *builder) warnOfMissing(fields []sourceField) {
	for _, f := range fields {
		_, isKnown := fieldNamed(b.fields.Fields, f.Name)
		if b.config.NewFields == Refuse && !isKnown && indexOf(b.columns, f.Name) < 0 {
			b.warnf("the source has a new column %q: set --new-fields add, or run: %s", f.Name, addCommand(f))
		}
	}
}

// literal returns the value of old rows in SQL.
func (f sourceField) literal() string {
	value := gjson.Parse(f.Fill)
	switch t := parseType(f.Type); t.Kind {
	case schema.String:
		return stringLiteral(value.Str)
	case schema.Binary:
		data, _ := base64.StdEncoding.DecodeString(value.Str) // rows with this value fail the same way
		return fmt.Sprintf("X'%X'", data)
	case schema.Date, schema.Timestamp, schema.TimestampNTZ:
		return strings.ToUpper(t.String()) + " " + stringLiteral(value.Str)
	case schema.Float, schema.Double:
		return fmt.Sprintf("CAST(%s AS %s)", stringLiteral(value.String()), t)
	case schema.Decimal:
		return value.Str
	}
	return value.Raw
}

func stringLiteral(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text) + "'"
}
