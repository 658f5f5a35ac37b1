package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// spellings has folders as adds spell them, and as a careless remove may.
var spellings = [][2]string{
	{"p=New%20York/", "p=New York/"}, {"p=Z%C3%BCrich/", "p=Z%c3%bcrich/"}, {"p=a*b/", "p=a%2Ab/"}, {"p%3D1/", "p=1/"},
}

// A fragileStory is a random course of a table with fragile files.
type fragileStory struct {
	*table
	r          *rand.Rand
	hasVectors bool
	routes     []route
	waiting    []begun

	missed     map[string]bool // the ids of the files that the next checkpoint of the careless writer drops
	dropped    map[string]bool // the ids of the files that the careless writer has dropped
	everMissed map[string]bool
	lastMiss   int64
	refusals   int
	commits    int
}

func TestNoMissedFileComesBack(t *testing.T) {
	var refusals, commits int
	for _, seed := range shareOfSeeds(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 2))
			s := &fragileStory{r: r, hasVectors: r.IntN(3) > 0}
			s.table = newTable(t, s.hasVectors)
			s.missed, s.dropped, s.everMissed = map[string]bool{}, map[string]bool{}, map[string]bool{}
			// The small limits make the table forget removes.
			o := deltaskip.Options{MaxCacheBytes: pick[int64](r, 0, 0, 8<<10, -1)}
			o.OnError = func(error) {} // checksum files count the files that the careless writer drops
			s.routes = newRoutes(s.table, s.store, o)
			steps := []func(){
				s.add, s.add, s.remove, s.miss, s.miss, s.dropMissed, s.keepMissed, s.checksum,
				s.begin, s.begin, s.begin, s.commit, s.commit, s.commit,
			}
			for range 120 {
				pick(r, steps...)()
			}
			refusals += s.refusals
			commits += s.commits
		})
	}
	if !t.Failed() && (refusals == 0 || commits == 0) {
		t.Errorf("%d refusals and %d commits", refusals, commits)
	}
}

func (s *fragileStory) add() {
	folder := pick(s.r, spellings...)[0]
	if s.hasVectors && s.r.IntN(2) == 0 {
		s.write(unknownEngine, "WRITE", marked(s.newFile("")), s.newFile(""))
		return
	}
	s.write(unknownEngine, "WRITE", s.newFile(folder), s.newFile(""))
}

// intact returns a file that no remove has missed, or nil.
func (s *fragileStory) intact() *action.Add {
	files := s.files(s.version())
	if len(files) == 0 {
		return nil
	}
	if file := pick(s.r, files...); !s.missed[idOf(file)] {
		return file
	}
	return nil
}

// remove removes a file properly, or gives it a new vector.
func (s *fragileStory) remove() {
	switch file := s.intact(); {
	case file == nil:
	case s.hasVectors && s.r.IntN(2) == 0:
		s.write(unknownEngine, "DELETE", marked(file), removal(file))
	default:
		s.write(unknownEngine, "DELETE", removal(file))
	}
}

// miss writes a stray remove.
func (s *fragileStory) miss() {
	file := s.intact()
	if file == nil {
		return
	}
	remove := removal(file)
	for _, spelling := range spellings {
		if name, ok := strings.CutPrefix(file.Path, spelling[0]); ok {
			remove.Path = spelling[1] + name
		}
	}
	if file.DeletionVector != nil {
		remove.DeletionVector = pick(s.r, nil, nil, marked(file).DeletionVector)
	} else if remove.Path == file.Path {
		return
	}
	s.lastMiss = s.write(unknownEngine, "OPTIMIZE", remove, s.newFile(""))
	s.missed[idOf(file)] = true
	s.everMissed[idOf(file)] = true
}

// dropMissed writes the checkpoint of the careless writer.
func (s *fragileStory) dropMissed() {
	if len(s.missed) == 0 {
		return
	}
	s.checkpoint(s.lastMiss, s.missed)
	for id := range s.missed {
		s.dropped[id] = true
	}
	clear(s.missed)
}

// keepMissed writes a checkpoint by the protocol, which ends all doubts.
func (s *fragileStory) keepMissed() {
	// A program that lists files itself can't tell a new committer of a drop that a second checkpoint has followed.
	if len(s.waiting) == 0 {
		s.checkpoint(s.version(), nil)
		clear(s.missed)
	}
}

func (s *fragileStory) begin() {
	ids := []string{fmt.Sprintf("%06d", s.r.IntN(s.ids+1))}
	for id := range s.ids + 1 {
		if id := fmt.Sprintf("%06d", id); s.missed[id] || s.dropped[id] && s.r.IntN(4) == 0 {
			ids = append(ids, id)
		}
	}
	if txn := pick(s.r, s.routes...)(pick(s.r, ids...)); txn.file != nil {
		s.waiting = append(s.waiting, txn)
	}
}

func (s *fragileStory) commit() {
	if len(s.waiting) == 0 {
		return
	}
	txn := s.waiting[0]
	s.waiting = s.waiting[1:]
	tagged := *txn.file
	tagged.DataChange = true
	choices := [][]action.Action{{removal(txn.file), s.newFile("")}, {&tagged}}
	if s.hasVectors {
		choices = append(choices, []action.Action{removal(txn.file), marked(txn.file)})
	}
	id := idOf(txn.file)
	switch err := txn.commit(pick(s.r, choices...)); {
	case err == nil && (s.missed[id] || s.dropped[id]):
		s.Fatalf("%s is back in version %d", txn.file.Path, s.version())
	case err == nil:
		s.commits++
	case errors.Is(err, strays.ErrDoubted) && s.everMissed[id]:
		s.refusals++
	case !errors.Is(err, conflict.ErrConflict) && !errors.Is(err, conflict.ErrCleanedUp) && !s.dropped[id]:
		s.Fatalf("%s: %v", txn.file.Path, err)
	}
}

// Nothing but the checkpoint shows that this table has an escape, so readers skip the plain remove at first.
func TestPlainRemoveOfAnEscapedFileInACheckpoint(t *testing.T) {
	tb := newTable(t, false)
	file := tb.newFile("p%3D1/")
	tb.write(unknownEngine, "WRITE", file)
	tb.checkpoint(1, nil)
	tb.write(unknownEngine, "OPTIMIZE", &action.Remove{Path: logpath.Canonical(file.Path)}, tb.newFile(""))
	for i, begin := range newRoutes(tb, tb.store, deltaskip.Options{}) {
		err := begin(idOf(file)).commit([]action.Action{removal(file), tb.newFile("")})
		if !errors.Is(err, strays.ErrDoubted) {
			t.Errorf("route %d: %v", i, err)
		}
	}
	table := tb.open(tb.store, deltaskip.Options{})
	_, err := table.Restore(t.Context(), deltaskip.RestoreOptions{Version: new(int64(1))})
	if !errors.Is(err, strays.ErrDoubted) {
		t.Errorf("restore: %v", err)
	}
}

func TestAnAddIsDoubtedBesideTheRemoveOfAnotherFile(t *testing.T) {
	tb := newTable(t, true)
	missed, other := marked(tb.newFile("")), tb.newFile("")
	tb.write(unknownEngine, "WRITE", missed, other)
	tb.write(unknownEngine, "DELETE", &action.Remove{Path: missed.Path})
	err := beginThenList(tb, tb.committer(tb.store), idOf(other)).commit([]action.Action{removal(other), missed})
	if !errors.Is(err, strays.ErrDoubted) {
		t.Error(err)
	}
}

// Readers skip the first remove, because nothing has shown them an escape yet. So their views are incomplete.
func TestRestoreWithASkippedRemove(t *testing.T) {
	for _, isMissed := range []bool{false, true} {
		tb := newTable(t, false)
		kept, removed := tb.newFile("p%3D1/"), tb.newFile("")
		tb.checkpoint(tb.write(unknownEngine, "WRITE", kept, removed), nil)
		version := tb.write(unknownEngine, "DELETE", removal(removed))
		tb.write(unknownEngine, "WRITE", tb.newFile(""))
		if isMissed {
			tb.write(unknownEngine, "DELETE", &action.Remove{Path: strings.Replace(kept.Path, "%3D", "%3d", 1)})
		}
		table := tb.open(tb.store, deltaskip.Options{})
		_, err := table.Restore(t.Context(), deltaskip.RestoreOptions{Version: &version})
		if isMissed && !errors.Is(err, strays.ErrDoubted) || !isMissed && err != nil {
			t.Errorf("missed %t: %v", isMissed, err)
		}
	}
}

func TestCheckpointWaitsIfOnlyTheLastOneHasTheVector(t *testing.T) {
	tb := newTable(t, true)
	file := marked(tb.newFile(""))
	tb.checkpoint(tb.write(unknownEngine, "WRITE", file), nil)
	tb.write(unknownEngine, "OPTIMIZE", &action.Remove{Path: file.Path}, tb.newFile(""))
	now := must(tb.log().Head(t.Context())).Entry.ModTime
	_, err := maintenance.Checkpoint(t.Context(), tb.log(), maintenance.CheckpointOptions{Now: now})
	if !errors.Is(err, logstore.ErrNotWritten) {
		t.Error(err)
	}
}
