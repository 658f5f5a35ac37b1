package checkpoint

import (
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// An emitter writes one field of an action as JSON, from the columns below a node of the parquet schema.
type emitter struct {
	name     []byte // as JSON, with its colon
	node     *leaf.Node
	shape    shape
	first    *cursor    // any column below node: its levels show which values exist
	all      []*cursor  // all columns below node
	children []*emitter // fields of an object, the element of a list, key and value of a map

	again *leaf.Node   // the repeated node of a list or map
	stats *columnGroup // of a field stats: replaces a missing text
	text  []byte       // scratch: JSON made from stats, or the entries of a map

	sharedMaps map[string]map[string]*string // by their text; nil if each row needs a map of its own
}

type shape uint8

const (
	single shape = iota
	object
	list
	mapping
	statistics // the text of add.stats, or else JSON made from stats_parsed
)

// emitter builds the emitters of a node and of all nodes below, and adds their columns to the group. It leaves out
// nodes that have no JSON form in an action. stats replaces a missing text of statistics, and may be nil.
func (l *columnGroup) emitter(n *leaf.Node, stats *columnGroup) *emitter {
	e := &emitter{name: append(jsonscan.Quote(nil, n.Name), ':'), node: n}
	from := len(l.cursors)
	switch again := repeating(n); {
	case n.Leaf >= 0:
		l.cursors = append(l.cursors, &cursor{node: n})
	case again == nil:
		e.shape = object
		for _, c := range n.Children {
			if c.Repeated || parsedTwin(c) {
				continue
			}
			if child := l.emitter(c, nil); child != nil {
				e.children = append(e.children, child)
			}
		}
	case len(again.Children) == 2:
		e.shape, e.again = mapping, again
		for _, c := range again.Children {
			if c.Leaf < 0 || c.Repeated {
				l.cursors = l.cursors[:from]
				return nil
			}
			e.children = append(e.children, l.emitter(c, nil))
		}
	default:
		e.shape, e.again = list, again
		element := again
		if element.Leaf < 0 {
			element = again.Children[0]
		}
		if element.Leaf < 0 || element != again && element.Repeated {
			return nil
		}
		e.children = []*emitter{l.emitter(element, nil)}
	}
	if stats != nil {
		e.addStatistics(stats)
	}
	e.all = l.cursors[from:len(l.cursors):len(l.cursors)]
	if len(e.all) == 0 {
		return nil
	}
	e.first = e.all[0]
	return e
}

// parsedTwin reports whether a node repeats, as typed values, what another field of the action contains as text.
func parsedTwin(n *leaf.Node) bool {
	return n.Parent.Parent != nil && n.Parent.Parent.Parent == nil &&
		(n.Name == "stats_parsed" || n.Name == "partitionValues_parsed")
}

// addStatistics makes the field stats of an add use stats where its text is missing.
func (e *emitter) addStatistics(stats *columnGroup) {
	if stats.root == nil {
		return
	}
	for _, child := range e.children {
		if child.isStats() {
			child.shape, child.stats = statistics, stats
			return
		}
	}
	e.children = append(e.children, &emitter{name: []byte(`"stats":`), shape: statistics, stats: stats})
}

// repeating returns the repeated node below a list or map, or nil for a plain group. Old writers leave out the
// annotation of lists and maps, but no plain group has a repeated node as its only child.
func repeating(n *leaf.Node) *leaf.Node {
	if len(n.Children) != 1 || !n.Children[0].Repeated {
		return nil
	}
	again := n.Children[0]
	if again.Leaf < 0 && len(again.Children) != 1 && len(again.Children) != 2 {
		return nil
	}
	return again
}

// member appends the field with its name, or nothing if the field is null.
func (e *emitter) member(dst []byte) ([]byte, error) {
	from := len(dst)
	dst = append(dst, e.name...)
	start := len(dst)
	dst, err := e.value(dst)
	if len(dst) == start {
		dst = dst[:from]
	}
	return dst, err
}

// value appends the field's value in the current row, or nothing if the field is null. It advances all columns.
func (e *emitter) value(dst []byte) ([]byte, error) {
	if e.shape == statistics {
		return e.statistics(dst)
	}
	level, err := e.first.level()
	if err != nil {
		return dst, err
	}
	if level < e.node.Def {
		return dst, e.skipEntry()
	}
	switch e.shape {
	case object:
		return e.object(dst)
	case list:
		return e.list(dst, level)
	case mapping:
		return e.mapping(dst)
	}
	dst = e.first.appendJSON(dst)
	e.first.next()
	return dst, nil
}

// skipEntry advances all columns by one entry, which is what a null or an empty map takes.
func (e *emitter) skipEntry() error {
	for _, c := range e.all {
		if err := c.needEntry(); err != nil {
			return err
		}
		c.next()
	}
	return nil
}

func (e *emitter) object(dst []byte) ([]byte, error) {
	dst = append(dst, '{')
	start := len(dst)
	var err error
	for _, child := range e.children {
		if len(dst) > start && dst[len(dst)-1] != ',' {
			dst = append(dst, ',')
		}
		if dst, err = child.member(dst); err != nil {
			return dst, err
		}
	}
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, '}'), nil
}

func (e *emitter) list(dst []byte, level uint8) ([]byte, error) {
	dst = append(dst, '[')
	if level < e.again.Def {
		e.first.next()
		return append(dst, ']'), nil
	}
	for {
		var err error
		if dst, err = orNull(dst, e.children[0]); err != nil {
			return dst, err
		}
		again, err := e.first.repeats()
		if err != nil {
			return dst, err
		}
		if again < e.again.Rep {
			return append(dst, ']'), nil
		}
		dst = append(dst, ',')
	}
}

var errNullKey = corrupt("a map's key is null")

func (e *emitter) mapping(dst []byte) ([]byte, error) {
	dst = append(dst, '{')
	start := len(dst)
	err := e.eachEntry(func(key, value *emitter) (err error) {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		at := len(dst)
		if dst, err = key.value(dst); err != nil {
			return err
		}
		if len(dst) == at {
			return key.first.fail(errNullKey)
		}
		dst, err = orNull(append(dst, ':'), value)
		return err
	})
	return append(dst, '}'), err
}

// eachEntry calls consume for each entry of a map, once its level has shown that it isn't null.
func (e *emitter) eachEntry(consume func(key, value *emitter) error) error {
	if e.first.loadedLevel() < e.again.Def {
		return e.skipEntry()
	}
	key, value := e.children[0], e.children[1]
	for {
		if err := consume(key, value); err != nil {
			return err
		}
		again, err := key.first.repeats()
		if err != nil {
			return err
		}
		if too, err := value.first.repeats(); err != nil {
			return err
		} else if too != again {
			return value.first.fail(corrupt("not as many values as keys in a map"))
		}
		if again < e.again.Rep {
			return nil
		}
	}
}

// orNull appends the value of an element or entry, and writes null if there is none.
func orNull(dst []byte, e *emitter) ([]byte, error) {
	at := len(dst)
	dst, err := e.value(dst)
	if len(dst) == at {
		dst = append(dst, "null"...)
	}
	return dst, err
}

// statistics appends the statistics as a JSON string.
func (e *emitter) statistics(dst []byte) ([]byte, error) {
	text, err := e.statsText()
	if err != nil || text == nil {
		return dst, err
	}
	return jsonscan.Quote(dst, string(text)), nil
}

// isStats reports whether e is the field stats of an action.
func (e *emitter) isStats() bool {
	return string(e.name) == `"stats":` && (e.shape == single || e.shape == statistics)
}

// statsText returns the statistics of the current row: the text if there is one, else JSON made from the struct. It
// returns nil if there are none, or if they aren't a valid string. The result is valid until the next row is read.
func (e *emitter) statsText() (text []byte, err error) {
	there := false
	if c := e.first; c != nil {
		if there, err = c.there(); err != nil {
			return nil, err
		}
		if there && c.node.Physical == leaf.ByteArray && utf8.Valid(c.bytes()) {
			text = c.bytes()
		}
		c.next()
	}
	switch {
	case e.stats == nil:
		return text, nil
	case there:
		e.stats.behind++
		return text, nil
	}
	if err := e.stats.catchUp(); err != nil {
		return nil, err
	}
	e.text, err = e.stats.root.value(e.text[:0])
	if len(e.text) == 0 {
		return nil, err
	}
	return e.text, err
}
