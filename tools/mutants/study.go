//go:build linux

package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/deltaskip/deltaskip/tools/mutants/switches"
)

// A study is one draw, with all that is known about it. It is saved in its folder, so that a later run can continue it.
type study struct {
	Draw     string // the arguments that chose the mutants
	Possible int
	Mutants  []*mutant         // by ID
	Tests    map[string]*test  // by package:name
	Hashes   map[string]string // of the mutated files

	options
	mu    sync.Mutex // guards spent, and the killers of the mutants
	spent float64    // processor seconds in the tests of this run
}

// openStudy continues the study in the folder of the options, or draws a new one.
func openStudy(o options) (*study, error) {
	s := &study{options: o, Tests: map[string]*test{}, Hashes: map[string]string{}}
	if err := s.chooseFolder(); err != nil {
		return nil, err
	}
	saved, err := os.ReadFile(s.path("study.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return s, s.draw()
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(saved, s); err != nil {
		return nil, fmt.Errorf("%s: %w", s.path("study.json"), err)
	}
	if (len(o.targets) > 0 || o.count > 0 || o.errors) && s.Draw != o.drawArguments() {
		return nil, fmt.Errorf("%s has the draw %q: use another -work", s.work, s.Draw)
	}
	for file, before := range s.Hashes {
		if now, err := hashOf(file); err != nil || now != before {
			return nil, fmt.Errorf("%s has changed since the draw in %s: use another -work", file, s.work)
		}
	}
	return s, nil
}

func (o options) drawArguments() string {
	return fmt.Sprintf("-seed %s -count %d -errors=%t %s", o.seed, o.count, o.errors, strings.Join(o.targets, " "))
}

func (s *study) chooseFolder() (err error) {
	if s.work != "" {
		s.work, err = filepath.Abs(s.work)
		return err
	}
	s.work, err = os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	return os.Chmod(s.work, 0o755) // the tests may run as another user
}

func (s *study) path(elements ...string) string {
	return filepath.Join(s.work, filepath.Join(elements...))
}

func (s *study) scope() (scope, error) {
	if len(s.targets) == 0 {
		return changedScope(s.base)
	}
	return namedScope(s.targets)
}

func (s *study) draw() error {
	if entries, _ := os.ReadDir(s.work); len(entries) > 0 {
		return fmt.Errorf("%s has no study, and isn't empty: use another -work", s.work)
	}
	chosen, err := s.scope()
	if err != nil {
		return err
	}
	s.Mutants, err = shuffled(chosen, s.options)
	if err != nil || len(s.Mutants) == 0 {
		return err
	}
	s.Draw = s.drawArguments()
	s.Possible = len(s.Mutants)
	if s.count > 0 {
		s.Mutants = s.Mutants[:min(s.count, s.Possible)]
	}
	if len(s.Mutants) > switches.Max {
		return fmt.Errorf("found %d mutants: draw at most %d with -count", len(s.Mutants), switches.Max)
	}
	for _, m := range s.Mutants {
		s.Hashes[m.File], err = hashOf(m.File)
		if err != nil {
			return err
		}
	}
	return writeOverlay(s.work, s.Mutants)
}

func hashOf(file string) (string, error) {
	data, err := os.ReadFile(file)
	return fmt.Sprintf("%x", sha256.Sum256(data)), err
}

// close saves the study, and deletes the large files that each run makes again.
func (s *study) close() error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return errors.Join(
		writeFile(s.path("study.json"), data),
		os.RemoveAll(s.path("checkout")),
		os.RemoveAll(s.path("bin")))
}

// isWanted reports whether -only includes a mutant.
func (s *study) isWanted(m *mutant) bool {
	return s.only == "" || slices.ContainsFunc(strings.Fields(s.only), m.isNamedBy)
}

func (m *mutant) isNamedBy(word string) bool {
	return word == strconv.Itoa(m.ID) || strings.HasPrefix(m.File, word)
}

// checkOnly keeps a typo from looking like a run without survivors.
func (s *study) checkOnly() error {
	for word := range strings.FieldsSeq(s.only) {
		if !slices.ContainsFunc(s.Mutants, func(m *mutant) bool { return m.isNamedBy(word) }) {
			return fmt.Errorf("-only %s names no mutant: separate numbers or beginnings of paths by spaces", word)
		}
	}
	return nil
}

// living returns those of some mutants that no test has killed.
func (s *study) living(ids []int) []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(ids), func(id int) bool { return s.Mutants[id].Killer != "" })
}

// kill records a failure, and keeps the test's output.
func (s *study) kill(id int, t *test, r result) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Mutants[id].Killer != "" {
		return nil
	}
	s.Mutants[id].Killer = t.String()
	return writeFile(s.path("logs", strconv.Itoa(id)), fmt.Appendf(nil, "%s %s\n%s", t, r.Outcome, r.output))
}

// revive takes back the kills of a test.
func (s *study) revive(t *test) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.Mutants {
		if m.Killer == t.String() {
			m.Killer = ""
		}
	}
}
