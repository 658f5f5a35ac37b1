package datafile

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/parquet/variant"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/variants"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
	"github.com/deltaskip/deltaskip/schema"
)

// check returns an error about a row that breaks a rule. It skips the columns that the rows lack.
//
// Without rules, the rows are in the table already. Then it only refuses what a data file can't hold, so that rows with
// faults of other writers can still be moved, and the rows beside them deleted.
func (t *Table) check(r *storedRows, rules *rules) error {
	c := checker{newRows: rules != nil, sparkEnforces: rules != nil}
	for i, f := range t.columns {
		if r.columns[i] == nil {
			continue
		}
		if err := c.field(r.columns[i], f, nil); err != nil {
			return err.inField(f.Name)
		}
	}
	for k, p := range t.partitions {
		if err := checkPartition(r.columns[t.partitionColumns[k]], p); err != nil {
			return err.inField(p.Field.Name)
		}
	}
	if rules == nil {
		return nil
	}
	return t.checkConstraints(r, rules)
}

// A checker checks the rules that belong to the type of a column.
type checker struct {
	newRows bool
	// sparkEnforces is set for new rows, in fields that only have structs above them. There, Spark refuses a NULL in a
	// NOT NULL field even if the struct is NULL, and fails when it rewrites a file with such a row.
	sparkEnforces bool
}

// field checks the values of a field of the given structs, or of a column or of elements if parent is nil.
func (c checker) field(a arrow.Array, f *schema.Field, parent *array.Struct) *RowError {
	for i := 0; !f.Nullable && a.NullN() > 0 && i < a.Len(); i++ {
		switch {
		case a.IsValid(i):
		case parent == nil || parent.IsValid(i):
			return rowError(i, "the value is NULL, and the column is NOT NULL")
		case c.sparkEnforces:
			return rowError(i, "the struct around the column is NULL, and the column is NOT NULL")
		}
	}
	switch a := a.(type) {
	case *array.Decimal128:
		return checkPrecision(a, f.Type)
	case *array.String:
		if c.newRows {
			return checkStrings(a, f.MaxLength())
		}
	case *array.Struct:
		c.sparkEnforces = c.sparkEnforces && !datacolumn.IsSingleValue(f.Type)
		for i, child := range datacolumn.StoredFields(f.Type) {
			if err := c.field(a.Field(i), child, a); err != nil {
				return err.inField(child.Name)
			}
		}
		if c.newRows && datacolumn.IsVariant(f.Type) {
			return checkVariants(a)
		}
	case array.ListLike:
		c.sparkEnforces = false
		nested := f.Type.Nested
		elements := a.ListValues()
		name := "element"
		if m, ok := a.(*array.Map); ok {
			if err := c.field(m.Keys(), &schema.Field{Type: nested.Key, Varchar: nested.KeyLength}, nil); err != nil {
				return err.inList(a, "key")
			}
			elements, name = m.Items(), "value"
		}
		element := &schema.Field{Type: nested.Elem, Nullable: !nested.ElemNotNull, Varchar: nested.ElemLength}
		if err := c.field(elements, element, nil); err != nil {
			return err.inList(a, name)
		}
	}
	return nil
}

// declaresRules reports whether a type has a length or a NOT NULL below it.
func declaresRules(t schema.Type) bool {
	n := t.Nested
	return n != nil && !datacolumn.IsSingleValue(t) && (n.ElemNotNull || n.KeyLength > 0 || n.ElemLength > 0 ||
		declaresRules(n.Key) || declaresRules(n.Elem) || slices.ContainsFunc(n.Fields, func(f *schema.Field) bool {
		return !f.Nullable || f.MaxLength() > 0 || declaresRules(f.Type)
	}))
}

// checkPrecision checks that decimals have no more digits than their type. Arrow doesn't, and a data file has no room
// for them.
func checkPrecision(a *array.Decimal128, t schema.Type) *RowError {
	small := int64(1) // values of less than this size certainly fit
	for range min(t.Precision, 18) {
		small *= 10
	}
	for i, v := range a.Values() {
		if low := int64(v.LowBits()); v.HighBits() == low>>63 && uint64(low+small-1) < uint64(2*small-1) {
			continue
		}
		if a.IsValid(i) && !datacolumn.HasDigits(v, int(t.Precision)) {
			return rowError(i, "the value %s has too many digits for %s", decimalText(v, t), t)
		}
	}
	return nil
}

// checkStrings checks that strings are UTF-8, and that they have at most maxLength characters unless that is 0.
func checkStrings(a *array.String, maxLength int) *RowError {
	if a.Len() == 0 || maxLength == 0 && valuetext.IsASCII(a.ValueBytes()) {
		return nil
	}
	for i := range a.Len() {
		switch text := a.Value(i); {
		case a.IsNull(i):
		case !utf8.ValidString(text):
			return rowError(i, "the value %.40q is not valid UTF-8: repair it, or use a binary column", text)
		case maxLength > 0 && len(text) > maxLength && utf8.RuneCountInString(text) > maxLength:
			return rowError(i, "the value has %d characters, and the column takes %d",
				utf8.RuneCountInString(text), maxLength)
		}
	}
	return nil
}

// checkVariants checks the encoding of variants. Other readers fail on a whole query if one value is malformed.
func checkVariants(a *array.Struct) *RowError {
	values, dictionaries := a.Field(0).(*array.Binary), a.Field(1).(*array.Binary)
	var metadata variant.Metadata
	var parsed []byte // consecutive rows often have the same metadata
	for i := range a.Len() {
		if a.IsNull(i) {
			continue
		}
		var err error
		if parsed == nil || !bytes.Equal(parsed, dictionaries.Value(i)) {
			parsed = dictionaries.Value(i)
			metadata, err = variant.NewMetadata(parsed)
		}
		if err == nil {
			_, err = variants.Parse(metadata, values.Value(i))
		}
		if err != nil {
			return &RowError{Row: int64(i), Reason: "the value is not a valid variant", Err: err}
		}
	}
	return nil
}
