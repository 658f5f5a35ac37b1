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
			for i, step := range inGroup {
				readsSingleRows := i > 0
				cuts += step.divisibleChunks(readsSingleRows) * s.cutsOf(g, inGroup)
			}
		}
	}
	const (
		usualRequest = mib // half of the largest one
		indexes      = 2   // requests for the page indexes or the footer of a file
	)
	bound := ranges + cuts + neededBytes(passes)/usualRequest + int64(indexes*len(responses))
	details := fmt.Sprintf("for %d ranges and %d cuts", ranges, cuts)
	if !s.within("requests", float64(requests), float64(bound), details) {
		s.t.Logf("responses: %.2000s", fmt.Sprint(responses))
	}
}

// cutsOf returns how often a pass may cut a row group to limit its memory.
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

// divisibleChunks counts the chunks for which a cut may take another request. Only a step that reads single rows
// divides short chunks, and only between their pages.
func (s step) divisibleChunks(readsSingleRows bool) int64 {
	divisible := map[*chunk]bool{}
	for pg, c := range s {
		if c.bytes() > wholeChunk || readsSingleRows && pg.firstRow > 0 {
			divisible[c] = true
		}
	}
	return int64(len(divisible))
}
