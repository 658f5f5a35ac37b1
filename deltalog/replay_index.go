package deltalog

import "github.com/deltaskip/deltaskip/internal/delta/filehash"

// blockEntries is how many entries of a keyIndex are allocated together.
const blockEntries = 1 << 10

// A keyIndex is a hash table of the last action for each key. It takes most of the memory of a long log. A Go map would
// take up to twice as much, and copy its entries as it grows. The zero value is empty.
type keyIndex struct {
	blocks [][]keyEntry // all but the last are full
	len    int
	slots  []uint32 // the number of an entry from 1, or 0. Keys are hashes already, and collisions take the next slot

	// base has the entries that this index shares with earlier versions, and overrides. It may be nil, and has no base.
	base *keyIndex
}

type keyEntry struct {
	key filehash.Key
	at  place
}

func (x *keyIndex) entry(number uint32) *keyEntry {
	return &x.blocks[(number-1)/blockEntries][(number-1)%blockEntries]
}

// slot returns the slot of a key, or the free one that it would take.
func (x *keyIndex) slot(key filehash.Key) *uint32 {
	for i := key.Lo; ; i++ {
		slot := &x.slots[i&uint64(len(x.slots)-1)]
		if *slot == 0 || x.entry(*slot).key == key {
			return slot
		}
	}
}

func (x *keyIndex) get(key filehash.Key) (place, bool) {
	for ; x != nil; x = x.base {
		if x.len == 0 {
			continue
		}
		if number := *x.slot(key); number != 0 {
			return x.entry(number).at, true
		}
	}
	return place{}, false
}

func (x *keyIndex) put(e keyEntry) { x.replace(e) }

// replace sets an entry, and returns the place that its key had before, if any.
func (x *keyIndex) replace(e keyEntry) (old place, found bool) {
	if 2*x.len >= len(x.slots) { // at least half of the slots stay free
		x.slots = make([]uint32, max(2, 2*len(x.slots)))
		for number := uint32(1); int(number) <= x.len; number++ {
			*x.slot(x.entry(number).key) = number
		}
	}
	slot := x.slot(e.key)
	if *slot != 0 {
		old = x.entry(*slot).at
		*x.entry(*slot) = e
		return old, true
	}
	block := x.len / blockEntries
	if block == len(x.blocks) { // the first block grows, because most logs are short
		x.blocks = append(x.blocks, make([]keyEntry, 0, min(x.len, blockEntries)))
	}
	x.blocks[block] = append(x.blocks[block], e)
	x.len++
	*slot = uint32(x.len)
	return x.base.get(e.key)
}

// size returns the number of entries, including overridden ones. x may be nil.
func (x *keyIndex) size() int {
	if x == nil {
		return 0
	}
	return x.len + x.base.size()
}

// eachOwn visits the entries that aren't in the base. x may be nil.
func (x *keyIndex) eachOwn(visit func(keyEntry)) {
	if x == nil {
		return
	}
	for _, block := range x.blocks {
		for _, e := range block {
			visit(e)
		}
	}
}

// next returns the next version, like [layered.next].
func (x *keyIndex) next() *keyIndex {
	switch {
	case int64(x.len)*int64(x.len) <= int64(x.base.size()):
		next := &keyIndex{base: x.base}
		x.eachOwn(next.put)
		return next
	case x.base == nil:
		return &keyIndex{base: x}
	}
	merged := new(keyIndex)
	x.base.eachOwn(merged.put)
	x.eachOwn(merged.put)
	return &keyIndex{base: merged}
}
