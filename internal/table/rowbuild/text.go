package rowbuild

import (
	"bytes"
	"encoding/base64"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/schema"
)

// AddTexts appends a row with one text for each column. nulls marks the values that are NULL, and may be nil.
func (p *Builder) AddTexts(texts []string, nulls []bool) *Fault {
	if len(texts) != len(p.Root.Children) {
		return Faultf("expected %d values, but found %d", len(p.Root.Children), len(texts))
	}
	return p.tryRow(func() *Fault {
		for i, c := range p.Root.Children {
			var f *Fault
			if i < len(nulls) && nulls[i] {
				f = c.AppendMissing()
			} else {
				f = p.AppendText(c, BytesOf(texts[i]))
			}
			if f != nil {
				return f.In(c.Field.Name)
			}
		}
		p.Root.Len++
		return nil
	})
}

// AppendText appends a text that may not be UTF-8 to a column of any type.
func (p *Builder) AppendText(c *Column, text []byte) *Fault {
	switch {
	case c.Children != nil:
		return p.AppendJSON(c, text)
	case !utf8.Valid(text):
		return Faultf("%s is not valid UTF-8: convert the text, or use a binary column", Shown(text))
	}
	return p.text(c, text)
}

// text appends a text in UTF-8 to a column that is not nested.
func (p *Builder) text(c *Column, text []byte) *Fault {
	switch kind := c.Type.Kind; {
	case kind == schema.String:
		if !c.hasRoomFor(len(text)) && utf8.RuneCount(text) > c.MaxLength {
			return Faultf("the value has %d characters, and the column takes %d", utf8.RuneCount(text), c.MaxLength)
		}
		c.AppendBytes(text)
	case IsTime(kind):
		return c.appendTime(text, &p.Options)
	case IsInteger(kind) && len(text) > 4 && len(text) <= 8 && text[0] != '0' && bytes.HasSuffix(text, []byte(".000")):
		return Faultf("%s is ambiguous, because the point may separate thousands: write only digits", Shown(text))
	case IsNumber(kind):
		if f := p.checkZeros(c, text); f != nil {
			return f
		}
		return c.AppendNumber(text)
	case kind == schema.Binary:
		encoding := Base64Padded
		if !bytes.HasSuffix(text, []byte("=")) {
			encoding = base64Raw
		}
		data, err := encoding.AppendDecode(c.Data, text)
		if err != nil {
			return Faultf("expected base64, but found %s", Shown(text))
		}
		c.Data = data
		c.EndAt(len(data))
	case c.IsFlag:
		return c.appendFlag(text)
	case kind == schema.Boolean && bytes.EqualFold(text, []byte("true")):
		c.appendBits(1)
	case kind == schema.Boolean && bytes.EqualFold(text, []byte("false")):
		c.appendBits(0)
	default:
		return c.mismatch("the string " + Shown(text))
	}
	return nil
}

// hasRoomFor reports whether a column of strings takes every text of n bytes.
func (c *Column) hasRoomFor(n int) bool { return c.MaxLength == 0 || n <= c.MaxLength }

// Truth reads a boolean as people and databases write it.
func Truth(text string) (value, ok bool) {
	switch strings.ToLower(text) {
	case "true", "t", "yes", "y", "1":
		return true, true
	case "false", "f", "no", "n", "0":
		return false, true
	}
	return false, false
}

func (c *Column) appendFlag(text []byte) *Fault {
	value, ok := Truth(View(text))
	if !ok {
		return c.mismatch(Shown(text))
	}
	c.AppendBoolean(value)
	return nil
}

// hasLeadingZero reports whether a text begins like a postal code, such as 00501.
func hasLeadingZero(text []byte) bool { return len(text) > 1 && text[0] == '0' && text[1]-'0' <= 9 }

// checkZeros asks the caller about a text that may be a padded number or a code.
func (p *Builder) checkZeros(c *Column, text []byte) *Fault {
	if !hasLeadingZero(text) || p.Options.CheckZeros == nil || c.outermost == nil {
		return nil
	}
	if err := p.Options.CheckZeros(c.outermost.Field); err != nil {
		return Faultf("%s would lose its leading zeros: %v", Shown(text), err)
	}
	return nil
}

// Base64Padded is the encoding in which binary values are written. They are also read without the padding.
var Base64Padded, base64Raw = base64.StdEncoding.Strict(), base64.RawStdEncoding.Strict()

// mismatch reports a value of the wrong kind.
func (c *Column) mismatch(found string) *Fault {
	expected := timeForms[c.Type.Kind]
	switch kind := c.Type.Kind; {
	case kind == schema.Boolean:
		expected = "true or false"
	case IsNumber(kind):
		expected = "a number"
	case kind == schema.String:
		expected = "a string"
	case kind == schema.Binary:
		expected = "a string in base64"
	case kind == schema.Array:
		expected = "an array"
	case kind == schema.Struct, kind == schema.Map:
		expected = "an object"
	}
	return Faultf("expected %s, but found %s", expected, found)
}
