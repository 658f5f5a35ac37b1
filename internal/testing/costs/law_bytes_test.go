package costs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	gapBytes  = 128 << 10 // ranges that are at most so far apart share a request
	overshoot = 256       // a request may go on so far after its last page
	kib       = 1 << 10
	mib       = 1 << 20
)

// pages returns the pages of all steps.
func (p pass) pages() step {
	all := step{}
	for _, s := range p {
		maps.Copy(all, s)
	}
	return all
}

func (s step) bytes() (n int64) {
	for pg := range s {
		n += pg.bytes()
	}
	return n
}

// requests returns the ranges that hold the pages and the gaps between close ones, by file.
func (s step) requests() map[string][]span {
	pages := slices.SortedFunc(maps.Keys(s), func(a, b *page) int { return cmp.Compare(a.from, b.from) })
	files := map[string][]span{}
	for _, pg := range pages {
		name := s[pg].group.file
		spans := files[name]
		if last := len(spans) - 1; last >= 0 && pg.from-spans[last].to <= gapBytes {
			spans[last].to = pg.to + overshoot
			continue
		}
		files[name] = append(spans, span{pg.from, pg.to + overshoot})
	}
	return files
}

func totalBytes(files map[string][]span) (n int64) {
	for _, spans := range files {
		for _, s := range spans {
			n += s.bytes()
		}
	}
	return n
}

// covered returns how many bytes of a range some spans hold. A byte counts once for each span.
func covered(target span, spans []span) (n int64) {
	for _, s := range spans {
		n += s.overlap(target)
	}
	return n
}

// neededBytes returns the bytes of the needed pages and their gaps. Steps may or may not share their requests.
func neededBytes(passes []pass) (n int64) {
	for _, p := range passes {
		all := p.pages()
		apart := all.bytes()
		for _, s := range p {
			apart += totalBytes(s.requests()) - s.bytes()
		}
		n += max(apart, totalBytes(all.requests()))
	}
	return n
}

// checkBytes checks law 1, for each page and for the sum. Footers and page indexes don't count.
func (s *selection) checkBytes(passes []pass, responses map[string][]span) {
	if s.perByte > 0 {
		responses = withoutHedges(responses)
	}
	allowed := map[string][]span{}
	for _, p := range passes {
		for name, spans := range p.pages().requests() {
			allowed[name] = append(allowed[name], spans...)
		}
	}
	s.forbid("unneeded pages", func(c *chunk, pg *page) bool {
		return covered(pg.span, allowed[c.group.file]) < pg.bytes() &&
			slices.ContainsFunc(responses[c.group.file], func(r span) bool { return r.overlap(pg.span) > overshoot })
	})
	s.forbid("repeated pages", func(c *chunk, pg *page) bool {
		return wantedBytes(pg, responses[c.group.file]) > max(pg.bytes(), covered(pg.span, allowed[c.group.file]))
	})
	var received int64
	excess := map[string]int64{} // by leaf
	for _, g := range s.groups {
		for _, c := range g.chunks {
			n := covered(c.span, responses[g.file])
			received += n
			excess[c.leaf] += n - covered(c.span, allowed[g.file])
		}
	}
	// A step works on some rows at a time, so the pages of its other rows can be gaps, too.
	needed := neededBytes(passes)
	bound := needed + needed/10 + 2*gapBytes
	if !s.within("bytes", float64(received)/kib, float64(bound)/kib, fmt.Sprintf("KiB; %d are needed", needed/kib)) {
		maps.DeleteFunc(excess, func(_ string, n int64) bool { return n < gapBytes/2 })
		s.t.Log("excess bytes:", excess)
	}
}

// withoutHedges counts equal responses once. The last requests in the queue of a full line may be hedged, and the order
// of goroutines decides which. A line without a limit has no stragglers, so there every response counts.
func withoutHedges(responses map[string][]span) map[string][]span {
	distinct := map[string][]span{}
	for name, spans := range responses {
		for _, s := range spans {
			if !slices.Contains(distinct[name], s) {
				distinct[name] = append(distinct[name], s)
			}
		}
	}
	return distinct
}

// wantedBytes returns how many bytes of a page have arrived, without the bytes that may be a gap or an overshoot.
func wantedBytes(pg *page, responses []span) (n int64) {
	for _, r := range responses {
		isEdge := r.from == pg.from || r.to == pg.to || r.to == pg.to+overshoot
		mayBeGap := pg.bytes() <= gapBytes+overshoot && !isEdge
		if !mayBeGap {
			n += r.overlap(span{pg.from + overshoot, pg.to})
		}
	}
	return n
}

// forbid fails the test if some pages break a law, and names them.
func (s *selection) forbid(law string, breaks func(*chunk, *page) bool) {
	const shown = 6 // chunks, and pages of each
	var lines []string
	var bytes int64
	for _, g := range s.groups {
		for _, c := range g.chunks {
			var pages []string
			for i, pg := range c.pages {
				if !breaks(c, pg) {
					continue
				}
				bytes += pg.bytes()
				name := fmt.Sprint(i)
				if pg.isDictionary() {
					name = "dictionary"
				}
				pages = append(pages, name)
			}
			if n := len(pages); n > 0 && len(lines) < shown {
				lines = append(lines, fmt.Sprintf("%v: %d pages, first %v", c, n, pages[:min(n, shown)]))
			}
		}
	}
	if bytes > 0 {
		s.t.Errorf("law of bytes is broken by %s of %d bytes, such as\n%s", law, bytes, strings.Join(lines, "\n"))
	}
}
