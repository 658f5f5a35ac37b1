package rowbuild

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// AddLine appends a line of JSON as a row, unless it is blank.
func (p *Builder) AddLine(s []byte) *Fault {
	switch i := jsonscan.Space(s, 0); {
	case i == len(s):
		return nil
	case s[i] == '[':
		return notJSON("it begins an array; write one object on each line")
	case s[i] != '{':
		return syntaxFault(s, i)
	}
	return p.tryRow(func() *Fault { return p.appendJSON(p.Root, s) })
}

func notJSON(why string) *Fault {
	return &Fault{Reason: "not a JSON object in UTF-8: " + why, Syntax: true}
}

func syntaxFault(s []byte, i int) *Fault {
	why := fmt.Sprintf("%s at byte %d", jsonscan.Unexpected(s, i), i+1)
	if i >= len(s) {
		why += "; an object must begin and end on one line"
	}
	return notJSON(why)
}

// AppendJSON appends a text that is one JSON value.
func (p *Builder) AppendJSON(c *Column, s []byte) *Fault {
	f := p.appendJSON(c, s)
	if f == nil {
		c.padFields()
	}
	return f
}

// appendJSON is like AppendJSON, but leaves the fields that objects lack short.
func (p *Builder) appendJSON(c *Column, s []byte) *Fault {
	p.depth = 0
	i, f := p.value(c, s, jsonscan.Space(s, 0))
	if f != nil {
		return f
	}
	if i = jsonscan.Space(s, i); i < len(s) {
		return notJSON(fmt.Sprintf("more text follows at byte %d; end each object with a line feed", i+1))
	}
	return nil
}

func (p *Builder) value(c *Column, s []byte, i int) (int, *Fault) {
	first := jsonscan.At(s, i)
	if c.open {
		if f := p.infer(c, s, i); f != nil {
			return i, f
		}
	}
	if c.inferred {
		if f := c.checkInferred(s, i); f != nil {
			return i, f
		}
	}
	switch kind := c.Type.Kind; {
	case kind == schema.Variant:
		return p.variant(c, s, i)
	case first == '"':
		text, end, f := p.string(s, i)
		if f != nil {
			return end, f
		}
		return end, p.text(c, text)
	case first == '{' && kind == schema.Struct:
		return p.object(c, s, i)
	case first == '{' && kind == schema.Map, first == '[' && (kind == schema.Array || kind == schema.Map):
		return p.list(c, s, i)
	case IsInteger(kind):
		if v, end := smallInteger(s, i); end > i && c.AppendInt(v) {
			return end, nil
		}
	}
	end := skipValue(s, i)
	if end < 0 {
		return i, syntaxFault(s, ^end)
	}
	switch text, kind := s[i:end], c.Type.Kind; {
	case first == 'n' && !c.Required:
		c.extendTo(c.Len+1, false)
		return end, nil
	case first == 'n':
		return end, c.AppendMissing()
	case first == '{':
		return end, c.mismatch("an object")
	case first == '[':
		return end, c.mismatch("an array")
	case first == 't' || first == 'f':
		if kind != schema.Boolean {
			return end, c.mismatch(string(text))
		}
		return end, p.text(c, text)
	case IsNumber(kind):
		return end, c.AppendNumber(text)
	case c.IsFlag:
		return end, c.appendFlag(text)
	case IsTime(kind) && p.Options.EpochUnit != 0:
		return end, c.appendTime(text, &p.Options)
	default:
		return end, c.mismatch("the number " + strings.Trim(Shown(text), `"`))
	}
}

// floatWords are what Python and Spark write for floats that JSON has no number for.
var floatWords = []string{"NaN", "Infinity", "-Infinity"}

// skipValue is like jsonscan.SkipValue. It also takes floatWords.
func skipValue(s []byte, i int) int {
	end := jsonscan.SkipValue(s, i, jsonscan.Plain, jsonscan.MaxDepth)
	if end < 0 {
		for _, word := range floatWords {
			if strings.HasPrefix(View(s[i:]), word) {
				return i + len(word)
			}
		}
	}
	return end
}

// smallInteger reads an integer of up to 18 digits. For any other value, end is i.
func smallInteger(s []byte, i int) (v int64, end int) {
	start := i
	if jsonscan.At(s, i) == '-' {
		start++
	}
	for end = start; end < len(s) && s[end]-'0' <= 9; end++ {
		v = v*10 + int64(s[end]-'0')
	}
	if n, next := end-start, jsonscan.At(s, end); n == 0 || n > 18 || n > 1 && s[start] == '0' || next == '.' ||
		next|0x20 == 'e' {
		return 0, i
	}
	if start > i {
		v = -v
	}
	return v, end
}

// string reads a string. Its characters are valid until the next call.
func (p *Builder) string(s []byte, i int) (text []byte, end int, f *Fault) {
	end, plain := jsonscan.SkipString(s, i, jsonscan.Plain)
	if end < 0 {
		return nil, i, syntaxFault(s, ^end)
	}
	text = s[i+1 : end-1]
	if plain {
		return text, end, nil
	}
	var broken bool
	if p.scratch, broken = jsonscan.Unescape(p.scratch[:0], text); broken {
		return nil, i, Faultf("the string %s has half a surrogate pair, which UTF-8 can't hold", Shown(text))
	}
	return p.scratch, end, nil
}

// key reads the key of a member and its colon.
func (p *Builder) key(s []byte, i int) (key []byte, end int, f *Fault) {
	if key, i, f = p.string(s, i); f != nil {
		return nil, i, f
	}
	if i = jsonscan.Space(s, i); jsonscan.At(s, i) != ':' {
		return nil, i, syntaxFault(s, i)
	}
	return key, i + 1, nil
}

// each calls item with the position of each member or element of the object or array at i.
func (p *Builder) each(s []byte, i int, item func(i int) (int, *Fault)) (_ int, f *Fault) {
	p.depth++
	if p.depth > jsonscan.MaxDepth {
		return i, notJSON(fmt.Sprintf("values nest deeper than the limit of %d levels", jsonscan.MaxDepth))
	}
	closing := s[i] + 2 // ']' is '[' + 2, '}' is '{' + 2
	if i = jsonscan.Space(s, i+1); jsonscan.At(s, i) != closing {
		for {
			if i, f = item(i); f != nil {
				return i, f
			}
			if i = jsonscan.Space(s, i); jsonscan.At(s, i) != ',' {
				break
			}
			i = jsonscan.Space(s, i+1)
		}
		if jsonscan.At(s, i) != closing {
			return i, syntaxFault(s, i)
		}
	}
	p.depth--
	return i + 1, nil
}

// object appends an object to a struct column.
func (p *Builder) object(c *Column, s []byte, i int) (int, *Fault) {
	next := 0 // keys mostly come in the order of the fields
	i, f := p.each(s, i, func(i int) (_ int, f *Fault) {
		if next < len(c.Children) && strings.HasPrefix(View(s[i:]), c.Children[next].key) {
			i += len(c.Children[next].key)
		} else {
			var key []byte
			if key, i, f = p.key(s, i); f != nil {
				return i, f
			}
			if next, f = p.find(c, key, jsonscan.At(s, jsonscan.Space(s, i)) == 'n'); f != nil {
				return i, f.In(strings.ToValidUTF8(string(key[:min(len(key), 100)]), ""))
			}
			if next < 0 {
				next = 0
				i = skipValue(s, jsonscan.Space(s, i))
				if i < 0 {
					return i, syntaxFault(s, ^i)
				}
				return i, nil
			}
		}
		child := c.Children[next]
		next++
		if child.Len > c.Len {
			return i, Faultf("the object has the key twice, perhaps in different letter cases").In(child.Field.Name)
		}
		child.padTo(c.Len)
		if i, f = p.value(child, s, jsonscan.Space(s, i)); f != nil {
			f.In(child.Field.Name)
		}
		return i, f
	})
	if f == nil && c == p.Root {
		f = p.leaveOutOptional()
	}
	for _, child := range c.required {
		if f == nil && child.Len <= c.Len {
			f = child.AppendMissing().In(child.Field.Name)
		}
	}
	c.Len++
	return i, f
}

// find returns the position of the field that a key names in any letter case, or -1 if the key is to be ignored.
func (p *Builder) find(c *Column, key []byte, isNull bool) (int, *Fault) {
	i, ok := c.byName[string(key)]
	if !ok {
		p.lower = appendLower(p.lower[:0], key)
		i, ok = c.byName[string(p.lower)]
	}
	switch {
	case ok:
		return i, nil
	case p.Options.IgnoreUnknown, p.Options.IgnoreUnknownNulls && isNull:
		return -1, nil
	case p.Options.AddColumns:
		return len(c.Children), p.addField(c, string(key))
	}
	return 0, Faultf("the table has no such column: add it to the table, or leave it out")
}

func appendLower(dst, text []byte) []byte {
	for _, c := range text {
		if c >= 0x80 {
			return bytes.ToLower(text)
		} else if c-'A' < 26 {
			c |= 0x20
		}
		dst = append(dst, c)
	}
	return dst
}

// leaveOutOptional notes which optional columns the current row lacks. All rows of a batch must agree on that.
func (p *Builder) leaveOutOptional() *Fault {
	for i, c := range p.optional {
		absent := c.Len <= p.Root.Len
		if p.Root.Len > 0 && absent != c.absent {
			return &Fault{Full: true}
		}
		p.optional[i].absent = absent
		if absent {
			c.padTo(p.Root.Len + 1)
		}
	}
	return nil
}

// list appends an array to a list column, or an object or an array of [key, value] pairs to a map column.
func (p *Builder) list(c *Column, s []byte, i int) (int, *Fault) {
	first := c.Children[0]
	last := c.Children[len(c.Children)-1]
	isObject := s[i] == '{'
	i, f := p.each(s, i, func(i int) (_ int, f *Fault) {
		if f = p.checkSize(1); f != nil {
			return i, f
		}
		if isObject {
			var key []byte
			if key, i, f = p.key(s, i); f == nil {
				f = p.text(first, key).In("key")
			}
			i = jsonscan.Space(s, i)
			if f != nil {
				return i, f
			}
		} else if c.Type.Kind == schema.Map {
			return p.pair(c, s, i)
		}
		i, f = p.value(last, s, i)
		return i, f.In(last.Field.Name)
	})
	if f == nil && c.Type.Kind == schema.Map {
		f = first.CheckDistinct(int(c.Offsets[c.Len]))
	}
	if f == nil {
		c.EndAt(first.Len)
	}
	return i, f
}

// pair appends [key, value] to the entries of a map. Keys that are nested have no other form.
func (p *Builder) pair(c *Column, s []byte, i int) (_ int, f *Fault) {
	n := 0
	if jsonscan.At(s, i) == '[' {
		i, f = p.each(s, i, func(i int) (_ int, f *Fault) {
			n++
			if n > 2 {
				return i, c.mismatch("an array")
			}
			i, f = p.value(c.Children[n-1], s, i)
			return i, f.In(c.Children[n-1].Field.Name)
		})
	}
	if f == nil && n != 2 {
		f = c.mismatch("an array")
	}
	return i, f
}

// CheckDistinct refuses equal values among the keys of a map, which start at the given position.
func (c *Column) CheckDistinct(from int) *Fault {
	if c.Len-from < 2 {
		return nil
	}
	c.padFields()
	seen := map[string]bool{}
	for i := from; i < c.Len; i++ {
		key := View(c.identity(i))
		if seen[key] && c.Type.Kind == schema.String {
			return Faultf("the map has the key %s twice", Shown(BytesOf(key)))
		} else if seen[key] {
			return Faultf("entry %d of the map has the key of an earlier one", i-from+1)
		}
		seen[key] = true
	}
	return nil
}
