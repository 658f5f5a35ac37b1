package rowbuild

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// A new column starts without a type, and gets that of its first value. Until a batch has the column, integers can
// still become doubles or decimals. Each change is noted in Builder.undo, because the rest of the line may be refused.
//
// An inferred type must not change a value. A bigint that a table declares reads "007" as 7. A bigint that
// an earlier line has suggested refuses it.

// openColumn returns a column without a type and without values.
func openColumn(name string) *Column {
	return &Column{
		Field: arrow.Field{Name: name, Nullable: true}, Type: schema.Type{Kind: schema.Void},
		open: true, inferred: true,
	}
}

// addField adds a field to a struct column.
func (p *Builder) addField(c *Column, name string) *Fault {
	switch {
	case name == "":
		return Faultf("a column needs a name, and the key is empty")
	case p.added >= p.Options.MaxColumns:
		return Faultf("there are more new columns than the limit MaxColumns of %d: "+
			"if keys are data, give their object a map or variant column", p.Options.MaxColumns)
	case p.Options.CheckName != nil:
		if err := p.Options.CheckName(name); err != nil {
			return Faultf("%v", err)
		}
	}
	c.add(openColumn(name))
	p.added++
	p.undo = append(p.undo, func() {
		c.Children = c.Children[:len(c.Children)-1]
		c.byName.remove(name)
		p.added--
	})
	return nil
}

// maxNewDepth limits the objects and arrays around a new value, including its row. A data file has at most 64 levels,
// and an array takes two. Without this limit, one line would fail its whole batch.
const maxNewDepth = 32

var bigInteger = schema.Type{Kind: schema.Decimal, Precision: maxDigits}

// infer gives an open column a type that fits the value at i, if there is one.
func (p *Builder) infer(c *Column, s []byte, i int) *Fault {
	if c.Type.Kind != schema.Void && c.Type.Kind != schema.Long {
		return nil
	}
	var t schema.Type
	switch jsonscan.At(s, i) {
	case 'n':
		return nil
	case 't', 'f':
		t.Kind = schema.Boolean
	case '"':
		t.Kind = schema.String
	case '{':
		t.Kind = schema.Struct
	case '[':
		t.Kind = schema.Array
	default:
		t = numberType(s, i)
	}
	switch {
	case c.Type.Kind == schema.Long:
		if t.Kind == schema.Double || t.Kind == schema.Decimal {
			return p.widen(c, t)
		}
		return nil
	case t.Kind.Container() && p.depth >= maxNewDepth:
		return Faultf("new columns nest deeper than the limit of %d levels: use a variant column", maxNewDepth)
	}
	c.setType(t)
	if t.Kind == schema.Array {
		c.Children = []*Column{openColumn("element")}
	}
	p.undo = append(p.undo, func() { c.setType(schema.Type{Kind: schema.Void}) })
	return p.checkSize(c.Len) // the NULLs before the value take memory from here on
}

func numberType(s []byte, i int) schema.Type {
	end := jsonscan.SkipNumber(s, i)
	if end < 0 || end-i > maxDigits+1 || strings.ContainsAny(View(s[i:end]), ".eE") {
		return schema.Type{Kind: schema.Double}
	}
	if _, err := strconv.ParseInt(View(s[i:end]), 10, 64); err == nil {
		return schema.Type{Kind: schema.Long}
	}
	return bigInteger
}

// widen turns the integers of a column into doubles or decimals.
func (p *Builder) widen(c *Column, t schema.Type) *Fault {
	integers := arrow.GetData[int64](c.Data)
	if t.Kind == schema.Double {
		if v := cmp.Or(c.lostInteger, firstBeyondDouble(integers)); v != 0 {
			return Faultf("the column has fractions, and the integer %d, which a double can't hold: "+
				"give it a decimal type", v)
		}
	}
	wide := Column{Type: t, Width: widths[t.Kind]}
	for _, v := range integers {
		if t.Kind == schema.Double {
			wide.AppendFloat(float64(v))
		} else {
			wide.AppendDecimal(decimal128.FromI64(v))
		}
	}
	old := *c
	c.Type = wide.Type
	c.Width = wide.Width
	c.Data = wide.Data
	p.undo = append(p.undo, func() {
		c.Type, c.Width = old.Type, old.Width
		c.Data = old.Data[:old.Width*min(len(integers), c.Len)]
	})
	return nil
}

// firstBeyondDouble returns the first integer that a double would change, or 0.
func firstBeyondDouble(integers []int64) int64 {
	for _, v := range integers {
		if -1<<53 <= v && v <= 1<<53 {
			continue
		}
		text := strconv.AppendInt(nil, v, 10)
		if n, _ := ParseNumber(text); !n.survivesDouble(text) {
			return v
		}
	}
	return 0
}

// rememberIntegers keeps what widen must know about the values at and below c, before they are dropped.
func (c *Column) rememberIntegers() {
	if c.open && c.Type.Kind == schema.Long && c.lostInteger == 0 {
		c.lostInteger = firstBeyondDouble(arrow.GetData[int64](c.Data))
	}
	for _, child := range c.Children {
		child.rememberIntegers()
	}
}

// SafeDigits is the number of decimal digits that a double always keeps.
const SafeDigits = 15

// Presume marks a column that is not nested, and whose type was inferred from only some rows. The column then refuses
// each JSON value that inference would refuse, or would choose another type for. [Writer.PutPlain] leaves its long
// numbers to the caller.
func (c *Column) Presume() {
	c.inferred = true
	c.presumed = true
}

// checkInferred refuses the value at i if the inferred type of its column would change it, or if it would change a
// presumed type.
func (c *Column) checkInferred(s []byte, i int) *Fault {
	if c.presumed && c.Type.Kind == schema.Long && jsonscan.At(s, i) != 'n' && numberType(s, i).Kind != schema.Long {
		return Faultf("the value is not a bigint")
	}
	isString := jsonscan.At(s, i) == '"'
	isDouble := c.Type.Kind == schema.Double
	if !isDouble && !(isString && (IsNumber(c.Type.Kind) || c.Type.Kind == schema.Boolean)) {
		return nil
	}
	end := skipValue(s, i)
	if end < 0 {
		return nil // the caller reports the syntax
	}
	text := s[i:end]
	if isString {
		if isDouble && slices.Contains(floatWords, View(text[1:len(text)-1])) { // as WriteJSON writes them
			return nil
		}
		return Faultf("earlier values make the column a %s, and this is the string %s: write all values alike, or "+
			"give the column a type", c.Type, Shown(text[1:len(text)-1]))
	}
	if n, ok := ParseNumber(text); ok && (len(text) > SafeDigits || !n.plain) && !n.survivesDouble(text) {
		return Faultf("a double can't hold %s exactly: give the column a decimal type, or the type double to round it",
			Shown(text))
	}
	return nil
}

// settle makes the types of new columns final.
func (p *Builder) settle() {
	for _, c := range p.Root.Children {
		c.settle()
	}
}

// settle makes the types at and below c final. Empty arrays and objects are values, so they need a type even if nothing
// shows the type of their contents. Like Spark, it then takes strings.
func (c *Column) settle() {
	text := schema.Type{Kind: schema.String}
	hasType := func(c *Column) bool { return c.Type.Kind != schema.Void }
	if c.Type.Kind == schema.Struct && len(c.Children) == 0 { // Parquet has no struct without fields
		c.setType(schema.Type{Kind: schema.Map})
		c.Children = []*Column{openColumn("key"), openColumn("value")}
		c.Children[0].Field.Nullable, c.Children[0].Required = false, true
	}
	unknown := !slices.ContainsFunc(c.Children, hasType)
	for _, child := range c.Children {
		if unknown {
			child.setType(text)
		}
		child.settle()
	}
	c.open = !hasType(c)
}
