package jsonindex

import (
	"bytes"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// Keys are the wanted keys of an object, each with an id. They are immutable.
//
// A hash of a key's last bytes rules out most other keys, without a search for where they begin.
type Keys struct {
	ids   map[string]int
	slots [256]uint8 // by hash: noKey, askMap, or firstKey plus an index into sole
	sole  []key
	hash  suffixHash
}

// A key is the only one with its hash.
type key struct {
	text string // with the opening quote
	id   int
}

// These are the contents of slots.
const (
	noKey = iota
	askMap
	firstKey
)

// NewKeys returns the keys of a map to their ids. The map must not change afterwards.
func NewKeys(ids map[string]int) *Keys {
	k := &Keys{ids: ids, hash: suffixHash{mask: ^uint64(0), factor: goldenRatio}, sole: make([]key, 0, len(ids))}
	for name := range ids {
		k.hash.mask &^= ^uint64(0) >> (8 * (1 + len(name)))
	}
	for name, id := range ids {
		if strings.Contains(name, `"`) {
			continue // it can only occur with an escape, and could match the end of several tokens
		}
		text := `"` + name
		slot := &k.slots[k.hash.before([]byte(text), len(text))]
		if *slot != noKey || firstKey+len(k.sole) == len(k.slots) {
			*slot = askMap
			continue
		}
		*slot = uint8(firstKey + len(k.sole))
		k.sole = append(k.sole, key{text: text, id: id})
	}
	return k
}

// ID returns the id of a key, which has neither quotes nor escapes.
func (k *Keys) ID(name []byte) (id int, wanted bool) {
	id, wanted = k.ids[string(name)]
	return id, wanted
}

const (
	wordBytes   = 8
	goldenRatio = 0x9e3779b97f4a7c15
)

// A suffixHash is a multiplicative hash of the last bytes of a key.
type suffixHash struct {
	mask   uint64 // the bytes of a word that the shortest key fills, with its opening quote
	factor uint64 // a constant would be loaded again for each key
}

func (h suffixHash) ofWord(w uint64) uint8 { return uint8(w & h.mask * h.factor >> 56) }

// before hashes the bytes before s[end].
func (h suffixHash) before(s []byte, end int) uint8 {
	var w uint64
	if end >= wordBytes {
		w = jsonscan.Load(s, end-wordBytes)
	} else {
		for _, c := range s[:end] {
			w = w>>8 | uint64(c)<<56
		}
	}
	return h.ofWord(w)
}

// endingAt returns the id of the key whose closing quote starts at s[end]. The key has no escapes.
func (k *Keys) endingAt(s []byte, end int) (id int, wanted bool) {
	switch slot := k.slots[k.hash.before(s, end)]; slot {
	case noKey:
		return 0, false
	case askMap:
		return k.ID(s[bytes.LastIndexByte(s[:end], '"')+1 : end])
	default:
		only := &k.sole[slot-firstKey]
		start := end - len(only.text)
		return only.id, start >= 0 && string(s[start:end]) == only.text
	}
}

// escaped returns the id of a key with escapes. A key with half a surrogate pair is never wanted.
func (k *Keys) escaped(text []byte) (id int, wanted bool) {
	var scratch [128]byte
	name, broken := jsonscan.Unescape(scratch[:0], text)
	if broken {
		return 0, false
	}
	return k.ID(name)
}
