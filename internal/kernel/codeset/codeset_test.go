package codeset

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// FuzzMatch compares the vector code and the Go code with the definition of a set.
func FuzzMatch(f *testing.F) {
	for _, n := range []uint32{1, 127, 128, 129, 730, 5000, 1 << 16, 1<<16 + 200} {
		for _, members := range []uint8{0, 1, 7, 100} {
			f.Add(uint64(n)+uint64(members), n, members)
		}
	}
	var s Set // each use must forget the one before
	f.Fuzz(func(t *testing.T, seed uint64, n uint32, members uint8) {
		r := rand.New(rand.NewPCG(seed, 1))
		n = 1 + (n-1)%(1<<17)
		codes := make([]uint32, 64+r.IntN(500))
		for i := range codes {
			codes[i] = r.Uint32N(n)
		}
		codes[0] = n - 1
		chosen := slices.Clone(codes[:min(len(codes), int(members))])
		if r.IntN(2) == 0 {
			slices.Sort(chosen)
		}
		s.Reset(int(n))
		for _, code := range chosen {
			s.Add(int(code))
		}
		want := bitset.New(len(codes))
		narrow := make([]uint16, len(codes))
		for i, code := range codes {
			bitset.SetIf(want, i, slices.Contains(chosen, code))
			narrow[i] = uint16(code)
		}
		checkMatch(t, &s, codes, want)
		if n <= 1<<16 {
			checkMatch(t, &s, narrow, want)
		}
	})
}

func checkMatch[T Code](t *testing.T, s *Set, codes []T, want []uint64) {
	const garbage = 0xcccc_cccc_cccc_cccc
	got := slices.Repeat([]uint64{garbage}, len(want)+1)
	Match(s, got[:len(want)], codes)
	if !slices.Equal(got[:len(want)], want) || got[len(want)] != garbage {
		t.Fatalf("codes %v: got %x, want %x", codes, got, want)
	}
	Match(s, got[:1], codes[:63]) // the vector code only takes whole words
	if got[0] != want[0]&bitset.Low(63) {
		t.Fatalf("63 of the codes %v: got %x, want %x", codes, got[0], want[0])
	}
}
