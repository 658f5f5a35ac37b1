package conflict

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// inserting returns a transaction that inserts a missing id. Its file is named after a request.
func (m oneFileTable) inserting(request byte, id int64) *Transaction {
	name := uuid.UUID{request}.String() + ".parquet"
	_ = m.store.Delete(m.t.Context(), name) // only a redo finds one
	txn := thatReads(readTxn(m.t, m.store), fmt.Sprint("id = ", id))
	txn.ByRows = true
	txn.ReadFiles = []ReadFile{}
	txn.Actions = []action.Action{m.rowTable.file(name, id)}
	txn.Describe("MERGE", "test")
	return txn
}

// deleting returns a transaction that deletes a row. Its file of vectors is named after a request.
func (m oneFileTable) deleting(request byte, row int64) *Transaction {
	o := deletionvector.PackOptions{NewID: func() (uuid.UUID, error) { return uuid.UUID{request}, nil }}
	files, descriptors, err := deletionvector.Pack([]*deletionvector.Vector{deletionvector.Of(row)}, o)
	if err != nil {
		m.t.Fatal(err)
	}
	_ = m.store.Delete(m.t.Context(), files[0].Path) // only a redo finds one
	m.put(files[0].Path, files[0].Data)
	marked := m.without(m.file, row)
	marked.DeletionVector = &descriptors[0]
	txn := thatReads(readTxn(m.t, m.store), fmt.Sprint("id = ", row))
	txn.ReadVersion = 0
	txn.ByRows = true
	txn.Actions = marking(m.file, marked)
	txn.ReadFiles = []ReadFile{{Path: m.file.Path}}
	txn.Describe("DELETE", "test")
	return txn
}

// Invariant 15.
func TestARedoMayWriteItsDataFileAgain(t *testing.T) {
	for _, route := range []string{"same group", "same committer", "other process"} {
		synctest.Test(t, func(t *testing.T) {
			m := newOneFileTable(t)
			q := gathering(t, storetest.Distant(m.store), sharingChanges())
			q.submit(t.Context(), "winner", m.inserting(1, 500))
			q.submit(t.Context(), "loser", m.inserting(2, 500))
			if err := q.err("loser"); !errors.Is(err, ErrConflict) {
				t.Fatal(err)
			}
			rival := m.inserting(3, 600)
			redoing := q
			if route == "other process" {
				redoing = gathering(t, m.store, sharingChanges())
			}
			redoing.submit(t.Context(), "redo", m.inserting(2, 600))
			if route != "same group" {
				redoing.version("redo")
			}
			if _, err := q.g.Commit(t.Context(), rival); !errors.Is(err, ErrConflict) {
				t.Errorf("%s: the id is inserted twice: %v", route, err)
			}
		})
	}
}

// Invariant 15.
func TestARedoMayWriteItsVectorAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newOneFileTable(t)
		q := gathering(t, storetest.Distant(m.store), sharingChanges())
		q.submit(t.Context(), "winner", m.deleting(1, 5))
		q.submit(t.Context(), "loser", m.deleting(2, 5))
		if err := q.err("loser"); !errors.Is(err, ErrConflict) {
			t.Fatal(err)
		}
		got, err := q.g.Commit(t.Context(), m.deleting(2, 6))
		if err != nil {
			t.Fatal(err)
		}
		if lacks := m.lacks(got.Written); lacks != positions(5, 6) {
			t.Errorf("the file lacks %s", lacks)
		}
	})
}

// Invariant 15.
func TestTheWriterOfARefusedOfferMayWriteItsFileAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		m := oneFileTable{rowTable: &rowTable{t: t, store: o.store}}
		o.offer(m.inserting(1, 500))
		o.offer(m.inserting(2, 500))
		g := gathering(t, storetest.Distant(o.store), sharingChanges()).g
		if err := g.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		g.c.startCollector(maxSingles)
		g.c.sharing.running.Wait()

		rival := m.inserting(3, 600)
		rival.OwnVersion = true
		o.offer(m.inserting(2, 600))
		o.collect()
		if _, err := g.Commit(t.Context(), rival); !errors.Is(err, ErrConflict) {
			t.Errorf("the id is inserted twice: %v", err)
		}
	})
}

// Invariant 15.
func TestOnlyTheCommittedSortingLocatesRows(t *testing.T) {
	m := newRowTable(t)
	old := ten(m, "old")
	sorted := ten(m, "sorted")
	c := &Checker{sortings: &ownSortings{}}
	var attempts []*candidate
	for range 3 {
		txn := m.txn("OPTIMIZE", nil, still(gone(old), sorted)...)
		txn.Sortings = []Sorting{{
			Sources: []CompactionSource{{Path: "old", NumRecords: 10}}, Files: []string{"sorted"},
			Locate: func(string, *deletionvector.Vector) ([]*deletionvector.Vector, error) { return nil, nil },
		}}
		attempt, err := c.newCandidate(txn)
		if err != nil {
			t.Fatal(err)
		}
		txn.Sortings[0].Files[0] = "reused"
		attempts = append(attempts, attempt)
	}
	for i, attempt := range attempts {
		w, err := unwrittenWinner(2, attempt.commit())
		if groups, _ := c.sortings.of(w); err != nil || !slices.Equal(groups, attempt.compacted) {
			t.Errorf("attempt %d has other sortings than its own: %v", i, err)
		}
	}
}

// Invariant 16.
func TestARepeatedWriteHasWhatTheCallerGave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		silent := storetest.OnCall(storetest.PutIfAbsent, 1, func(context.Context, func() error) error {
			time.Sleep(100 * time.Millisecond)
			return logstore.ErrOutcomeUnknown
		})
		g := newGroup(t, storetest.Faulty(store, silent), GroupOptions{})
		txn := readTxn(t, store, add("a"), add("b"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := g.Commit(ctx, txn); !errors.Is(err, ErrOutcomeUnknown) {
			t.Error(err)
		}
		txn.Actions[0] = newFile("next")
		txn.Actions[1].(*action.Add).Path = "changed"
		g.Close()
		if got := paths(t, store, 1); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("the version has %v", got)
		}
	})
}

// This test fails for a new field that the copy shares.
//
// Invariant 16.
func TestADetachedTransactionSharesNoMemory(t *testing.T) {
	txn := &Transaction{}
	populate(reflect.ValueOf(txn).Elem())
	txn.Txns = nil
	txn.Sortings = nil
	txn.Env.Zone = nil
	txn.Actions = []action.Action{
		&action.Add{}, &action.Remove{}, &action.CDC{}, &action.Protocol{}, &action.Metadata{}, &action.Txn{},
		&action.DomainMetadata{}, &action.Unknown{},
	}
	for _, a := range txn.Actions {
		populate(reflect.ValueOf(a).Elem())
	}
	detached := txn.detached()
	if !reflect.DeepEqual(txn, detached) {
		t.Fatalf("got %+v, want %+v", detached, txn)
	}
	wantApart(t, "txn", reflect.ValueOf(txn), reflect.ValueOf(detached))
}

// populate gives each exported pointer, slice and map in a value one element.
func populate(v reflect.Value) {
	if !v.CanSet() {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0))
	case reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		populate(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), element)
	case reflect.Struct:
		for _, field := range v.Fields() {
			populate(field)
		}
	}
}

// wantApart reports the memory that two equal values share.
func wantApart(t *testing.T, path string, a, b reflect.Value) {
	refers := slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, a.Kind())
	if refers && !a.IsNil() && a.Pointer() == b.Pointer() {
		t.Errorf("%s is shared", path)
	}
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		wantApart(t, path, a.Elem(), b.Elem())
	case reflect.Slice:
		for i := range a.Len() {
			wantApart(t, fmt.Sprintf("%s[%d]", path, i), a.Index(i), b.Index(i))
		}
	case reflect.Map:
		for _, key := range a.MapKeys() {
			wantApart(t, path+"[]", a.MapIndex(key), b.MapIndex(key))
		}
	case reflect.Struct:
		for i := range a.NumField() {
			wantApart(t, path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))
		}
	}
}

// Invariant 16.
func TestASilentFindRowFailsOnlyItsCaller(t *testing.T) {
	for _, tt := range []struct {
		name     string
		deadline time.Duration
		deaf     bool // FindRow ignores its context
		want     error
	}{
		{"the caller leaves", 3 * time.Second, false, context.DeadlineExceeded},
		{"the budget ends", time.Hour, false, ErrConflict},
		{"the caller leaves a deaf function", 3 * time.Second, true, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newOneFileTable(t)
			q := gathering(t, m.store, sharingChanges())
			var running atomic.Int64
			silent := m.inserting(2, 500)
			silent.FindRow = func(ctx context.Context, _ *action.Add, _ func(int64) bool) (int64, bool, error) {
				running.Add(1)
				defer running.Add(-1)
				if tt.deaf {
					ctx = t.Context()
				}
				<-ctx.Done()
				return 0, false, nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), tt.deadline)
			defer cancel()
			q.submit(t.Context(), "before", m.inserting(1, 500))
			q.submit(ctx, "silent", silent)
			q.submit(t.Context(), "after", m.inserting(3, 600))
			if err := q.err("silent"); !errors.Is(err, tt.want) || !tt.deaf && running.Load() > 0 {
				t.Errorf("%s: %v, and %d calls are running", tt.name, err, running.Load())
			}
			if q.version("before") != 1 || q.version("after") != 1 {
				t.Errorf("%s: the others don't share version 1", tt.name)
			}
		})
	}
}
