package table

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
)

// The tests in this file are about the versions that a group committer makes of several changes.

// prepareUpdate returns a transaction that sets v in the row of an id. A table of its own writes the files, and its
// commit is then taken out of the log.
func (s stock) prepareUpdate(id, v int) *conflict.Transaction {
	ctx, where := s.t.Context(), fmt.Sprint("id = ", id)
	txn, _, err := s.BeginWhere(ctx, deltaskip.Read{SQL: where})
	s.ok(nil, err)
	writer := must(deltaskip.Open(ctx, s.Store(), deltaskip.Options{NoMaintenance: true, NoChecksums: true}))
	defer writer.Close()
	written := must(writer.Update(ctx, where, deltaskip.Set(struct{ V int64 }{int64(v)}))).Committed.Written
	s.ok(nil, s.Store().Delete(ctx, deltalog.CommitName(written.Version)))
	txn.CommitInfo, txn.ByRows = written.Info, true
	for _, r := range written.Removes {
		txn.Actions = append(txn.Actions, r)
	}
	for a := range written.Adds() {
		txn.Actions = append(txn.Actions, a)
	}
	for _, c := range written.CDC {
		txn.Actions = append(txn.Actions, c)
	}
	return txn
}

// commitTogether commits transactions as one version.
func (s stock) commitTogether(txns ...*conflict.Transaction) int64 {
	o := conflict.GroupOptions{ShareVersions: true, MaxDelay: time.Minute, MaxMembers: len(txns)}
	g := must(conflict.NewGroupCommitter(s.t.Context(), deltalog.Open(s.Store(), deltalog.Options{}), o))
	defer g.Close()
	var callers sync.WaitGroup
	for _, txn := range txns {
		callers.Go(func() {
			if got, err := g.Commit(s.t.Context(), txn); err != nil || got.Version != txn.ReadVersion+1 {
				s.t.Errorf("version %d after version %d: %v", got.Version, txn.ReadVersion, err)
			}
		})
	}
	callers.Wait()
	return s.newest().Version
}

// updateInAGroup fills the table, and updates rows of several files in one version. With deletion vectors, two members
// mark each file. It returns the changes of that version.
func (s stock) updateInAGroup(d deltaskip.Definition) (version int64, changes []changed) {
	ids := []int{0, 10, 20, 30}
	for _, id := range ids {
		s.add(stockRow(id, -1), stockRow(id+3, -1), stockRow(id+6, -1))
	}
	if d.Properties[vectorsOn] == "true" {
		ids = append(ids, 3, 13, 23, 33)
	}
	var txns []*conflict.Transaction
	for _, id := range ids {
		txns = append(txns, s.prepareUpdate(id, 7))
	}
	version = s.commitTogether(txns...)
	changes = slices.DeleteFunc(s.checkReplay(), func(c changed) bool { return c.Version != version })
	s.counts("v = 7", int64(len(ids)))
	s.counts("true", 12)
	if len(changes) != 2*len(ids) {
		s.t.Errorf("%d updates have the changes %v", len(ids), brief(changes))
	}
	return version, changes
}

func TestAGroupHasTheChangesOfItsMembers(t *testing.T) {
	for _, d := range stockKinds() {
		s := newStock(t, d)
		s.updateInAGroup(d)
		if d.Properties["delta.enableRowTracking"] != "true" {
			continue
		}
		if ids := slices.Sorted(maps.Values(s.rowIDs())); len(slices.Compact(ids)) != 12 || ids[11] != 11 {
			t.Errorf("the rows have the ids %v", ids)
		}
	}
}

// This test and the next need testdata/engines.py, like those in engines_test.go.
func TestEnginesReadTheVersionOfAGroup(t *testing.T) {
	plain := deltaskip.Definition{Properties: properties{feedOn: "true", vectorsOn: "false"}}
	for i, d := range append(stockKinds(), plain) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			f := newForeign(t, d)
			version, changes := f.updateInAGroup(d)
			f.expect(sorted(f.spark("SELECT * FROM {t}")), f.rows()...)
			f.sameChanges(deltaskip.ChangeQuery{}, "0")
			// delta-rs reads no changes under column mapping, and none in a partition whose name has escapes.
			if mode := d.Properties[mapping]; mode == "name" || mode == "id" || d.PartitionBy != nil {
				return
			}
			f.expect(sorted(must(f.ask("delta-rs", f.dir))), f.rows()...)
			var theirs []changed
			for _, row := range must(f.ask("delta-rs-changes", f.dir)) {
				if c := changeOf(row); c.Version == version {
					theirs = append(theirs, c)
				}
			}
			f.expect(brief(theirs), brief(changes)...)
		})
	}
}

// Spark deletes a row of partition "a". The group is committed when Spark has written its first file.
func TestSparksDeleteConflictsWithAMemberOfAGroup(t *testing.T) {
	for _, tt := range []struct {
		name     string
		ids      []int
		conflict bool
	}{
		{"one member changes its partition", []int{1, 3, 2}, true},
		{"no member does", []int{1, 2}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := deltaskip.Definition{PartitionBy: []string{"part"}, Properties: properties{vectorsOn: "true"}}
			f := newForeign(t, d)
			f.add(stockRow(0, -1), stockRow(1, -1), stockRow(2, -1), stockRow(3, -1), stockRow(4, -1), stockRow(5, -1))
			var txns []*conflict.Transaction
			for _, id := range tt.ids {
				txns = append(txns, f.prepareUpdate(id, 7))
			}
			before, failure := f.vectorFiles(), make(chan error, 1)
			go func() {
				_, err := f.ask("spark", "DELETE FROM delta.`"+f.dir+"` WHERE part = 'a' AND id = 0")
				failure <- err
			}()
			for f.vectorFiles() == before && len(failure) == 0 {
				time.Sleep(time.Millisecond)
			}
			f.commitTogether(txns...)
			err := <-failure
			if (err != nil) != tt.conflict || err != nil && !strings.Contains(err.Error(), "CONCURRENT") {
				t.Errorf("Spark's DELETE: %v", err)
			}
			f.expect(sorted(f.spark("SELECT * FROM {t}")), f.rows()...)
			f.counts("v = 7", int64(len(tt.ids)))
		})
	}
}

// vectorFiles counts the files of deletion vectors.
func (f foreign) vectorFiles() (n int) {
	_ = fs.WalkDir(os.DirFS(f.dir), ".", func(name string, _ fs.DirEntry, _ error) error { // Spark renames files
		if filepath.Ext(name) == ".bin" {
			n++
		}
		return nil
	})
	return n
}
