package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// The files closed*_test.go test that each public type with a Close answers correctly afterwards, or fails. Packages
// catalog, change and cloud test their own types.

// An answer yields the results of a call as texts.
type answer = iter.Seq2[string, error]

func each[T any](values iter.Seq2[T, error], text func(T) string) answer {
	return func(yield func(string, error) bool) {
		for v, err := range values {
			if err != nil {
				yield("", err)
				return
			}
			if !yield(text(v), nil) {
				return
			}
		}
	}
}

func printed[T any](value T) string { return fmt.Sprint(value) }

func single[T any](value T, err error) answer {
	return func(yield func(string, error) bool) { yield(printed(value), err) }
}

// collect returns the sorted results, and calls step after each one.
func collect(a answer, step func()) (texts []string, _ error) {
	for text, err := range a {
		if err != nil {
			return texts, err
		}
		texts = append(texts, text)
		step()
	}
	slices.Sort(texts)
	return texts, nil
}

// calls are the calls of a type, by name.
type calls[T any] map[string]func(T) answer

// compare makes each call on an open value, and on values that are closed at different moments, and more than once.
func (all calls[T]) compare(t *testing.T, open func() T, closeIt func(T)) {
	for name, call := range all {
		var want []string
		for _, moment := range []string{"at the end", "before the call", "before the loop", "in the loop"} {
			v := open()
			closeAt := func(now string) {
				if now == moment {
					closeIt(v)
				}
			}
			closeAt("before the call")
			a := call(v)
			closeAt("before the loop")
			got, err := collect(a, func() { closeAt("in the loop") })
			closeIt(v)
			switch {
			case moment == "at the end":
				if err != nil || len(got) == 0 {
					t.Fatalf("%s: %d results, %v", name, len(got), err)
				}
				want = got
			case err == nil && !slices.Equal(got, want):
				t.Errorf("%s, closed %s: got %.60q, want %.60q", name, moment, got, want)
			case err != nil && !strings.Contains(err.Error(), "closed") && !errors.Is(err, context.Canceled):
				t.Errorf("%s, closed %s: the error blames something else: %v", name, moment, err)
			}
		}
	}
}

type row struct {
	ID   int64
	Part string
}

var quiet = deltaskip.Options{NoMaintenance: true}

func logOf(store logstore.Store) *deltalog.Log { return deltalog.Open(store, deltalog.Options{}) }

// fill makes a table that has files and tombstones in its checkpoint, and a commit after it.
func fill(t *testing.T, store logstore.Store, policy string) logstore.Store {
	ctx := t.Context()
	d := deltaskip.Definition{
		PartitionBy: []string{"Part"},
		Properties:  map[string]string{"delta.checkpointPolicy": policy},
	}
	table := must(deltaskip.CreateFor[row](ctx, store, d, quiet))
	defer table.Close()
	must(deltaskip.AppendRows(ctx, table, []row{{1, "a"}, {2, "b"}, {3, "c"}, {4, "d"}, {5, "e"}}))
	must(table.Delete(ctx, "Part > 'c'"))
	must(maintenance.Checkpoint(ctx, logOf(store), maintenance.CheckpointOptions{}))
	must(deltaskip.AppendRows(ctx, table, []row{{6, "f"}}))
	return store
}

// onTables runs a test with each kind of checkpoint, in each kind of store.
func onTables(t *testing.T, test func(*testing.T, logstore.Store)) {
	for _, policy := range []string{"classic", "v2"} {
		t.Run(policy+" in memory", func(t *testing.T) { test(t, fill(t, &storetest.Mem{}, policy)) })
		t.Run(policy+" in a bucket", func(t *testing.T) {
			test(t, fill(t, new(bucket.Bucket).Connect(bucket.Line{}), policy))
		})
		t.Run(policy+" in a directory", func(t *testing.T) {
			store := must(logstore.OpenLocal(t.TempDir()))
			defer store.Close()
			test(t, fill(t, store, policy))
		})
	}
}
