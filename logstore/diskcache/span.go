package diskcache

// A span is the bytes of a distant file from one offset to just before another.
type span struct{ from, to int64 }

func (s span) isEmpty() bool { return s.from >= s.to }

// widened returns the whole units that cover a span, in a file of some size.
func (s span) widened(unit, size int64) span {
	return span{s.from / unit * unit, min(roundUp(s.to, unit), size)}
}

// joined returns the span that covers s and a later one. Either may be empty.
func (s span) joined(later span) span {
	switch {
	case s.isEmpty():
		return later
	case later.isEmpty():
		return s
	}
	return span{s.from, later.to}
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }

// copyOverlap copies the bytes that two overlapping parts of a file have in common. Each comes with its offset.
func copyOverlap(dst []byte, dstAt int64, src []byte, srcAt int64) {
	from := max(dstAt, srcAt)
	copy(dst[from-dstAt:], src[from-srcAt:])
}
