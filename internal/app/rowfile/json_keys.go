package rowfile

import (
	"bytes"
	"slices"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// A keyFinder finds the keys of the objects in the JSON lines that are written to it. A schema can't show which keys
// no line has, or which have only null. The zero value works.
type keyFinder struct {
	enough    func(name string) bool // reports whether a key ends the search; may be nil
	hasEnough bool

	names []string // in order of appearance
	seen  map[string]bool
	rest  []byte // the start of the next line
}

// Write implements [io.Writer]. It never fails.
func (k *keyFinder) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if k.hasEnough {
			break
		}
		k.rest = append(k.rest, line...)
		if line[len(line)-1] == '\n' {
			k.search(k.rest)
			k.rest = k.rest[:0]
		}
	}
	return len(p), nil
}

// end searches a last line without a line feed, and returns the keys.
func (k *keyFinder) end() []string {
	k.search(k.rest)
	return k.names
}

// search adds the keys of a line. For a line that is no JSON object, the result has no meaning.
func (k *keyFinder) search(line []byte) {
	for i, depth := 0, 0; i < len(line); i++ {
		switch line[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			end, plain := jsonscan.SkipString(line, i, jsonscan.Plain)
			if end < 0 {
				return
			}
			if depth == 1 && jsonscan.At(line, jsonscan.Space(line, end)) == ':' {
				k.add(line[i+1:end-1], plain)
			}
			i = end - 1
		}
	}
}

// add adds a key, given the text between its quotes. plain says that it has no escapes.
func (k *keyFinder) add(text []byte, plain bool) {
	if !plain {
		text, _ = jsonscan.Unescape(nil, slices.Clip(text))
	}
	if k.seen[string(text)] {
		return
	}
	if k.seen == nil {
		k.seen = map[string]bool{}
	}
	name := string(text)
	k.seen[name] = true
	k.names = append(k.names, name)
	k.hasEnough = k.hasEnough || k.enough != nil && k.enough(name)
}
