//go:build linux

package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// advance tries the survivors on the tests that haven't met them yet.
func (s *study) advance(ctx context.Context) error {
	if err := s.checkOnly(); err != nil {
		return err
	}
	if err := copyCheckout(s.path("checkout")); err != nil {
		return err
	}
	var tests []*test
	for _, pkg := range s.testedPackages() {
		more, err := s.testsOf(ctx, pkg)
		if err != nil {
			return err
		}
		tests = append(tests, more...)
	}
	if s.named != nil && len(tests) == 0 {
		return fmt.Errorf("-run %s matches no test", s.named)
	}
	untraced := slices.DeleteFunc(slices.Clone(tests), func(t *test) bool { return t.Baseline.Outcome != "" })
	if err := s.traceAll(ctx, untraced); err != nil {
		return err
	}
	tests = slices.DeleteFunc(tests, func(t *test) bool {
		return t.Baseline.Outcome != passed || t.Baseline.Seconds > s.longest
	})
	slices.SortFunc(tests, byCost)
	log.Printf("running %d tests with mutants", len(tests))
	return s.forEach(ctx, tests, s.challenge)
}

// forEach starts the tests in their order.
func (s *study) forEach(ctx context.Context, tests []*test, f func(context.Context, *test) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(s.workers)
	for _, t := range tests {
		g.Go(func() error { return f(ctx, t) })
	}
	return g.Wait()
}

// traceAll traces some tests. That can take minutes, so it reports each tenth of them.
func (s *study) traceAll(ctx context.Context, tests []*test) error {
	const reports = 10
	log.Printf("running %d tests without mutants", len(tests))
	step := (len(tests) + reports - 1) / reports
	var finished atomic.Int64
	return s.forEach(ctx, tests, func(ctx context.Context, t *test) error {
		if err := s.trace(ctx, t); err != nil {
			return err
		}
		if n := int(finished.Add(1)); n%step == 0 {
			log.Printf("%d of %d tests have run without mutants", n, len(tests))
		}
		return nil
	})
}

// trace runs a test without mutants, to learn its cost and the mutants that can affect it. If the test fails, its other
// failures prove nothing.
func (s *study) trace(ctx context.Context, t *test) error {
	r, err := s.execute(ctx, t.Package, nil, baselineLimits, t.flags()...)
	if err != nil {
		return err
	}
	t.Baseline = r
	if r.Outcome == passed {
		return nil
	}
	s.revive(t)
	name := s.path("logs", t.Package, t.Name)
	log.Printf("%s %s without mutants, and is left out: see %s", t, r.Outcome, name)
	return writeFile(name, []byte(r.output))
}

// challenge runs a test with the survivors that can affect it.
func (s *study) challenge(ctx context.Context, t *test) error {
	ids := slices.DeleteFunc(s.living(t.Baseline.Differed), func(id int) bool {
		group, spared := t.Spared[id]
		return spared && group <= s.group || !s.isWanted(s.Mutants[id])
	})
	if err := s.try(ctx, t, s.groupsOf(ids)); err != nil {
		return err
	}
	left := len(s.living(ids))
	if left == len(ids) {
		return nil
	}
	log.Printf("%s (%.2f s) leaves %d of %d", t, t.Baseline.Seconds, left, len(ids))
	return s.trace(ctx, t) // the test must still pass without mutants
}

// groupsOf keeps the mutants of one line apart, because those often cancel each other.
func (s *study) groupsOf(ids []int) (groups [][]int) {
	for _, id := range ids {
		sharesLine := func(other int) bool { return bySite(s.Mutants[id], s.Mutants[other]) == 0 }
		fits := func(group []int) bool { return len(group) < s.group && !slices.ContainsFunc(group, sharesLine) }
		if i := slices.IndexFunc(groups, fits); i >= 0 {
			groups[i] = append(groups[i], id)
		} else {
			groups = append(groups, []int{id})
		}
	}
	return groups
}

// try runs a test with each group of mutants. A mutant is killed only by a run in which no other has changed a value.
func (s *study) try(ctx context.Context, t *test, groups [][]int) error {
	for len(groups) > 0 {
		on := s.living(groups[0])
		groups = groups[1:]
		if len(on) == 0 {
			continue
		}
		r, err := s.execute(ctx, t.Package, on, limitsAfter(t.Baseline), t.flags()...)
		if err != nil {
			return err
		}
		// One mutant may have kept the test away from the site of another.
		active, hidden := partition(on, r.Differed)
		switch {
		case len(active) == 0: // the test depends on chance
			continue
		case r.Outcome == passed:
			for _, id := range active {
				t.Spared[id] = len(active)
			}
		case len(active) == 1:
			if err := s.kill(active[0], t, r); err != nil {
				return err
			}
		default:
			groups = append(groups, divide(active, r)...)
		}
		groups = append(groups, hidden)
	}
	return nil
}

// divide splits a group that has failed. Quarters need as many runs as halves to find one culprit, and fewer to find
// many. An endless loop is costly to repeat, and the mutant that acted last has probably caused it.
func divide(ids []int, r result) (groups [][]int) {
	const parts = 4
	if r.Outcome == exceeded {
		var suspect []int
		suspect, ids = partition(ids, []int{r.last})
		groups = append(groups, suspect)
	}
	return slices.AppendSeq(groups, slices.Chunk(ids, (len(ids)+parts-1)/parts))
}

func partition(ids, set []int) (inside, outside []int) {
	for _, id := range ids {
		if slices.Contains(set, id) {
			inside = append(inside, id)
		} else {
			outside = append(outside, id)
		}
	}
	return inside, outside
}
