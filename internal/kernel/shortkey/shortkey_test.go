package shortkey_test

import (
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip/internal/kernel/shortkey"
)

// Invariant 1. Most bytes are zero, so that strings differ only in their length, in one byte, or in what follows them.
func TestKeysAreExact(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	keys, texts := map[string]shortkey.Key{}, map[shortkey.Key]string{}
	for range 50_000 {
		var data [shortkey.Bytes]byte
		for range random.IntN(3) {
			data[random.IntN(len(data))] = 1 << random.IntN(8)
		}
		n := random.IntN(len(data))
		text, key := string(data[:n]), shortkey.Of(&data, n)
		if other, ok := keys[text]; ok && other != key || key == (shortkey.Key{}) {
			t.Fatalf("%q has the keys %x and %x", text, key, other)
		}
		if other, ok := texts[key]; ok && other != text {
			t.Fatalf("%q and %q have the same key", text, other)
		}
		keys[text], texts[key] = key, text
	}
}
