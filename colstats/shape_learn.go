package colstats

import (
	"bytes"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/internal/jsonscan"
)

const (
	maxShapedDepth = 16
	// maxParts is the number of parts at which a reader forgets its shapes, to make room for those of the current texts.
	maxParts = 4096
	// Learning a shape takes as long as parsing ten texts. So a reader learns few shapes at once, and then one for every
	// textsPerShape texts.
	shapesAtOnce  = 4
	textsPerShape = 128
)

// learn remembers the shape of valid statistics.
func (r *reader) learn(text []byte, quote byte) {
	k := r.shapesFor(text, quote)
	if k == nil || len(r.dotted) > 0 || k.tries >= shapesAtOnce && k.texts < textsPerShape {
		return
	}
	k.tries, k.texts = k.tries+1, 0
	l := learner{reader: r, text: text, quote: []byte(`"`)}
	if quote != jsonscan.Plain {
		l.quote = []byte(`\"`)
		l.text = bytes.ReplaceAll(text, l.quote, []byte(`"`))
	}
	if fromFooter(text, 0, quote) || bytes.IndexByte(l.text, '\\') >= 0 || !l.object(0, r.statistics.wanted, nil, 0, maxShapedDepth) {
		return
	}
	l.part(len(l.text), beforeEnd)
	k.add(l.parts, l.values)
}

// add puts a shape into the tree.
func (k *shapes) add(parts []part, values []shapedValue) {
	if len(k.parts) >= maxParts {
		k.parts, k.values = k.parts[:0], k.values[:0]
	}
	for at := 0; at < len(k.parts); {
		p := &k.parts[at]
		if p.pattern == parts[0].pattern {
			if at, parts = at+1, parts[1:]; len(parts) == 0 {
				return // the shape is known, and the text had an unusual scalar
			}
			continue
		}
		if p.other == 0 {
			p.other = int64(len(k.parts) - at)
		}
		at += int(p.other)
	}
	parts[len(parts)-1].shape = int32(len(k.values))
	k.parts, k.values = append(k.parts, parts...), append(k.values, values)
	if len(k.marks) <= len(values) {
		k.marks = make([]int32, len(values)+1)
	}
}

// A learner finds the shape of a valid text.
type learner struct {
	*reader
	text   []byte // without escapes
	quote  []byte // as the original text spells it
	at     int    // where the next part begins
	parts  []part
	values []shapedValue
}

// errShapeless stops a learner.
var errShapeless = errors.New("an array, or a key that occurs twice")

// object adds an object that starts at i. keys are those that the reader needs: of n, or of the whole statistics if n is nil.
func (l *learner) object(i int, keys map[string]int, n *node, sd side, depth int) bool {
	if depth == 0 {
		return false
	}
	var seen []int
	_, err := jsonscan.Object(l.text, i, func(key []byte, from, to int) error {
		id, needed := keys[string(key)]
		if needed && slices.Contains(seen, id) || l.text[from] == '[' {
			return errShapeless
		}
		if needed {
			seen = append(seen, id)
		}
		value := shapedValue{side: sd}
		var child *node
		switch {
		case needed && n != nil:
			value.field = &n.fields[id]
			child = value.field.child
		case needed && id != numRecordsKey:
			needed, child, value.side = false, &l.root, side(id)
		}
		if l.text[from] == '{' {
			var inner map[string]int
			if child != nil {
				inner = child.objects[0].wanted
			}
			if !l.object(from, inner, child, value.side, depth-1) {
				return errShapeless
			}
			return nil
		}
		value.lead = l.scalar(from, to)
		if needed {
			l.parts[len(l.parts)-1].before |= marked
			l.values = append(l.values, value)
		}
		return nil
	})
	return err == nil
}

// scalar adds the part before the scalar l.text[from:to]. It returns how many bytes of the scalar the part includes.
func (l *learner) scalar(from, to int) (lead int) {
	switch c := l.text[from]; {
	case c == '"':
		l.part(from+1, beforeCharacters)
		l.at = to - 1
		return len(l.quote)
	case c == '-' || isDigit(c):
		l.part(from, beforeNumber)
		l.at = to
		return 0
	}
	l.part(to, beforePart) // true, false or null
	l.at = to
	return to - from
}

// part adds the text before l.text[end], as several parts if it is long.
func (l *learner) part(end int, before uint8) {
	for text := bytes.ReplaceAll(l.text[l.at:end], []byte(`"`), l.quote); len(text) > 0; {
		p := pattern{before: beforePart}
		p.size = int64(copy(p.text[:], text))
		p.mask = uint32(uint64(1)<<p.size - 1)
		if text = text[p.size:]; len(text) == 0 {
			p.before = before
		}
		l.parts = append(l.parts, part{pattern: p})
	}
}
