package keys

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// randomKeys returns slices of arrays with n keys, of which each column has up to kinds values. It also returns a text
// for each key that is equal for equal keys, and empty for those with a NULL.
func randomKeys(t *testing.T, random *rand.Rand, columns []*schema.Column, n, kinds int) ([]arrow.Array, []string) {
	offset := random.IntN(10)
	texts := make([]string, offset+n)
	null := make([]bool, len(texts))
	var arrays []arrow.Array
	for _, c := range columns {
		dataType, _ := colstats.ArrowType(c.Type)
		b := array.NewBuilder(memory.NewGoAllocator(), dataType)
		nullable := random.IntN(2) == 0
		for i := range texts {
			number := random.IntN(kinds) - kinds/2
			given := fmt.Sprint(number)
			texts[i] += given + ","
			switch {
			case nullable && random.IntN(20) == 0:
				given, null[i] = array.NullValueStr, true
			case hasFloats(c.Type) && number == 0 && random.IntN(2) == 0:
				given = "-0"
			case hasFloats(c.Type) && number == 1:
				given = "NaN"
			case c.Type.Kind == schema.String && number == 0:
				given = ""
			case c.Type.Kind == schema.String && number%2 == 0:
				given = strings.Repeat("long ", 20) + given
			}
			if c.Field.Char > 0 && given != array.NullValueStr {
				given += strings.Repeat(" ", random.IntN(3))
			}
			if err := b.AppendValueFromString(given); err != nil {
				t.Fatal(err)
			}
		}
		arrays = append(arrays, array.NewSlice(b.NewArray(), int64(offset), int64(offset+n)))
	}
	for i := range texts {
		if null[i] {
			texts[i] = ""
		}
	}
	return arrays, texts[offset:]
}

func TestASetNumbersKeysAsAMapDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	types := []string{"long", "integer", "short", "float", "double", "decimal(30,2)", "string", "char"}
	for range 200 {
		random.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })
		columns := columnsOf(t, types[:1+random.IntN(3)]...)
		kinds := []int{1, 4, 30, 5000}[random.IntN(4)]
		set := NewSet(columns, random.IntN(3)*300)
		if random.IntN(2) == 0 { // without tags, only the values tell keys apart
			set.table = table{slots: make([]uint32, 4*3*blockRows), numberMask: 1<<32 - 1, room: 4 * 3 * blockRows}
		}
		numbers := map[string]int32{"": None}
		for range 4 {
			arrays, texts := randomKeys(t, random, columns, random.IntN(3)*random.IntN(blockRows*3/2), kinds)
			known := make([]int32, len(texts))
			var matches []Match
			for i, text := range texts {
				var ok bool
				if known[i], ok = numbers[text]; !ok {
					known[i] = None
				}
				if known[i] != None {
					matches = append(matches, Match{int64(100 + i), known[i]})
				}
			}
			found := set.appendMatches(nil, arrays, func(i int) int64 { return 100 + int64(i) })
			if !slices.Equal(set.Find(arrays), known) || !slices.Equal(found, matches) {
				t.Fatalf("%v: the set finds other keys than the map", columns)
			}
			for i, got := range set.Add(arrays) {
				if _, ok := numbers[texts[i]]; !ok {
					numbers[texts[i]] = int32(len(numbers) - 1)
				}
				if got != numbers[texts[i]] {
					t.Fatalf("%v: key %q has the number %d, want %d", columns, texts[i], got, numbers[texts[i]])
				}
			}
		}
		if set.Len() != len(numbers)-1 {
			t.Fatalf("%v: %d keys, want %d", columns, set.Len(), len(numbers)-1)
		}
	}
}

// Numbers take a faster way into digests. A slip there would give different keys one digest, and a certain match.
func TestDigestsAreThoseOfTheEncodings(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	types := []string{"long", "integer", "short", "double"}
	for range 100 {
		chosen := make([]string, 1+random.IntN(4))
		for c := range chosen {
			chosen[c] = types[random.IntN(len(types))]
		}
		columns := columnsOf(t, chosen...)
		arrays, _ := randomKeys(t, random, columns, 50, 5000)
		for b := range blocksOf(columns, arrays) {
			for row, got := range b.digests() {
				want := digest{kind: nullKey}
				if b.hasKey(row) {
					want = digestOf(b.encode(row))
				}
				if got != want {
					t.Fatalf("%v: a key has the digest %v, want %v", chosen, got, want)
				}
			}
		}
	}
}

// The seed of the hashes is random, so no other test is sure to reach the end of the table.
func TestProbingWrapsAround(t *testing.T) {
	const hash = 1<<64 - 1
	table := newTable(2)
	last := table.home(hash)
	table.put(last, 0, 0) // a key with another tag
	if at, key := table.probe(last, hash); int(last) != len(table.slots)-1 || at != 0 || key != None {
		t.Errorf("slot %d leads to slot %d and key %d", last, at, key)
	}
}

// With random hashes, a key is half a slot from its home on average. The limit allows for any seed.
func TestEvenlySpacedKeysDoNotCrowdTheTable(t *testing.T) {
	const n = 50_000
	for shift := 0; shift < 48; shift += 4 {
		b := array.NewInt64Builder(memory.NewGoAllocator())
		for i := range int64(n) {
			b.Append(i << shift)
		}
		set := NewSet(columnsOf(t, "long"), n)
		set.Add([]arrow.Array{b.NewArray()})
		distance := 0
		for block := range set.blocks() {
			block.hash()
			for row := range int32(block.rows) {
				at, _ := set.slotOf(block, row)
				distance += (int(at) - int(set.table.home(block.hashes[row])) + 2*n) % (2 * n)
			}
		}
		if distance > 2*n {
			t.Errorf("multiples of 2^%d are %d slots from their homes", shift, distance/n)
		}
	}
}
