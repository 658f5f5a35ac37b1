package fileindex

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/vectorized"
)

// An owner has an index of a history, and tells it of commits.
type owner struct {
	*Index
	h       *history
	store   *storetest.FaultyStore
	faults  atomic.Pointer[func(storetest.Call) storetest.Fault] // may be nil
	version int64
}

func newOwner(h *history, limit int64) *owner { return newOwnerWithin(h, budget.New(0, limit).Files) }

func newOwnerWithin(h *history, memory *budget.Account) *owner {
	o := &owner{h: h, version: h.version}
	o.store = storetest.Faulty(objectStore{h.store}, func(c storetest.Call) storetest.Fault {
		if plan := o.faults.Load(); plan != nil {
			return (*plan)(c)
		}
		return nil
	})
	o.Index = New(h.t.Context(), deltalog.Open(o.store, deltalog.Options{}), Options{
		Memory: memory,
		Stats:  colstats.Options{Allocator: arrowtest.Allocator(h.t)},
		Head:   func() *deltalog.Head { return nil },
	})
	h.t.Cleanup(func() {
		o.Close()
		if memory.Used() != 0 {
			h.t.Errorf("a closed index uses %d bytes", memory.Used())
		}
	})
	return o
}

// follow applies the new commits.
func (o *owner) follow() {
	for ; o.version < o.h.version; o.version++ {
		o.Apply(must(o.h.log.Commit(o.h.t.Context(), o.version+1)))
	}
}

// jump skips the new commits.
func (o *owner) jump() {
	o.version = o.h.version
	o.Apply(nil)
}

// generation returns the current generation, once the work in the background has ended.
func (o *owner) generation() *generation {
	o.Wait()
	g := o.acquire()
	g.release()
	return g
}

// A question is a predicate for a version, with the answer of a new snapshot.
type question struct {
	at      Version
	sql     string
	program *vectorized.Program
	want    []string
}

func (h *history) question(version int64, sql string) question {
	s := must(h.log.Snapshot(h.t.Context(), deltalog.SnapshotOptions{Version: &version}))
	defer s.Close()
	return h.questionOn(s, sql)
}

func (h *history) questionOn(s *deltalog.Snapshot, sql string) question {
	q := question{at: Version{Number: s.Version, TableID: h.id}, sql: sql}
	q.program = must(vectorized.CompileSQL(must(s.Table()), []string{sql}, vectorized.Options{Verdicts: true}))
	q.want = describe(must(Scan(h.t.Context(), s, q.program, colstats.Options{})))
	return q
}

// describe sorts the files, because each checkpoint has its own order.
func describe(matches []Match) (files []string) {
	for _, m := range matches {
		least := colstats.Statistics(m.Add.Stats).Value("minValues", "c1")
		files = append(files, fmt.Sprintf("%s %s %s %t", m.Add.Path, m.Add.DeletionVector.UniqueID(), least, m.All))
	}
	slices.Sort(files)
	return files
}

// errInjected looks like a cut connection, which is easily mistaken for a file that has changed.
var errInjected = fmt.Errorf("injected fault: %w", io.ErrUnexpectedEOF)

// check fails the test unless the index has the right answer, or reports an injected fault.
func (o *owner) check(q question) {
	o.h.t.Helper()
	ctx, cancel := context.WithCancel(o.h.t.Context())
	defer cancel() // the index must not depend on it
	matches, err := o.Select(ctx, q.at, q.program)
	if errors.Is(err, errInjected) && o.faults.Load() != nil {
		return
	}
	if got := describe(matches); err != nil || !slices.Equal(got, q.want) {
		o.h.t.Errorf("version %d, %s: %v\n got %.2000v\nwant %.2000v", q.at.Number, q.sql, err, got, q.want)
	}
}

// requests checks a predicate on the newest version, and returns how many requests that took.
func (o *owner) requests(sql string) int64 {
	o.h.t.Helper()
	before := o.store.Calls()
	o.check(o.h.question(o.h.version, sql))
	return o.store.Calls() - before
}

// In an objectStore, an open file is lost when it is deleted or written again.
type objectStore struct{ logstore.Store }

func (s objectStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return object{File: f, ctx: ctx, store: s.Store}, nil
}

type object struct {
	logstore.File
	ctx   context.Context
	store logstore.Store
}

func (f object) ReadAt(p []byte, offset int64) (int, error) {
	current, err := f.store.Open(f.ctx, f.Entry().Name)
	if err != nil {
		return 0, err
	}
	defer current.Close()
	if current.Entry() != f.Entry() {
		return 0, errors.New("the object has another ETag")
	}
	return current.ReadAt(p, offset)
}

// lower sets a variable of the package for one test.
func lower[T any](t *testing.T, variable *T, value T) {
	old := *variable
	*variable = value
	t.Cleanup(func() { *variable = old })
}
