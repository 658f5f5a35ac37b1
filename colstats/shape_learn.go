package colstats

import (
	"bytes"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/internal/value/jsonindex"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

const (
	maxShapedDepth = 16
	// maxSeparators is the number of separators at which a reader forgets its shapes, to make room for those of the
	// current texts.
	maxSeparators = 4096
)

// Learning a shape takes as long as parsing dozens of texts, and is wasted if no text has that shape again. So texts
// earn the credit for it. Each attempt costs four times the one before, up to a limit. If shapes never match, a reader
// ends up learning one text in 4,096.
const (
	parsedCredit   = 1
	familiarCredit = 32

	firstPrice     = 16
	dearestAttempt = 4
	highestPrice   = firstPrice << (2 * dearestAttempt)
)

func (k *shapes) earn(credit int) { k.credit = min(k.credit+credit, highestPrice) }

// A match saves at least the time of four comparisons that fail. If the failures outweigh that, no text is compared
// until the next one is learned.
const (
	missesPerMatch = 4
	maxMisses      = 256
)

// matched records that a text had a known shape.
func (k *shapes) matched() {
	k.earn(familiarCredit)
	k.missesLeft = min(k.missesLeft+missesPerMatch, maxMisses)
}

// learn remembers the shape of valid statistics, if there is credit for it.
func (r *reader) learn(text []byte, quote byte) {
	k := r.shapesFor(text, quote)
	if k == nil || len(r.dotted) > 0 {
		return
	}
	k.earn(parsedCredit)
	if k.credit < firstPrice<<(2*k.attempts) {
		return
	}
	k.credit = 0
	k.attempts = min(k.attempts+1, dearestAttempt)
	l := learner{reader: r, text: text, quote: []byte(`"`)}
	if quote != jsonscan.Plain {
		l.quote = []byte(`\"`)
		l.text = bytes.ReplaceAll(text, l.quote, []byte(`"`))
		if bytes.IndexByte(l.text, '\\') >= 0 {
			return
		}
	}
	if fromFooter(text, 0, quote) || !l.object(0, statisticsKeys, nil, 0, maxShapedDepth) {
		return
	}
	l.separator(len(l.text), beforeEnd)
	k.add(l.separators, l.values)
}

// add puts a shape into the tree.
func (k *shapes) add(separators []separator, values []shapedValue) {
	k.missesLeft = maxMisses
	if len(k.separators) >= maxSeparators {
		k.separators, k.values = k.separators[:0], k.values[:0]
	}
	for at := 0; at < len(k.separators); {
		p := &k.separators[at]
		if p.pattern == separators[0].pattern {
			at, separators = at+1, separators[1:]
			if len(separators) == 0 {
				return // the shape is known, and the text had an unusual scalar
			}
			continue
		}
		if p.other == 0 {
			p.other = int64(len(k.separators) - at)
		}
		at += int(p.other)
	}
	separators[len(separators)-1].shape = int32(len(k.values))
	k.separators, k.values = append(k.separators, separators...), append(k.values, values)
	if len(k.marks) <= len(values) {
		k.marks = make([]int32, len(values)+1)
	}
}

// A learner finds the shape of a valid text.
type learner struct {
	*reader
	text       []byte // with plain quotes
	quote      []byte // as the original text spells it
	at         int    // where the next separator begins
	separators []separator
	values     []shapedValue
}

// noKeys are the keys that the reader needs of an object without demanded columns.
var noKeys = jsonindex.NewKeys(nil)

// errShapeless stops a learner.
var errShapeless = errors.New("an array, or a key that occurs twice")

// object adds an object that starts at i. keys are those that the reader needs: of n, or of the whole statistics if n
// is nil.
func (l *learner) object(i int, keys *jsonindex.Keys, n *node, sd side, depth int) bool {
	if depth == 0 {
		return false
	}
	var seen []int
	_, err := jsonscan.Object(l.text, i, func(key []byte, from, to int) error {
		id, needed := keys.ID(key)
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
			needed = false
			child = &l.root
			value.side = side(id)
		}
		if l.text[from] == '{' {
			inner := noKeys
			if child != nil {
				inner = child.keys()
			}
			if !l.object(from, inner, child, value.side, depth-1) {
				return errShapeless
			}
			return nil
		}
		value.lead = l.scalar(from, to)
		if needed {
			l.separators[len(l.separators)-1].before |= marked
			l.values = append(l.values, value)
		}
		return nil
	})
	return err == nil
}

// scalar adds the separator before the scalar l.text[from:to]. It returns how many bytes of the scalar the separator
// includes.
func (l *learner) scalar(from, to int) (lead int) {
	switch c := l.text[from]; {
	case c == '"':
		l.separator(from+1, beforeCharacters)
		l.at = to - 1
		return len(l.quote)
	case c == '-' || valuetext.IsDigit(c):
		l.separator(from, beforeNumber)
		l.at = to
		return 0
	}
	l.separator(to, beforeSeparator) // true, false or null
	l.at = to
	return to - from
}

// separator adds the text before l.text[end], as several separators if it is long.
func (l *learner) separator(end int, before uint8) {
	for text := bytes.ReplaceAll(l.text[l.at:end], []byte(`"`), l.quote); len(text) > 0; {
		p := pattern{before: beforeSeparator}
		p.size = int64(copy(p.text[:], text))
		p.mask = uint32(uint64(1)<<p.size - 1)
		text = text[p.size:]
		if len(text) == 0 {
			p.before = before
		}
		l.separators = append(l.separators, separator{pattern: p})
	}
}
