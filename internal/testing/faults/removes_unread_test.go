package faults

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// These tests are about programs that list the files themselves, so that their committers haven't read the commits.

func marking(file *action.Add) []action.Action { return []action.Action{removal(file), marked(file)} }

// Trino forces no checkpoint after a DELETE, so a later commit has the checkpoint that drops the file.
func TestALaterCheckpointDropsAListedFile(t *testing.T) {
	for i := range 10 {
		t.Run(fmt.Sprint("route=", i), func(t *testing.T) {
			tb := newTable(t, true)
			file := marked(tb.newFile(""))
			tb.write(unknownEngine, "WRITE", file)
			tb.write(unknownEngine, "DELETE", &action.Remove{Path: file.Path})
			version := tb.write(unknownEngine, "WRITE", tb.newFile(""))
			tb.checksum()
			txn := newRoutes(tb, tb.store, deltaskip.Options{})[i](idOf(file))
			tb.checkpoint(version, map[string]bool{idOf(file): true})
			if err := txn.commit(marking(file)); !errors.Is(err, conflict.ErrCleanedUp) {
				t.Error(err)
			}
		})
	}
}

// The table then has the data file twice, and a checkpoint by paths keeps only the newer add.
func TestARemoveMissesTheVectorThatItsCommitReplaces(t *testing.T) {
	tb := newTable(t, true)
	file := marked(tb.newFile(""))
	tb.write(unknownEngine, "WRITE", file)
	tb.write(unknownEngine, "DELETE", &action.Remove{Path: file.Path}, marked(file))
	for i, begin := range newRoutes(tb, tb.store, deltaskip.Options{}) {
		err := begin(idOf(file)).commit([]action.Action{removal(file), tb.newFile("")})
		if !errors.Is(err, strays.ErrDoubted) {
			t.Fatalf("route %d: %v", i, err)
		}
	}
}

func TestAnOldReadVersionTakesNoLookup(t *testing.T) {
	for _, isWarm := range []bool{false, true} {
		for _, later := range []int{0, 1, 3} {
			t.Run(fmt.Sprintf("warm=%t/later checkpoints=%d", isWarm, later), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					tb := newTable(t, true)
					file := marked(tb.newFile(""))
					tb.write(exactEngine, "WRITE", file)
					c := tb.committer(tb.far)
					if isWarm {
						check(c.Refresh(t.Context()))
					}
					goOn := func() {
						tb.checkpoint(tb.write(exactEngine, "WRITE"), nil)
						tb.write(exactEngine, "WRITE")
						tb.checksum()
					}
					goOn()
					goOn()
					txn := fillInByHand(tb, func() *conflict.Committer { return c }, idOf(file))
					for range later {
						goOn()
					}
					_, sent := tb.far.Trips(func() { check(txn.commit(marking(file))) })
					for _, r := range sent {
						if strings.Contains(r.Name, ".checkpoint.") {
							t.Errorf("%+v", r)
						}
					}
				})
			})
		}
	}
}

func TestConcurrentTransactionsReadSkippedCommitsOnce(t *testing.T) {
	for _, removes := range []int{3, 2 * strays.MaxBytes / strays.EntryBytes} {
		synctest.Test(t, func(t *testing.T) {
			tb := newTable(t, true)
			var files []action.Action
			for range 8 {
				files = append(files, marked(tb.newFile("")))
			}
			tb.write(unknownEngine, "WRITE", files...)
			tb.removeMany(2, unknownEngine, removes)
			tb.write(unknownEngine, "WRITE", tb.newFile(""))
			tb.checksum()
			c := tb.committer(tb.far)
			var txns []*conflict.Transaction
			for _, file := range tb.files(1) {
				txn := must(c.Begin(t.Context()))
				txn.ReadFiles = []conflict.ReadFile{{Path: file.Path, DeletionVector: file.DeletionVector.UniqueID()}}
				txn.Actions = marking(file)
				txns = append(txns, txn)
			}
			_, sent := tb.far.Trips(func() {
				var calls sync.WaitGroup
				for _, txn := range txns {
					calls.Go(func() {
						if _, err := c.Commit(t.Context(), txn); err != nil && !errors.Is(err, conflict.ErrConflict) {
							t.Error(err)
						}
					})
				}
				calls.Wait()
			})
			reads := 0
			for _, r := range sent {
				if r.Name == deltalog.CommitName(1) {
					reads++
				}
			}
			if reads > 3 { // a lookup reads a commit again, and then its adds
				t.Errorf("%d removes: %d reads of one commit", removes, reads)
			}
		})
	}
}

// The log has all commits after the read version, but no longer that version.
func TestACheckpointReplacesTheReadVersion(t *testing.T) {
	for _, isDropped := range []bool{false, true} {
		tb := newTable(t, true)
		file := marked(tb.newFile(""))
		tb.write(exactEngine, "WRITE", file)
		if isDropped {
			tb.write(unknownEngine, "DELETE", &action.Remove{Path: file.Path})
		}
		txn := fillInByHand(tb, func() *conflict.Committer { return tb.committer(tb.store) }, idOf(file))
		version := tb.write(exactEngine, "WRITE")
		tb.checkpoint(version, map[string]bool{idOf(file): isDropped})
		for cleaned := range version {
			check(tb.store.Delete(t.Context(), deltalog.CommitName(cleaned)))
		}
		err := txn.commit(marking(file))
		if isDropped && !errors.Is(err, conflict.ErrCleanedUp) || !isDropped && err != nil {
			t.Errorf("dropped %t: %v", isDropped, err)
		}
	}
}

// The table lacks the new files of a compaction, which is no sign that a checkpoint has dropped them.
func TestALookupAcceptsTheNewFilesOfACompaction(t *testing.T) {
	tb := newTable(t, true)
	file := tb.newFile("p=New%20York/")
	tb.checkpoint(tb.write(unknownEngine, "WRITE", file), nil) // its writer is unknown, so an own list takes a lookup
	head := must(tb.log().Head(t.Context()))
	txn := &conflict.Transaction{ReadVersion: head.Version, Protocol: head.Protocol, Metadata: head.Metadata}
	remove := removal(listed(tb, txn, idOf(file)))
	remove.DataChange = false
	merged := tb.newFile("p=New%20York/")
	merged.DataChange = false
	txn.Actions = []action.Action{remove, merged}
	txn.Describe("OPTIMIZE", "test")
	if _, err := tb.committer(tb.store).Commit(t.Context(), txn); err != nil {
		t.Error(err)
	}
}
