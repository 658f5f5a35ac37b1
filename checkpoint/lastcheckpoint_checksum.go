package checkpoint

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// maxCanonical limits the paths of the canonical form, in bytes. Each value repeats its path, so they can be quadratic
// in the text.
const maxCanonical = 32 * maxChecked

var errLongCanonical = errors.New("the canonical form is too long")

// jsonChecksum computes the checksum of a JSON object, leaving out its member checksum (protocol, "JSON checksum").
// data must be valid JSON.
func jsonChecksum(data []byte) (string, error) {
	pairs, err := canonicalPairs(data)
	if err != nil {
		return "", err
	}
	return sumOfPairs(pairs), nil
}

// verifyChecksum returns an error unless a JSON object has the given checksum. data must be valid JSON.
func verifyChecksum(data []byte, checksum string) error {
	pairs, err := canonicalPairs(data)
	if errors.Is(err, errLongCanonical) { // it stays unchecked, like a long text
		return nil
	}
	if err != nil {
		return err
	}
	want := sumOfPairs(pairs)
	if checksum == want {
		return nil
	}
	// Spark sorts the whole texts instead of their paths. Element 10 of a list then comes before element 1.
	slices.SortFunc(pairs, func(a, b canonicalPair) int { return bytes.Compare(a.text, b.text) })
	if checksum == sumOfPairs(pairs) {
		return nil
	}
	return fmt.Errorf("its checksum is %s, not %s", want, checksum)
}

// canonicalPairs returns the scalars of a JSON object, sorted by path.
func canonicalPairs(data []byte) ([]canonicalPair, error) {
	c := canonicalizer{data: data}
	if err := c.value(make([]byte, 0, 256)); err != nil {
		return nil, err
	}
	slices.SortFunc(c.pairs, func(a, b canonicalPair) int { return bytes.Compare(a.path, b.path) })
	for i := 1; i < len(c.pairs); i++ {
		if path := c.pairs[i].path; bytes.Equal(path, c.pairs[i-1].path) {
			return nil, fmt.Errorf("%s appears twice", path)
		}
	}
	return c.pairs, nil
}

func sumOfPairs(pairs []canonicalPair) string {
	sum := md5.New()
	for i, p := range pairs {
		if i > 0 {
			sum.Write([]byte{','})
		}
		sum.Write(p.text)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// A canonicalPair is a scalar with its path. The text is path=value.
type canonicalPair struct{ text, path []byte }

// A canonicalizer lists the scalars of valid JSON in one pass. Spark's hints have a deeply nested schema, which
// [jsonscan.Object] would check again on each level.
type canonicalizer struct {
	data     []byte
	at       int
	pairs    []canonicalPair
	size     int    // of the paths of all values
	unquoted []byte // scratch
}

// next skips white space and separators, and returns the first byte of the next token.
func (c *canonicalizer) next() byte {
	c.at = jsonscan.Space(c.data, c.at)
	if b := c.data[c.at]; b == ',' || b == ':' {
		c.at = jsonscan.Space(c.data, c.at+1)
	}
	return c.data[c.at]
}

// value adds the pairs of the next value, which has the given path. It may overwrite the capacity of path.
func (c *canonicalizer) value(path []byte) error {
	c.size += len(path)
	if c.size > maxCanonical {
		return errLongCanonical
	}
	if b := c.next(); b == '{' || b == '[' {
		return c.children(path)
	}
	text, err := c.appendScalar(append(path, '='))
	if err != nil {
		return err
	}
	text = bytes.Clone(text)
	c.pairs = append(c.pairs, canonicalPair{text: text, path: text[:len(path)]})
	return nil
}

// children is value for an object or an array.
func (c *canonicalizer) children(path []byte) (err error) {
	isArray := c.data[c.at] == '['
	c.at++
	if len(path) > 0 {
		path = append(path, '+')
	}
	for i := int64(0); c.next() != '}' && c.next() != ']'; i++ {
		var child []byte
		if isArray {
			child = strconv.AppendInt(path, i, 10)
		} else if child, err = c.appendScalar(path); err != nil {
			return err
		}
		before := len(c.pairs)
		if err := c.value(child); err != nil {
			return err
		}
		if string(child) == `"checksum"` {
			c.pairs = c.pairs[:before]
		}
	}
	c.at++
	return nil
}

// appendScalar reads a key or a scalar, and appends its canonical form.
func (c *canonicalizer) appendScalar(dst []byte) (_ []byte, err error) {
	start := c.at
	if c.at, err = jsonscan.Value(c.data, start); err != nil {
		return nil, err
	}
	if c.data[start] != '"' {
		return append(dst, c.data[start:c.at]...), nil
	}
	c.unquoted, err = jsonscan.Unquote(c.unquoted[:0], c.data, start, c.at)
	return appendURLQuoted(dst, c.unquoted), err
}

// appendURLQuoted percent-encodes all bytes except unreserved ones, and puts the result in quotes.
func appendURLQuoted(dst, s []byte) []byte {
	dst = append(dst, '"')
	for _, c := range s {
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '.' ||
			c == '_' || c == '~' {
			dst = append(dst, c)
		} else {
			dst = fmt.Appendf(dst, "%%%02X", c)
		}
	}
	return append(dst, '"')
}
