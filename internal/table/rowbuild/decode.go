package rowbuild

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding is the error for bytes that a decoder can't turn into a character.
var ErrEncoding = errors.New("the text is cut off inside a character, or has bytes that its encoding lacks")

// ToUTF8 returns a text in UTF-8. A byte order mark overrides the encoding, and is removed. With [encoding.Nop], other
// bytes pass unchecked. Reading fails with [ErrEncoding] where the decoder would replace bytes.
//
// ToUTF8 waits for the first bytes of the text. If they need no decoder, the text isn't copied on its way.
func ToUTF8(text io.Reader, from encoding.Encoding) io.Reader {
	const utf8Mark = "\ufeff"
	buffered := bufio.NewReaderSize(text, 64<<10) // the decoder asks for only 4 KiB at a time
	text = buffered
	switch head, err := buffered.Peek(len(utf8Mark)); {
	case err != nil: // Peek has taken the error
		text = io.MultiReader(bytes.NewReader(head), Failing{Err: err})
	case string(head) == utf8Mark:
		_, _ = buffered.Discard(len(head)) // they are buffered
		return buffered
	case from == encoding.Nop && head[0] < 0xfe: // the marks of UTF-16 are FE FF and FF FE
		return buffered
	}
	return transform.NewReader(text, exact{unicode.BOMOverride(from.NewDecoder())})
}

// Failing is a reader that has only an error.
type Failing struct{ Err error }

// Read implements [io.Reader].
func (f Failing) Read([]byte) (int, error) { return 0, f.Err }

// exact is a decoder that fails instead of inventing U+FFFD. Those of x/text have no such option.
type exact struct{ transform.Transformer }

const replacement = "\ufffd"

// replacements has U+FFFD in all encodings that have it: UTF-8, both orders of UTF-16, and GB 18030.
var replacements = []string{replacement, "\xfd\xff", "\xff\xfd", "\x84\x31\xa4\x37"}

// Transform implements [transform.Transformer].
func (e exact) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = e.Transformer.Transform(dst, src, atEOF)
	first := bytes.Index(dst[:nDst], []byte(replacement))
	if first < 0 {
		return nDst, nSrc, err
	}
	invented := bytes.Count(dst[:nDst], []byte(replacement))
	for _, spelling := range replacements {
		invented -= bytes.Count(src[:nSrc], []byte(spelling))
	}
	if invented > 0 {
		return first, nSrc, ErrEncoding
	}
	return nDst, nSrc, err
}
