package colstats

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/schema"
)

// A Gap is a field that a layout needs, but that a record lacks or has in an unfit type. Files are kept that the field
// might have excluded.
type Gap struct {
	Column *schema.Column // of the table
	Field  string         // path in the record, such as "stats_parsed.minValues.id"
	Reason string         // explanation for users, which continues the name of the field
}

// String returns a line such as "id: minValues.id is missing".
func (g Gap) String() string { return fmt.Sprintf("%s: %s %s", g.Column, g.Field, g.Reason) }

// Gaps explains why [BatchesFromRecord] proves less about records of a schema than the layout asks for. It returns nil
// if the schema has all that is needed. Single files may still lack statistics. For conditions that no statistics can
// decide, see the method Unusable of vectorized.Program.
func Gaps(layout *Layout, record *arrow.Schema, o Options) []Gap {
	return planRecord(layout, record, o).gaps
}

// A recordField is a column of a record, or a field of a struct in it.
type recordField struct {
	name    string // with those of its parents
	indexes []int  // of the column, and then of the field in each struct
	typ     arrow.DataType
	problem string // why the field can't be read; it continues the name
	unfit   bool   // the field exists, but its type is the problem
}

// These are the problems of fields that don't exist.
const (
	isMissing   = "is missing"
	isAmbiguous = "is ambiguous, because a name occurs twice"
)

// find returns a field below f. If that doesn't exist, the result has a problem.
func (f recordField) find(names ...string) recordField {
	for _, name := range names {
		f = f.child(name)
	}
	return f
}

func (f recordField) child(name string) recordField {
	child := recordField{name: name, problem: cmp.Or(f.problem, isMissing)}
	if f.name != "" {
		child.name = f.name + "." + name
	}
	parent, ok := f.typ.(*arrow.StructType)
	if !ok {
		return child
	}
	switch indexes := parent.FieldIndices(name); {
	case len(indexes) > 1:
		child.problem = isAmbiguous
	case len(indexes) == 1 && parent.Field(indexes[0]).Type.ID() != arrow.NULL: // that type has no values
		child.indexes = append(slices.Clone(f.indexes), indexes[0])
		child.typ = parent.Field(indexes[0]).Type
		child.problem = ""
	}
	return child
}

// needs returns f with a problem unless it has a fit type. want describes such types.
func (f recordField) needs(want string, fits func(arrow.DataType) bool) recordField {
	if f.problem == "" && !fits(f.typ) {
		f.problem = fmt.Sprintf("has the type %s, but must have %s", f.typ, want)
		f.unfit = true
	}
	return f
}

// usable returns f, or nil if it has a problem.
func (f recordField) usable() *recordField {
	if f.problem != "" {
		return nil
	}
	return &f
}

// existing returns f, or nil if it doesn't exist.
func (f recordField) existing() *recordField {
	if f.typ == nil {
		return nil
	}
	return &f
}

// A recordPlan has the fields of a record that a layout needs. A field is nil if the record has none that is of use.
type recordPlan struct {
	path, stats, numRecords, partitionValues *recordField

	demands []recordDemand
	gaps    []Gap
}

type recordDemand struct {
	min, max, nulls *recordField // of a data column
	value           *recordField // of a partition column
	lacksBounds     bool         // the column has no bounds, and not because the record was reduced
}

func planRecord(layout *Layout, record *arrow.Schema, o Options) *recordPlan {
	add := recordField{typ: arrow.StructOf(record.Fields()...)}
	if nested := add.find("add"); nested.problem != isMissing {
		add = nested
	}
	parsed := add.find("stats_parsed")
	if parsed.problem == isMissing {
		parsed = add
	}
	numRecords := parsed.find("numRecords").needs("an integer type", isInteger)
	partitionValues := add.find("partitionValues")
	if partitionValues.problem == isMissing {
		partitionValues = add.find("fileConstantValues", "partitionValues")
	}
	p := &recordPlan{
		path:            add.find("path").needs("a string type", isText).usable(),
		numRecords:      numRecords.usable(),
		partitionValues: partitionValues.needs("a map of strings", isTextMap).usable(),
		demands:         make([]recordDemand, len(layout.Demands)),
	}
	allTrust, _ := o.trust()
	for i, d := range layout.Demands {
		if d.Column.Partition {
			p.demands[i] = p.partitionColumn(d.Column, add)
			continue
		}
		p.stats = add.find("stats").needs("a string type", isText).usable()
		if p.numRecords == nil && p.stats != nil {
			continue // all statistics are read from the text
		}
		p.note(d.Column, numRecords)
		p.demands[i] = p.dataColumn(d, parsed)
		if nested, dotted := statsname.NestedBeside(layout.Table, d.Column); dotted && allTrust&OwnNulls == 0 {
			field := parsed.find("nullCount", d.Column.Physical[0])
			field.problem = "may belong to a field of " + nested + ": some writers join nested names with dots"
			p.note(d.Column, field) // NewBatch ignores these leaves: see withoutDotted
		}
	}
	return p
}

// note lists a field as a gap if it has a problem.
func (p *recordPlan) note(c *schema.Column, f recordField) {
	if f.problem == "" {
		return
	}
	renamed := !slices.Equal(c.Path, c.Physical) && strings.HasSuffix(f.name, strings.Join(c.Physical, "."))
	if f.problem == isMissing && renamed {
		f.problem += " (statistics go by the physical names of columns)"
	}
	p.gaps = append(p.gaps, Gap{Column: c, Field: f.name, Reason: f.problem})
}

// dataColumn finds the statistics of a column below stats_parsed.
func (p *recordPlan) dataColumn(d Demand, parsed recordField) recordDemand {
	c := d.Column
	least := parsed.find("minValues").find(c.Physical...).needs(valueTypeName(c), holdsValuesOf(c))
	greatest := parsed.find("maxValues").find(c.Physical...).needs(valueTypeName(c), holdsValuesOf(c))
	nulls := parsed.find("nullCount").find(c.Physical...).needs("an integer type", isInteger)
	ambiguous := least.problem == isAmbiguous || greatest.problem == isAmbiguous
	// A record without any bounds may have been reduced to what the layout demands. That is no excuse for a type that
	// seldom has bounds, because the complete record would look the same.
	hasBounds := parsed.find("minValues").existing() != nil || parsed.find("maxValues").existing() != nil
	expected := statsname.ExpectsBounds(c)
	lacksBounds := (hasBounds || !expected) && least.existing() == nil && greatest.existing() == nil
	if usable, _ := c.BoundsUsable(); usable && d.Bounds || ambiguous || lacksBounds && expected {
		p.note(c, least)
		p.note(c, greatest)
	}
	p.note(c, nulls)
	if ambiguous {
		return recordDemand{} // the null count alone might claim that all rows are NULL
	}
	return recordDemand{min: least.existing(), max: greatest.existing(), nulls: nulls.usable(), lacksBounds: lacksBounds}
}

// partitionColumn finds the typed values of a partition column.
func (p *recordPlan) partitionColumn(c *schema.Column, add recordField) recordDemand {
	value := add.find("partitionValues_parsed", c.Physical[0]).needs(valueTypeName(c), holdsValuesOf(c))
	switch {
	case p.partitionValues == nil:
		p.note(c, value)
	case c.Type.Kind == schema.Timestamp:
		return recordDemand{} // the text may lack a zone, and its parser may have assumed another one than Options.Zone
	}
	return recordDemand{value: value.usable()}
}

func isInteger(t arrow.DataType) bool { return arrow.IsInteger(t.ID()) }

func isTextMap(t arrow.DataType) bool {
	m, ok := t.(*arrow.MapType)
	return ok && isText(m.KeyType()) && isText(m.ItemType())
}

// valueTypeName names the best type for the values of a column.
func valueTypeName(c *schema.Column) string {
	if t, ok := ArrowType(c.Type); ok {
		return "a type such as " + t.String()
	}
	return "an ordered type"
}

// holdsValuesOf returns a function that reports whether an Arrow type can hold the values of a column, in its type or
// in one from which it was widened. Any other type may have rounded them: with too few digits, 1.239 becomes a maximum
// of 1.23.
func holdsValuesOf(c *schema.Column) func(arrow.DataType) bool {
	return func(t arrow.DataType) bool {
		if times, ok := t.(*arrow.TimestampType); ok && c.Partition && times.Unit < arrow.Microsecond {
			return false // unlike a bound, a partition value must be exact
		}
		return slices.ContainsFunc(c.StatisticsTypes(), func(of schema.Type) bool { return holdsValues(t, of) })
	}
}

func holdsValues(t arrow.DataType, of schema.Type) bool {
	switch of.Kind {
	case schema.Boolean:
		return t.ID() == arrow.BOOL
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return isInteger(t)
	case schema.Float:
		return t.ID() == arrow.FLOAT32 || t.ID() == arrow.FLOAT64
	case schema.Double:
		return t.ID() == arrow.FLOAT64
	case schema.Decimal:
		decimal, ok := t.(arrow.DecimalType)
		return ok && decimal.GetScale() >= int32(of.Scale)
	case schema.String, schema.Binary:
		return isText(t)
	case schema.Date:
		return t.ID() == arrow.DATE32 || t.ID() == arrow.DATE64
	case schema.Timestamp, schema.TimestampNTZ:
		// In Arrow, a timestamp with a zone is an instant, and one without is a local time in an unknown zone.
		times, ok := t.(*arrow.TimestampType)
		return ok && (times.TimeZone != "") == (of.Kind == schema.Timestamp)
	}
	return false
}
