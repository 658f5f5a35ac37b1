package rowbuild

import (
	"bytes"
	"fmt"
	"slices"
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
	s = slices.Clip(s) // the caller may be writing the bytes after it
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

// value appends the value at i, which may follow white space. A plain value that fits its column changes no type, so it
// needs no other checks.
func (p *Builder) value(c *Column, s []byte, i int) (int, *Fault) {
	switch kind, first := c.Type.Kind, jsonscan.At(s, i); {
	case first == '"' && kind == schema.String:
		end, isPlain := jsonscan.SkipString(s, i, jsonscan.Plain)
		if isPlain && c.hasRoomFor(end-i-len(`""`)) {
			c.appendShort(s[i+1 : end-1])
			return end, nil
		}
	case first == '"' && IsTime(kind):
		if v, end := c.plainTime(s, i+1); jsonscan.At(s, end) == '"' {
			c.appendBits(v)
			return end + 1, nil
		}
	case IsInteger(kind):
		if v, end := c.plainInteger(s, i); endsNumber(s, end) {
			c.appendBits(v)
			return end, nil
		}
	case IsNumber(kind):
		if v, end := c.plainFraction(s, i); endsNumber(s, end) && (!c.inferred || end-i <= SafeDigits) {
			c.appendBits(v)
			return end, nil
		}
	case kind == schema.Boolean:
		if v, end := c.plainBoolean(s, i); end != notPlain {
			c.appendBits(v)
			return end, nil
		}
	}
	return p.anyValue(c, s, jsonscan.Space(s, i))
}

// endsNumber reports whether a plain number that ends at a position is all of the JSON number.
func endsNumber(s []byte, end int) bool {
	return uint(end) < uint(len(s)) && s[end] != '.' && s[end]|0x20 != 'e'
}

// anyValue appends the value at i, or explains what is wrong with it.
func (p *Builder) anyValue(c *Column, s []byte, i int) (int, *Fault) {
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
	case kind == schema.String && p.Options.LiteralsAsText && !c.inferred:
		return end, p.text(c, text)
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

// enter begins the object or array at i. It returns the position of its first item, if it has one.
func (p *Builder) enter(s []byte, i int) (_ int, hasItem bool, _ *Fault) {
	p.depth++
	if p.depth > jsonscan.MaxDepth {
		return i, false, notJSON(fmt.Sprintf("values nest deeper than the limit of %d levels", jsonscan.MaxDepth))
	}
	first := jsonscan.Space(s, i+1)
	return first, jsonscan.At(s, first) != closing(s[i]), nil
}

// closing returns the bracket that closes an object or an array. ']' is '[' + 2, and '}' is '{' + 2.
func closing(opening byte) byte { return opening + 2 }

// nextItem takes the position after an item. It returns the position after the comma, or that of the closing bracket.
func nextItem(s []byte, i int) (_ int, hasItem bool) {
	for ; i < len(s); i++ {
		switch s[i] {
		case ',':
			return i + 1, true
		case ' ', '\t', '\n', '\r':
		default:
			return i, false
		}
	}
	return i, false
}

// leave ends an object or an array, whose closing bracket must be at i.
func (p *Builder) leave(s []byte, i int, opening byte) (int, *Fault) {
	if jsonscan.At(s, i) != closing(opening) {
		return i, syntaxFault(s, i)
	}
	p.depth--
	return i + 1, nil
}

// each calls item with the position of each member or element of the object or array at i.
func (p *Builder) each(s []byte, i int, item func(i int) (int, *Fault)) (int, *Fault) {
	opening := s[i]
	i, hasItem, f := p.enter(s, i)
	if f != nil {
		return i, f
	}
	for ; hasItem; i, hasItem = nextItem(s, i) {
		if i, f = item(jsonscan.Space(s, i)); f != nil {
			return i, f
		}
	}
	return p.leave(s, i, opening)
}

// object appends an object to a struct column.
func (p *Builder) object(c *Column, s []byte, i int) (int, *Fault) {
	i, f := p.members(c, s, i)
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

// members appends the values of an object to the fields of a struct column. Most values pass through its loop, so it
// doesn't use each, which costs a call for each item.
func (p *Builder) members(c *Column, s []byte, i int) (int, *Fault) {
	i, hasItem, f := p.enter(s, i)
	if f != nil {
		return i, f
	}
	for next := 0; hasItem; i, hasItem = nextItem(s, i) { // keys mostly come in the order of the fields
		if next < len(c.Children) && c.Children[next].hasKey(s[i:]) {
			i += len(c.Children[next].key)
		} else if next, i, f = p.field(c, s, i); f != nil {
			return i, f
		} else if next < 0 {
			next = 0
			if i = skipValue(s, i); i < 0 {
				return i, syntaxFault(s, ^i)
			}
			continue
		}
		child := c.Children[next]
		next++
		if child.Len > c.Len {
			return i, Faultf("the object has the key twice, perhaps in different letter cases").In(child.Field.Name)
		}
		child.padTo(c.Len)
		if i, f = p.value(child, s, i); f != nil {
			return i, f.In(child.Field.Name)
		}
	}
	return p.leave(s, i, '{')
}

// hasKey reports whether a text begins with the key by which the field was named last.
func (c *Column) hasKey(text []byte) bool { return len(c.key) > 0 && bytes.HasPrefix(text, c.key) }

// field reads the key after position i, and its colon. It returns the result of find, and the position of the value.
func (p *Builder) field(c *Column, s []byte, i int) (k, end int, f *Fault) {
	key, end, f := p.key(s, jsonscan.Space(s, i))
	if f != nil {
		return 0, end, f
	}
	end = jsonscan.Space(s, end)
	if k, f = p.find(c, key, jsonscan.At(s, end) == 'n'); f != nil {
		return 0, end, f.In(strings.ToValidUTF8(string(key[:min(len(key), 100)]), ""))
	}
	if c == p.Root && p.onKey != nil && (k < 0 || len(c.Children[k].key) == 0) {
		p.onKey(key)
	}
	if k >= 0 {
		child := c.Children[k]
		child.key = append(child.key[:0], s[i:end]...)
	}
	return k, end, nil
}

// WatchKeys makes the builder report the keys of the lines from now on, because a schema can't show which keys no line
// has. watch gets each key that is ignored, and the first key for each column. A key is valid during the call.
func (p *Builder) WatchKeys(watch func(key []byte)) {
	p.onKey = watch
	for _, c := range p.Root.Children {
		c.key = nil
	}
}

// find returns the position of the field that a key names, or -1 if the key is to be ignored.
func (p *Builder) find(c *Column, key []byte, isNull bool) (int, *Fault) {
	i, ok := c.byName[string(key)] // most keys are in lower case
	if !ok {
		i, ok = c.byName.Find(View(key))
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
