package snappy

// A Cut is a place between two elements, at a multiple of [FragmentBytes]. The usual encoders never refer back across
// it, so decoding can begin there.
type Cut struct{ Src, Dst int }

// DecodePart decodes a part of a block until dst is full, and returns the cuts that it has passed. src has the
// elements from the start or from a cut on, which decompress to about length bytes. DecodePart fails if they refer to
// earlier ones. It doesn't notice damage behind the end of dst.
func DecodePart(dst, src []byte, length int) ([]Cut, error) {
	expected := int(int64(len(src)) * int64(len(dst)) / int64(max(length, len(dst), 1)))
	var parts lanes
	if assembly && parts.split(lane{dst: dst, src: src[:expected]}) {
		last := &parts[len(parts)-1]
		last.src = src[expected-len(last.src):]
		if cuts, valid := parts.fill(); valid {
			return cuts, nil
		}
	}
	whole := lane{dst: dst, src: src}
	var cuts []Cut
	if !whole.fill(len(dst), &cuts) {
		return nil, ErrCorrupt
	}
	return cuts, nil
}

// fill is like [lane.fill] for all lanes, which take turns within each fragment. Only the last one may have elements
// that don't fit.
func (all *lanes) fill() (joined []Cut, valid bool) {
	var cuts [len(all)][]Cut
	shortest := min(len(all[0].dst), len(all[1].dst), len(all[2].dst), len(all[3].dst))
	for end := 0; end < shortest; {
		end = min(end+FragmentBytes, shortest)
		round := *all
		for i := range round {
			round[i].dst = round[i].dst[:end]
		}
		if !round.takeTurns() {
			return nil, false
		}
		for i := range all {
			all[i].d, all[i].s = round[i].d, round[i].s
			if !all[i].fill(end, &cuts[i]) {
				return nil, false
			}
		}
	}
	var start Cut
	for i := range all {
		l := &all[i]
		if !l.fill(len(l.dst), &cuts[i]) {
			return nil, false
		}
		if exact := l.d == len(l.dst) && l.s == len(l.src); !exact && i < len(all)-1 {
			return nil, false
		}
		for _, c := range cuts[i] {
			joined = append(joined, Cut{Src: start.Src + c.Src, Dst: start.Dst + c.Dst})
		}
		start.Src += len(l.src)
		start.Dst += len(l.dst)
	}
	return joined, true
}

// fill decodes elements until they reach an index of dst, and appends the cuts on the way. It reports whether the
// elements are valid, and ignores whatever doesn't fit dst.
func (l *lane) fill(end int, cuts *[]Cut) bool {
	for l.s < len(l.src) && l.d < end {
		if assembly && l.d >= 64 {
			stop := l.d + min(end-l.d, FragmentBytes-l.d%FragmentBytes)
			l.d, l.s = elements(l.dst[:stop], l.src, &tags, l.d, l.s)
		}
		if l.d, l.s = next(l.dst, l.src, l.d, l.s); l.s == 0 {
			return false
		}
		if l.d%FragmentBytes == 0 && l.d <= len(l.dst) {
			*cuts = append(*cuts, Cut{Src: l.s, Dst: l.d})
		}
	}
	return l.d >= end
}

// BeginsFragment reports whether the first elements after a cut refer to nothing before it. If the encoder makes no
// fragments, they nearly always do.
func BeginsFragment(src []byte) bool {
	for made := 0; made < evidence && len(src) > 0; {
		length, offset, size := element(src)
		if size == 0 || offset > made {
			return false
		}
		src = src[size:]
		if offset == 0 {
			src = src[min(length, len(src)):]
		}
		made += min(length, evidence)
	}
	return true
}
