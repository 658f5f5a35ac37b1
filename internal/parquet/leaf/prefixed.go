package leaf

import "encoding/binary"

// prefixed decodes a page in DELTA_BYTE_ARRAY encoding, where a value is a prefix of the previous value and a suffix.
// A small page can stand for gigabytes, so its values are converted to PLAIN a few at a time.
type prefixed struct {
	// The values that are not converted yet.
	prefixLengths, suffixLengths []int64
	suffixes                     []byte

	previous []byte // the value before them; no longer than all suffixes together
	plain    []byte // the values that were converted last
	unread   int    // number of values in plain that the column has yet to read
}

// newPrefixed decodes the lengths of a page. Each list of lengths may take limit bytes.
func newPrefixed(src []byte, limit int) (*prefixed, error) {
	prefixLengths, src, err := deltas(src, limit/8)
	if err != nil {
		return nil, err
	}
	suffixLengths, src, err := deltas(src, limit/8)
	if err != nil {
		return nil, err
	}
	if len(prefixLengths) != len(suffixLengths) {
		return nil, corrupt("%d prefixes for %d values", len(prefixLengths), len(suffixLengths))
	}
	return &prefixed{prefixLengths: prefixLengths, suffixLengths: suffixLengths, suffixes: src}, nil
}

// convert replaces p.plain with the next values. It stops once they take the given bytes.
func (p *prefixed) convert(n *Node, bytes int) error {
	p.plain = p.plain[:0]
	for len(p.prefixLengths) > 0 && len(p.plain) < bytes {
		prefix, suffix := p.prefixLengths[0], p.suffixLengths[0]
		if prefix < 0 || prefix > int64(len(p.previous)) || suffix < 0 || suffix > int64(len(p.suffixes)) {
			return corrupt("a value with a prefix of %d bytes and a suffix of %d", prefix, suffix)
		}
		if n.Physical == ByteArray {
			p.plain = binary.LittleEndian.AppendUint32(p.plain, uint32(prefix+suffix))
		} else if prefix+suffix != int64(n.Width) {
			return corrupt("a value of %d bytes among values of %d", prefix+suffix, n.Width)
		}
		p.previous = append(p.previous[:prefix], p.suffixes[:suffix]...)
		p.plain = append(p.plain, p.previous...)
		p.unread++

		p.prefixLengths = p.prefixLengths[1:]
		p.suffixLengths = p.suffixLengths[1:]
		p.suffixes = p.suffixes[suffix:]
	}
	return nil
}

// prepareValues returns how many of the page's next n entries can be read at once. That is at least one, unless n is 0.
func (c *Column) prepareValues(n int) (int, error) {
	p := c.prefixed
	if p == nil || len(p.prefixLengths) == 0 || n == 0 {
		return n, nil
	}
	if p.unread == 0 {
		if err := p.convert(c.chunk.Node, min(c.lim.RunBytes, c.lim.MaxPageBytes)); err != nil {
			return 0, err
		}
		c.values = p.plain
	}
	return min(n, p.unread), nil
}
