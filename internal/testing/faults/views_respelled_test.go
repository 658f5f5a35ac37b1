package faults

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	withSpace  = "p=New%20York" // as Spark and earlier releases spell it
	oldDeltaRS = `"clientVersion":"delta-rs.0.25.0"`
	unknown    = `"engineInfo":"other"`
)

// respell writes a checkpoint as delta-rs does before 1.0.
func respell(t *testing.T, store logstore.Store, version int64) {
	checkpointWriter{library: "parquet-rs version 54.2.1", respells: true}.write(t, store, version)
}

// A checkpointWriter imitates the checkpoints of an engine.
type checkpointWriter struct {
	library  string // as in the footers; empty for deltaskip
	respells bool
	form     checkpoint.WriteOptions
}

func (w checkpointWriter) write(t *testing.T, store logstore.Store, version int64) {
	ctx := t.Context()
	s := must(logOf(store).Snapshot(ctx, deltalog.SnapshotOptions{Version: &version}))
	defer s.Close()
	state := &checkpoint.State{Version: version, Protocol: s.Protocol, Metadata: s.Metadata, Table: must(s.Table())}
	state.Adds = func(yield func(*action.Add, error) bool) {
		for add, err := range s.Adds(ctx) {
			check(err)
			if w.respells {
				add.Path = strings.ReplaceAll(add.Path, "%20", " ")
			}
			if !yield(add, nil) {
				return
			}
		}
	}
	scratch := &storetest.Mem{}
	must(checkpoint.Write(ctx, scratch, state, w.form))
	for e, err := range scratch.Walk(ctx, func(string) bool { return false }) {
		check(err)
		data, _, err := scratch.Get(ctx, e.Name, e.Size)
		check(err)
		if w.library != "" && strings.HasSuffix(e.Name, ".parquet") {
			data = withLibrary(data, w.library)
		}
		check(store.Put(ctx, e.Name, data))
	}
}

// withLibrary replaces the name of the writer in the footer of a Parquet file. One byte before it has its length.
func withLibrary(file []byte, library string) []byte {
	at := bytes.LastIndex(file, []byte("deltaskip version"))
	old := int(file[at-1])
	file = slices.Concat(file[:at-1], []byte{byte(len(library))}, []byte(library), file[at+old:])
	trailer := file[len(file)-8:]
	binary.LittleEndian.PutUint32(trailer, binary.LittleEndian.Uint32(trailer)+uint32(len(library)-old))
	return file
}

func tableWithSpace(t *testing.T) logstore.Store {
	store := create(t, &storetest.Mem{})
	writeCommit(t, store, 1, unknown, withSpace, row{1}, row{2})
	return store
}

func TestTableFollowsARespelledPath(t *testing.T) {
	for _, writer := range []string{oldDeltaRS, unknown} {
		for _, seen := range []string{"nothing", "the checkpoint", "a later commit"} {
			for _, call := range []string{"Delete", "Transact", "Compact"} {
				run(t, fmt.Sprintf("%s after %s beside %s", call, seen, writer), func(t *testing.T) {
					ctx := t.Context()
					store := tableWithSpace(t)
					table := open(t, store)
					wantIDs(t, table, 1, 2)
					writeCommit(t, store, 2, writer, "plain", row{8})
					writeCommit(t, store, 3, writer, "plain", row{9})
					if seen == "a later commit" {
						check(table.Refresh(ctx))
					}
					respell(t, store, 2)
					if seen == "the checkpoint" {
						check(table.Refresh(ctx))
					}
					switch call {
					case "Transact":
						must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
							_, err := tx.Delete(ctx, "ID = 1")
							return err
						}))
					case "Compact":
						must(table.Compact(ctx, deltaskip.CompactOptions{}))
						fallthrough
					default:
						must(table.Delete(ctx, "ID = 1"))
					}
					wantIDs(t, table, 2, 8, 9)
					wantIDs(t, open(t, store), 2, 8, 9)
				})
			}
		}
	}
}

func TestPathIsRespelledDuringATransaction(t *testing.T) {
	for _, seen := range []string{"nothing", "the commit", "the checkpoint"} {
		run(t, seen, func(t *testing.T) {
			ctx := t.Context()
			store := tableWithSpace(t)
			table := open(t, store)
			runs := 0
			must(table.Transact(ctx, func(tx *deltaskip.Tx) error {
				must(tx.Delete(ctx, "ID = 1"))
				runs++
				if runs > 1 {
					return nil
				}
				writeCommit(t, store, 2, oldDeltaRS, "plain", row{9})
				if seen == "the commit" {
					check(table.Refresh(ctx))
				}
				respell(t, store, 2)
				if seen == "the checkpoint" {
					check(table.Refresh(ctx))
				}
				return nil
			}))
			wantIDs(t, open(t, store), 2, 9)
		})
	}
}

func TestCommitterComparesPathsWithANewCheckpoint(t *testing.T) {
	for _, tt := range []struct{ respelled, atReadVersion, refreshed bool }{
		{},
		{respelled: true},
		{respelled: true, refreshed: true},
		{respelled: true, atReadVersion: true},
		{respelled: true, atReadVersion: true, refreshed: true},
	} {
		run(t, fmt.Sprintf("%+v", tt), func(t *testing.T) {
			ctx := t.Context()
			store := tableWithSpace(t)
			g := openCommitter(t, store)
			txn := removalWhere(t, g.Index(), "ID <= 2")
			writeCommit(t, store, 2, oldDeltaRS, "plain", row{9})
			if tt.atReadVersion {
				g = openCommitter(t, store)
				txn = removalWhere(t, g.Index(), "ID <= 2")
			}
			if tt.respelled {
				respell(t, store, 2)
				if tt.refreshed {
					check(g.Refresh(ctx))
				}
				if _, err := g.Commit(ctx, txn); !errors.Is(err, conflict.ErrCleanedUp) {
					t.Errorf("a remove with the old spelling: %v", err)
				}
				txn = removalWhere(t, g.Index(), "ID <= 2")
			} else {
				must(maintenance.Checkpoint(ctx, logOf(store), maintenance.CheckpointOptions{}))
			}
			must(g.Commit(ctx, txn))
			wantIDs(t, open(t, store), 9)
		})
	}
}

// Selecting and removing a file costs a lone writer the same with any path, also after its own checkpoints.
func TestLoneWriterPaysNothingForASpace(t *testing.T) {
	const files = 6
	requests := map[string]int{}
	for _, folder := range []string{"plain", withSpace} {
		synctest.Test(t, func(t *testing.T) {
			store := create(t, overwritable{&storetest.Mem{}})
			for id := range int64(files) {
				writeCommit(t, store, id+1, oldDeltaRS, folder, row{id})
				store.(overwritable).SetModTime(deltalog.CommitName(id+1), time.Now())
			}
			time.Sleep(time.Hour) // until then, delta-rs may be writing a checkpoint
			distant := storetest.Distant(store)
			g := openCommitter(t, distant)
			for id := range files {
				_, sent := distant.Trips(func() {
					must(g.Commit(t.Context(), removalWhere(t, g.Index(), fmt.Sprint("ID = ", id))))
					time.Sleep(noticed)
				})
				requests[folder] += len(sent)
				must(maintenance.Checkpoint(t.Context(), g.Log(), maintenance.CheckpointOptions{}))
			}
		})
	}
	if requests[withSpace] != requests["plain"] {
		t.Errorf("requests by folder: %v", requests)
	}
}

func TestJoinerBuildsAgainAfterARespelling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tableWithSpace(t)
		g := openCommitter(t, store)
		build := func(context.Context, []int) (*conflict.Transaction, error) {
			txn := removalWhere(t, g.Index(), "ID <= 2")
			if txn.ReadVersion == 1 {
				writeCommit(t, store, 2, oldDeltaRS, "plain", row{9})
				respell(t, store, 2)
			}
			return txn, nil
		}
		joiner := conflict.Joiner[int, int]{Committer: g, Build: build}
		if _, err := joiner.Commit(t.Context(), []int{1}, 1); err != nil {
			t.Fatal(err)
		}
		wantIDs(t, open(t, store), 9)
	})
}

func TestTableIsOpenedBetweenACommitAndItsCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tableWithSpace(t)
		writeCommit(t, store, 2, oldDeltaRS, "plain", row{9})
		table := open(t, store)
		wantIDs(t, table, 1, 2, 9)
		respell(t, store, 2)
		must(table.Delete(t.Context(), "ID = 1"))
		wantIDs(t, open(t, store), 2, 9)
	})
}

func TestPathIsRespelledAtTheVersionOfALookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		store := tableWithSpace(t)
		table := open(t, store)
		writeCommit(t, store, 2, oldDeltaRS, "plain", row{9})
		check(table.Refresh(ctx))
		runs := 0
		_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
			for r, err := range deltaskip.ScanRowsIn[row](ctx, tx, deltaskip.Where("ID = 1")) {
				must(r, err)
			}
			must(tx.Delete(ctx, "ID = 1"))
			runs++
			if runs == 1 {
				respell(t, store, 2)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		wantIDs(t, open(t, store), 2, 9)
	})
}

// A compaction plans with the old spellings, and finds out when it reads the adds.
func TestCompactAfterARespellingMergesTheFiles(t *testing.T) {
	run(t, "compact", func(t *testing.T) {
		store := tableWithSpace(t)
		table := open(t, store)
		wantIDs(t, table, 1, 2)
		writeCommit(t, store, 2, oldDeltaRS, withSpace+"2", row{8})
		writeCommit(t, store, 3, oldDeltaRS, withSpace+"3", row{9})
		check(table.Refresh(t.Context()))
		respell(t, store, 3)
		got := must(table.Compact(t.Context(), deltaskip.CompactOptions{}))
		if got.FilesRemoved != 3 || got.FilesLeft != 0 || len(got.Groups) != 1 {
			t.Errorf("got %+v", got)
		}
		wantIDs(t, open(t, store), 1, 2, 8, 9)
	})
}
