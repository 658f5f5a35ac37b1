package snappy

// Each element says where the next one begins, so the processor mostly waits while it decodes a block. But the usual
// encoders compress every 64 KiB by themselves, and such fragments can be decoded in turns, as lanes. Nothing marks the
// start of a fragment, so it is guessed. A wrong guess only costs time: lanes that are valid by themselves mean the
// same as their block.

const (
	// FragmentBytes is the decompressed size of a fragment.
	FragmentBytes = 64 << 10
	// laneMargin is how many bytes at the end of a lane are left to [lane.finish]. The assembly checks it before
	// every second element. An element advances by at most 64 bytes and touches 64, so the margin must be at least 128.
	//lint:ignore U1000 only the assembly uses it
	laneMargin = 160
	// evidence is how many decompressed bytes must not refer to earlier ones to count as the start of a fragment.
	evidence = 2 << 10
)

// lanes are the parts of a block. Four keep the processor busy.
type lanes [4]lane

// split divides a block, and reports whether it has found the starts of fragments.
func (all *lanes) split(block lane) bool {
	dst, src := block.dst, block.src
	if len(dst) < len(all)*FragmentBytes {
		return false
	}
	for i := range len(all) - 1 {
		fragments := (len(dst)/(len(all)-i) + FragmentBytes/2) / FragmentBytes
		d := fragments * FragmentBytes
		expected := int(int64(len(src)) * int64(d) / int64(len(dst)))
		doubt := expected / fragments / 16
		s := fragmentStart(src, expected-doubt, expected+2*doubt)
		if s < 0 {
			return false
		}
		all[i] = lane{dst: dst[:d], src: src[:s]}
		dst, src = dst[d:], src[s:]
	}
	all[len(all)-1] = lane{dst: dst, src: src}
	return true
}

// fragmentStart returns an index between from and to at which a fragment seems to start, or -1. No element needs to
// begin at from, because a wrong sequence of elements soon meets the right one.
func fragmentStart(src []byte, from, to int) int {
	start, made := from, 0
	afterLiteral := false
	for s := from; start < to && s < len(src); {
		length, offset, size := element(src[s:])
		switch {
		case size == 0 || length > evidence:
			s++
			start, made = s, 0
		case offset > made:
			s += size
			start, made = s, 0
		case offset > 0:
			s, made = s+size, made+length
		case afterLiteral: // within a fragment, they would be one
			start, made = s, 0
			fallthrough
		default:
			s, made = s+size+length, made+length
		}
		afterLiteral = offset == 0
		if made > evidence {
			return start
		}
	}
	return -1
}

// decode reports whether all lanes are valid.
func (all *lanes) decode() bool {
	if !all.takeTurns() {
		return false
	}
	for i := range all {
		if !all[i].finish() {
			return false
		}
	}
	return true
}

// takeTurns decodes the lanes until the shortest one nearly ends, or until rare elements turn out frequent. It reports
// whether the elements were valid.
func (all *lanes) takeTurns() bool {
	for stops := 0; stops < 64+all[0].d/128; stops++ {
		i := inTurns(all, &tags)
		if i < 0 {
			break
		}
		if !all[i].step() {
			return false
		}
	}
	return true
}
