package unicode15

import (
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"testing"
	"unicode"
	"unicode/utf8"
)

// The checksums are those of Go 1.26. Spaces and control characters decide how paths are spelled and compared. They
// still come from package unicode, so this test notices a release of Go that changes them.
func TestClassesAreTheSameWithEveryGo(t *testing.T) {
	for _, tt := range []struct {
		name string
		has  func(rune) bool
		want uint32
	}{
		{"assigned", Has, 0x36e944f9},
		{"letters", MayBeLetter, 0x109a9c0c},
		{"digits", func(r rune) bool { return Has(r) && unicode.IsDigit(r) }, 0x63e27e36},
		{"printable", func(r rune) bool { return Has(r) && strconv.IsPrint(r) }, 0x49de62f9},
		{"spaces", unicode.IsSpace, 0xa0294637},
		{"controls", unicode.IsControl, 0x93d26f71},
	} {
		var members []byte
		for r := range unicode.MaxRune + 1 {
			if tt.has(r) {
				members = utf8.AppendRune(members, r)
			}
		}
		if got := crc32.ChecksumIEEE(members); got != tt.want {
			t.Errorf("%s: checksum %#x, want %#x", tt.name, got, tt.want)
		}
	}
}

func TestQuote(t *testing.T) {
	const want = `"é😀\U0001fae9\u20c1\xff\n\"'"`
	if got := Quote("é😀\U0001FAE9\u20C1\xff\n\"'"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		text := string(utf8.AppendRune([]byte{byte(random.Uint32())}, random.Int32N(0x20000)))
		quoted := Quote(text)
		if back, err := strconv.Unquote(quoted); err != nil || back != text {
			t.Fatalf("%+q comes back as %+q, %v", text, back, err)
		}
		if unicode.Version == "15.0.0" && quoted != strconv.Quote(text) {
			t.Fatalf("%q is quoted as %s", text, quoted)
		}
	}
}
