package kafka

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// readColumns fixes the columns for which the attempt decodes messages, and checks them against the settings.
func (a *attempt) readColumns() error {
	// The head comes first. If the schema is newer than the head, checkColumns ends the attempt, which is safe.
	a.head = a.table.Head()
	schema, err := a.table.Schema()
	if err != nil {
		return fatal{err}
	}
	a.columns = schema.Fields()
	a.checkInterval()
	a.chooseOwnColumns()
	if missing := a.missingColumns(a.ownColumns()); len(missing) > 0 {
		return missing
	}
	for _, name := range a.config.namedColumns() {
		if indexOf(a.columns, name) < 0 {
			return fatalf("the table has no column %q: correct --key or --date-from", name)
		}
	}
	return nil
}

// namedColumns returns the columns that the settings name, and that the table must have.
func (c *Config) namedColumns() []string {
	dateSource, _, _ := strings.Cut(c.DateFrom, ".")
	var names []string
	if dateSource != "" && dateSource != timestampColumn && c.NewFields != Ignore {
		names = append(names, dateSource)
	}
	if !c.KeyFromMessage { // a key that a message has named may have a column that is yet to be added
		names = append(names, c.Keys...)
	}
	return names
}

// messageSchema returns the schema by which messages are decoded for a table's columns.
func (s *Sink) messageSchema(columns []arrow.Field) *arrow.Schema {
	own := s.ownColumns()
	fields := slices.Clone(columns)
	for i, f := range fields {
		// Deletes and unchanged values leave columns out, and no message has the sink's own columns. The table checks
		// for nulls when the rows are committed.
		if s.hasKeys() || indexOf(own, f.Name) >= 0 {
			fields[i].Nullable = true
		}
		if s.config.Format == Debezium && hasDefault(f) {
			fields[i].Metadata = arrow.Metadata{} // the source has applied its own default
		}
	}
	return arrow.NewSchema(fields, nil)
}

// checkColumns returns errSchemaChanged if the open table has seen other columns than the attempt has.
func (a *attempt) checkColumns() error {
	columns := func(m *action.Metadata) retry.Definition {
		return retry.Definition{Metadata: &action.Metadata{ID: m.ID, SchemaString: m.SchemaString}}
	}
	then := a.head.Metadata
	now := a.table.Head().Metadata
	if now != then && !columns(now).Same(columns(then)) { // a new mark of an identity column is no change
		return errSchemaChanged
	}
	return nil
}

// refreshColumns is like checkColumns, but first reads the newest commits, and also checks the notes.
func (a *attempt) refreshColumns(ctx context.Context) error {
	err := a.checkNotes(ctx)
	return cmp.Or(a.checkColumns(), err)
}

// missingColumns returns the fields that the table lacks, wholly or in part.
func (a *attempt) missingColumns(fields []arrow.Field) newColumns {
	var missing newColumns
	for _, f := range fields {
		if indexOf(a.columns, f.Name) < 0 || a.lacksNestedField(f) {
			missing = append(missing, f)
		}
	}
	return missing
}

// lacksNestedField reports whether f has a field inside that the table's column of that name lacks.
func (a *attempt) lacksNestedField(f arrow.Field) bool {
	if _, nested := f.Type.(arrow.NestedType); !nested {
		return false
	}
	if a.config.needsMapping(a.head.Metadata.Configuration, []arrow.Field{f}) {
		return true // the table can't have such a name yet
	}
	// An error means that the types disagree. Then the values decide whether a message fits.
	changes, _ := definition.AddColumns(a.head.Protocol, a.head.Metadata, arrow.NewSchema([]arrow.Field{f}, nil))
	return len(changes) > 0
}

// addColumns creates the table, or adds columns to it. It returns errSchemaChanged if it succeeds.
func (a *attempt) addColumns(ctx context.Context, columns newColumns) error {
	schema := arrow.NewSchema(columns, nil)
	var err error
	if a.table == nil {
		err = cmp.Or(a.openTable(ctx, schema), errSchemaChanged)
	} else {
		err = a.extendTable(ctx, schema)
	}
	if errors.Is(err, definition.ErrInvalid) {
		return fatalf("the table can't get the column %q or another new one: %w", columns[0].Name, err)
	}
	return err
}

func (a *attempt) extendTable(ctx context.Context, columns *arrow.Schema) error {
	if err := a.allowNames(ctx, columns.Fields()); err != nil {
		return err
	}
	noRows := array.NewRecordBuilder(memory.DefaultAllocator, columns).NewRecordBatch()
	_, appendErr := a.table.AppendWith(ctx, deltaskip.AppendOptions{AddColumns: true}, noRows)
	// Look after a failure, too: another instance may have been first, with other types.
	if err := a.refreshColumns(ctx); err != nil {
		return err
	}
	// Even if the append succeeded, it changed nothing. Another attempt would ask for the same columns again.
	return cmp.Or(appendErr, definition.ErrInvalid)
}

// afterAltering returns the error with which an attempt ends that has altered the table, or has tried to. command does
// by hand what the attempt has tried.
func (a *attempt) afterAltering(ctx context.Context, err error, command string) error {
	a.forgetOutcome(ctx, err)
	if err := a.refreshColumns(ctx); err != nil {
		return err
	}
	_, isRow := errors.AsType[*deltaskip.RowError](err)
	if err == nil || isRow || errors.Is(err, definition.ErrInvalid) || errors.Is(err, deltaskip.ErrAppendOnly) {
		return fatalf("the table can't follow its source: %w. Fix that, and run: %s",
			cmp.Or(err, definition.ErrInvalid), command)
	}
	return err
}

const mappingProperty = "delta.columnMapping.mode"

func hasMapping(properties map[string]string) bool {
	return properties[mappingProperty] != "" && properties[mappingProperty] != "none"
}

// withMapping returns the properties that a table has after the sink has allowed all names, if it may.
func (c *Config) withMapping(properties map[string]string) map[string]string {
	if hasMapping(properties) || c.sets(mappingProperty) {
		return properties
	}
	mapped := map[string]string{}
	maps.Copy(mapped, properties)
	mapped[mappingProperty] = "name"
	return mapped
}

// needsMapping reports whether a table can have some columns only with column mapping.
func (c *Config) needsMapping(properties map[string]string, columns []arrow.Field) bool {
	return definition.CheckColumns(properties, columns...) != nil &&
		definition.CheckColumns(c.withMapping(properties), columns...) == nil
}

// allowNames turns on column mapping if the names of new columns need it. Then it returns errSchemaChanged.
func (a *attempt) allowNames(ctx context.Context, columns []arrow.Field) error {
	if !a.config.needsMapping(a.head.Metadata.Configuration, columns) {
		return nil
	}
	a.config.Logger.Info("turning on column mapping for the name of a new column")
	_, err := a.table.SetProperties(ctx, map[string]string{mappingProperty: "name"})
	return a.afterAltering(ctx, err, alter("--set", mappingProperty+"=name"))
}

// indexOf finds a column as Delta does, without regard to case. It returns -1 if there is none.
func indexOf(fields []arrow.Field, name string) int {
	return slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
}
