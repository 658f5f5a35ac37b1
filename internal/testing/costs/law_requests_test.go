package costs

import "fmt"

// checkRequests checks law 4.
func (s *selection) checkRequests(passes []pass, responses map[string][]span) {
	if s.perByte > 0 {
		responses = withoutHedges(responses)
	}
	requests := 0
	for _, spans := range responses {
		requests += len(spans)
	}
	var ranges, cuts int64
	for _, p := range passes {
		for _, g := range s.groups {
			inGroup := p.in(g)
			ranges += inGroup.ranges(g.file)
			for _, step := range inGroup {
				cuts += step.longChunks() * s.cutsOf(g, inGroup)
			}
		}
	}
	const (
		usualRequest = mib // half of the largest one
		indexes      = 2   // requests for the page indexes or the footer of a file
	)
	bound := ranges + cuts + neededBytes(passes)/usualRequest + int64(indexes*len(responses))
	s.within("requests", float64(requests), float64(bound), fmt.Sprintf("for %d ranges and %d cuts", ranges, cuts))
}

// cutsOf returns how often a pass may cut a row group to limit its memory. Each cut divides the long chunks.
func (s *selection) cutsOf(g *rowGroup, p pass) int64 {
	const (
		pieceBytes     = 2 * mib
		pieceRows      = 16 << 10
		piecesOfWindow = 3
	)
	bytes := int64(pieceBytes)
	if s.aheadBytes > 0 {
		bytes = min(bytes, s.aheadBytes/piecesOfWindow)
	}
	var unpacked int64
	for pg := range p.pages() {
		unpacked += pg.unpacked
	}
	return 1 + max(p.pages().bytes()/bytes, unpacked/pieceBytes) + int64(len(g.rows)/pieceRows)
}

// ranges counts the runs of close pages in a file. A range that an earlier step has downloaded may divide a run.
func (p pass) ranges(file string) (n int64) {
	var earlier []span
	for _, s := range p {
		spans := s.requests()[file]
		n += int64(len(spans))
		for _, known := range earlier {
			if covered(known, spans) > 0 {
				n++
			}
		}
		earlier = append(earlier, spans...)
	}
	return n
}

// in returns the part of a pass that lies in a row group.
func (p pass) in(g *rowGroup) (part pass) {
	for _, s := range p {
		pages := step{}
		for pg, c := range s {
			if c.group == g {
				pages[pg] = c
			}
		}
		part = append(part, pages)
	}
	return part
}

// longChunks counts the chunks that are too long to be read whole.
func (s step) longChunks() int64 {
	long := map[*chunk]bool{}
	for _, c := range s {
		if c.bytes() > wholeChunk {
			long[c] = true
		}
	}
	return int64(len(long))
}
