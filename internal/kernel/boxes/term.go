package boxes

import "math/bits"

// A Term compares something, x, with the value of a row. It is x = value if both Lower and Upper are set.
type Term struct {
	Values *Column
	Axis   int  // terms with the same axis have the same x
	Lower  bool // the value is a lower limit: x >= value
	Upper  bool // the value is an upper limit: x <= value
	Strict bool // x must also differ from the value; not for x = value
}

// A Range has the codes from First up to End, without End.
type Range struct{ First, End int32 }

// Empty reports whether the range has no code.
func (r Range) Empty() bool { return r.First >= r.End }

// Len returns the number of codes. First must not be above End.
func (r Range) Len() int { return int(r.End - r.First) }

// has reports whether a range that isn't empty has a code.
func (r Range) has(code int32) bool { return uint32(code-r.First) < uint32(r.End-r.First) }

// All returns the codes of all values.
func (t *Term) All() Range { return Range{0, int32(t.Values.Len())} }

// Numbers returns the codes of the values for which the term holds for some x from lo to hi. With lo and hi exchanged,
// it returns those for which the term holds for every x.
func (t *Term) Numbers(lo, hi int64) Range {
	r := t.All()
	switch {
	case t.Upper && t.Strict:
		r.First = t.Values.upTo(lo)
	case t.Upper:
		r.First = t.Values.below(lo)
	}
	switch {
	case t.Lower && t.Upper && (r.First == r.End || t.Values.numbers[r.First] > hi): // as in Texts
		r.End = r.First
	case t.Lower && t.Strict:
		r.End = t.Values.below(hi)
	case t.Lower:
		r.End = t.Values.upTo(hi)
	}
	return r
}

// EachNumbers calls Numbers for up to 64 files, which have a bit each. It stores the range of file i in dst[i*stride],
// and returns the files whose range is not empty.
func (t *Term) EachNumbers(dst []Range, stride int, files uint64, lo, hi []int64) (left uint64) {
	for ; files != 0; files &= files - 1 {
		i := bits.TrailingZeros64(files)
		r := t.Numbers(lo[i], hi[i])
		dst[i*stride] = r
		left |= uint64(oneIf(r.First < r.End)) << i
	}
	return left
}

// Texts is like Numbers, for texts.
func (t *Term) Texts(lo, hi string) Range {
	r := t.All()
	if t.Upper {
		first, found := t.Values.search(lo)
		r.First = first + oneIf(found && t.Strict)
		if t.Lower && (first == r.End || t.Values.Text(first) > hi) { // most files have no key: save the second search
			return Range{}
		}
	}
	if t.Lower {
		end, found := t.Values.search(hi)
		r.End = end + oneIf(found && !t.Strict)
	}
	return r
}

// excludes reports whether no x is above a row's lower limit in t and below its upper limit in u.
func (t *Term) excludes(u *Term, row int32) bool {
	order, adjacent := t.Values.compare(t.Values.Code(row), u.Values, u.Values.Code(row))
	return order > 0 || order == 0 && (t.Strict || u.Strict) || adjacent && t.Strict && u.Strict
}
