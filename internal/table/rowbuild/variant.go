package rowbuild

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal"
	"github.com/apache/arrow-go/v18/parquet/variant"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// Arrow encodes and decodes variants. Its conversions from and to JSON round numbers and use the local time zone, so
// this file has its own.

// variant appends any JSON value to a variant column. As in Spark, null is a value there.
func (p *Builder) variant(c *Column, s []byte, i int) (int, *Fault) {
	var b variant.Builder
	p.moved = 0
	i, f := p.variantValue(&b, s, i)
	if f != nil {
		return i, f
	}
	v, err := b.Build()
	if err != nil {
		return i, variantFault(err)
	}
	c.Children[0].AppendBytes(v.Bytes())
	c.Children[1].AppendBytes(v.Metadata().Bytes())
	c.Len++
	return i, nil
}

// variantValue appends the JSON value at s[i] to a variant, and returns where it ends.
func (p *Builder) variantValue(b *variant.Builder, s []byte, i int) (int, *Fault) {
	first := jsonscan.At(s, i)
	switch first {
	case '{':
		return p.variantObject(b, s, i)
	case '[':
		return p.variantArray(b, s, i)
	case '"':
		text, end, f := p.string(s, i)
		if f != nil {
			return end, f
		}
		return end, variantFault(b.AppendString(View(text)))
	}
	end := skipValue(s, i)
	switch {
	case end < 0:
		return end, syntaxFault(s, ^end)
	case first == 'n':
		return end, variantFault(b.AppendNull())
	case first == 't' || first == 'f':
		return end, variantFault(b.AppendBool(first == 't'))
	}
	return end, appendVariantNumber(b, s[i:end])
}

func (p *Builder) variantObject(b *variant.Builder, s []byte, i int) (int, *Fault) {
	start := b.Offset()
	var fields []variant.FieldEntry
	field := func(i int) (int, *Fault) {
		key, i, f := p.key(s, i)
		if f != nil {
			return i, f
		}
		fields = append(fields, b.NextField(start, string(key)))
		return p.variantValue(b, s, jsonscan.Space(s, i))
	}
	end, f := p.each(s, i, field)
	if f != nil {
		return end, f
	}
	if err := b.FinishObject(start, fields); err != nil {
		return end, variantFault(err)
	}
	return end, p.checkMoved(b.Offset() - start)
}

func (p *Builder) variantArray(b *variant.Builder, s []byte, i int) (int, *Fault) {
	start := b.Offset()
	var offsets []int
	element := func(i int) (int, *Fault) {
		offsets = append(offsets, b.NextElement(start))
		return p.variantValue(b, s, i)
	}
	end, f := p.each(s, i, element)
	if f != nil {
		return end, f
	}
	if err := b.FinishArray(start, offsets); err != nil {
		return end, variantFault(err)
	}
	return end, p.checkMoved(b.Offset() - start)
}

// variantFault returns the fault for an error of Arrow's builder, or nil if there is none.
func variantFault(err error) *Fault {
	if err == nil {
		return nil
	}
	return Faultf("%v", err)
}

// checkMoved bounds the time for a variant. Arrow moves the contents of each object and array to put a header before
// them, so the time is the product of size and depth.
func (p *Builder) checkMoved(bytes int) *Fault {
	const levels = 64 // a value of the largest size may have about so many
	p.moved += int64(bytes)
	limit := levels * int64(max(p.Options.MaxLineBytes, 16<<20))
	if p.moved > limit && p.Options.MaxLineBytes > 0 { // structs have no limit
		return Faultf("the variant is too large for its depth: nest it less, or raise the limit MaxLineBytes")
	}
	return nil
}

// appendVariantNumber chooses the type as Spark's parse_json does: an integer, a decimal, or else a double.
func appendVariantNumber(b *variant.Builder, text []byte) *Fault {
	n, ok := ParseNumber(text)
	if ok && n.plain && n.fraction <= maxDigits {
		if v, ok := n.Int64(0); ok && n.fraction == 0 {
			return variantFault(b.AppendInt(v))
		}
		switch v, ok := n.Scaled(n.fraction, maxDigits); {
		case !ok:
		case n.fraction <= 9 && v.FitsInPrecision(9):
			return variantFault(b.AppendDecimal4(uint8(n.fraction), decimal.Decimal32(v.LowBits())))
		case n.fraction <= 18 && v.FitsInPrecision(18):
			return variantFault(b.AppendDecimal8(uint8(n.fraction), decimal.Decimal64(v.LowBits())))
		default:
			return variantFault(b.AppendDecimal16(uint8(n.fraction), v))
		}
	}
	double := Column{Type: schema.Type{Kind: schema.Double}, Width: 8}
	if f := double.AppendNumber(text); f != nil {
		return f
	}
	return variantFault(b.AppendFloat64(arrow.GetData[float64](double.Data)[0]))
}
