package recompute

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A repair is one of many ways to reuse a file after a stray remove. They share one rule, so they share these tests.

// strayForms change the remove of a file with a deletion vector so that it misses the file.
var strayForms = map[string]func(*action.Remove){
	"no vector": func(r *action.Remove) { r.DeletionVector = nil },
	"another vector": func(r *action.Remove) {
		other := *r.DeletionVector
		other.Offset = new(int32(1000))
		r.DeletionVector = &other
	},
	"another spelling": func(r *action.Remove) { r.Path = strings.Replace(r.Path, "part", "%70art", 1) },
}

// The versions of a strayed table.
const (
	beforeStray  = 3
	strayVersion = 4
)

// A strayed table has the ids 11 to 29. Its first file has a deletion vector, and false statistics.
type strayed struct {
	fixture
	file *action.Add
}

func newStrayed(t *testing.T) strayed {
	f := newFixture(t, 2, properties(vectors, "feature.domainMetadata=supported"))
	f.lowerMaximum(1)
	f.check(deleting("id = 10")(f))
	adds := f.adds()
	return strayed{f, adds[slices.IndexFunc(adds, func(a *action.Add) bool { return a.DeletionVector != nil })]}
}

func (f strayed) write(version int64, actions ...action.Action) {
	var text []byte
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	f.check(f.store.PutIfAbsent(f.Context(), deltalog.CommitName(version), text))
}

// move commits a copy of the file in its place, with more actions. Without a commitInfo, its writer is unknown.
func (f strayed) move(form func(*action.Remove), dataChange bool, more ...action.Action) {
	data, _, err := f.store.Get(f.Context(), f.file.Path, math.MaxInt32)
	f.check(err)
	moved := *f.file
	moved.Path = "moved.parquet"
	moved.DataChange = dataChange
	f.check(f.store.Put(f.Context(), moved.Path, data))
	remove := f.file.Removal(new(int64(1)), dataChange)
	form(remove)
	f.write(strayVersion, append([]action.Action{remove, &moved}, more...)...)
}

func (f strayed) info(fields string) action.Action {
	info, err := action.Parse([]byte(`{"commitInfo":{` + fields + `}}`))
	f.check(err)
	return info
}

// escape spells the file's path with a needless escape in all commits up to the move.
func (f strayed) escape() {
	escaped := strings.Replace(f.file.Path, "part", "%70art", 1)
	for version := range int64(strayVersion + 1) {
		name := deltalog.CommitName(version)
		text, _, err := f.store.Get(f.Context(), name, math.MaxInt32)
		f.check(err)
		f.check(f.store.Put(f.Context(), name, bytes.ReplaceAll(text, []byte(f.file.Path), []byte(escaped))))
	}
	f.file.Path = escaped
}

// checkpoint writes the checkpoint of the move, with or without the old file.
func (f strayed) checkpoint(keepsFile bool) {
	s, err := f.log().Snapshot(f.Context(), deltalog.SnapshotOptions{Version: new(int64(strayVersion))})
	f.check(err)
	defer s.Close()
	state, err := s.State(f.Context())
	f.check(err)
	state.Adds = func(yield func(*action.Add, error) bool) {
		for a, err := range s.Adds(f.Context()) {
			if (err != nil || keepsFile || a.Path != f.file.Path) && !yield(a, err) {
				return
			}
		}
	}
	_, err = checkpoint.Write(f.Context(), f.store, state, checkpoint.WriteOptions{})
	f.check(err)
}

// checkEachRowOnce checks that a new reader finds all rows that no route deletes, and none twice.
func (f strayed) checkEachRowOnce() {
	f.Helper()
	var want []int64
	for id := int64(11); id < 30; id++ {
		want = append(want, id)
	}
	want = slices.DeleteFunc(want, func(id int64) bool { return id == 15 })
	if got := f.ids(f.open(), "id <> 15"); !slices.Equal(got, want) {
		f.Errorf("the ids are %v, want %v", got, want)
	}
}

// tagging returns a transaction that adds the selected files again, with a tag.
func (f strayed) tagging(dataChange bool) *conflict.Transaction {
	return f.taggingIn(f.snapshot(), dataChange)
}

func (f strayed) taggingIn(s *deltalog.Snapshot, dataChange bool) *conflict.Transaction {
	txn := &conflict.Transaction{}
	f.check(txn.ReadFrom(s))
	adds, err := txn.SelectFiles(f.Context(), s, conflict.Read{SQL: "id = 15"})
	f.check(err)
	for _, a := range adds {
		a.DataChange = dataChange
		a.Tags = map[string]*string{"tier": new("cold")}
		txn.Actions = append(txn.Actions, a)
	}
	return txn
}

// commit commits with a Log that has read nothing.
func (f strayed) commit(txn *conflict.Transaction) error {
	c, err := conflict.OpenCommitter(f.Context(), f.store, conflict.GroupOptions{})
	f.check(err)
	defer c.Close()
	_, err = c.Commit(f.Context(), txn)
	return err
}

func errorOf[T any](_ T, err error) error { return err }

// routes are the ways in which a commit reuses an existing file.
var routes = map[string]func(strayed, *deltaskip.Table) error{
	"repair": func(f strayed, _ *deltaskip.Table) error {
		result, err := f.try(f.Context(), Options{})
		return errors.Join(err, result.Refused[f.file.Path])
	},
	"dry run of a repair": func(f strayed, _ *deltaskip.Table) error {
		result, err := f.try(f.Context(), Options{DryRun: true})
		return errors.Join(err, result.Refused[f.file.Path])
	},
	"dry run of a restore": func(f strayed, t *deltaskip.Table) error {
		return errorOf(t.Restore(f.Context(), deltaskip.RestoreOptions{Version: new(int64(beforeStray)), DryRun: true}))
	},
	"delete": func(f strayed, t *deltaskip.Table) error { return errorOf(t.Delete(f.Context(), "id = 15")) },
	"update": func(f strayed, t *deltaskip.Table) error {
		type change struct {
			Site string `delta:"site"`
		}
		return errorOf(t.Update(f.Context(), "id > 0", deltaskip.Set(change{"new"})))
	},
	"upsert": func(f strayed, t *deltaskip.Table) error {
		return errorOf(deltaskip.UpsertRows(f.Context(), t, []row{{ID: 15}}, "id"))
	},
	"compact": func(f strayed, t *deltaskip.Table) error {
		return errorOf(t.Compact(f.Context(), deltaskip.CompactOptions{}))
	},
	"backfill": func(f strayed, t *deltaskip.Table) error {
		return errorOf(t.SetProperties(f.Context(), properties(rowTracking).Properties))
	},
	"restore": func(f strayed, t *deltaskip.Table) error {
		return errorOf(t.Restore(f.Context(), deltaskip.RestoreOptions{Version: new(int64(beforeStray))}))
	},
	"tag":             func(f strayed, _ *deltaskip.Table) error { return f.commit(f.tagging(false)) },
	"tag as new data": func(f strayed, _ *deltaskip.Table) error { return f.commit(f.tagging(true)) },
	"tag with an engine": func(f strayed, _ *deltaskip.Table) error {
		return errorOf(conflict.Check(f.Context(), f.tagging(true)))
	},
}

func TestNoRouteReusesAFileBeforeTheCheckpointOfAStrayRemove(t *testing.T) {
	for route, run := range routes {
		for i, name := range slices.Sorted(maps.Keys(strayForms)) {
			form := strayForms[name]
			for j, dataChange := range []bool{false, true} {
				if !allcases.Includes(2, i+j) {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/dataChange=%t", route, name, dataChange), func(t *testing.T) {
					f := newStrayed(t)
					warm := f.open()
					f.check(errorOf(warm.Delete(t.Context(), "id = 10")))
					f.move(form, dataChange)
					for _, table := range []*deltaskip.Table{warm, f.open()} {
						f.check(table.Refresh(t.Context()))
						err := run(f, table)
						if !errors.Is(err, strays.ErrDoubted) || !errors.Is(err, logstore.ErrNotWritten) {
							t.Errorf("before the checkpoint: %v", err)
						}
					}
					f.checkpoint(false)
					f.checkEachRowOnce()
					err := run(f, warm)
					if errors.Is(err, conflict.ErrCleanedUp) { // the open table had yet to use the checkpoint
						err = run(f, warm)
					}
					f.check(err)
					f.checkEachRowOnce()
				})
			}
		}
	}
}

func TestNoRouteMissesAStrayRemove(t *testing.T) {
	cases := map[string]func(strayed){
		"right after a checkpoint": func(f strayed) {
			f.fixture.checkpoint()
			f.move(strayForms["no vector"], false)
		},
		"of a path with an escape": func(f strayed) {
			f.move(strayForms["no vector"], false)
			f.escape()
		},
	}
	for route, run := range routes {
		for name, arrange := range cases {
			t.Run(route+"/"+name, func(t *testing.T) {
				f := newStrayed(t)
				arrange(f)
				if err := run(f, f.open()); !errors.Is(err, strays.ErrDoubted) {
					t.Error(err)
				}
			})
		}
	}
}

// A program may name a file in its actions without having selected it.
func TestAnEngineDoubtsAFileThatWasNotSelected(t *testing.T) {
	for name, fill := range map[string]func(*conflict.Transaction, *action.Add){
		"only its add changes": func(txn *conflict.Transaction, file *action.Add) {
			file.DataChange = false
			txn.Actions = []action.Action{file}
			txn.CommitInfo = &action.CommitInfo{}
			txn.CommitInfo.SetString("isolationLevel", "SnapshotIsolation")
		},
		"it is rewritten": func(txn *conflict.Transaction, file *action.Add) {
			copied := *file
			copied.Path = "copied.parquet"
			txn.Actions = []action.Action{file.Removal(new(int64(1)), true), &copied}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStrayed(t)
			f.move(strayForms["no vector"], false)
			txn := &conflict.Transaction{ReadFiles: []conflict.ReadFile{}}
			fill(txn, f.file)
			f.check(txn.ReadFrom(f.snapshot()))
			if _, err := conflict.Check(t.Context(), txn); !errors.Is(err, strays.ErrDoubted) {
				t.Error(err)
			}
		})
	}
}

func TestAnEngineTrustsTheCheckpointThatKeepsAFile(t *testing.T) {
	f := newStrayed(t)
	f.move(strayForms["no vector"], false)
	log := f.log()
	check := func() error {
		s, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
		f.check(err)
		defer s.Close()
		return errorOf(conflict.Check(t.Context(), f.taggingIn(s, true)))
	}
	if err := check(); !errors.Is(err, strays.ErrDoubted) {
		t.Errorf("before the checkpoint: %v", err)
	}
	f.checkpoint(true)
	f.check(check())
}

// The committer takes no snapshot before the commit, and the transaction hasn't come from one.
func TestACommitterDoubtsARemoveThatItHasFollowed(t *testing.T) {
	f := newStrayed(t)
	c, err := conflict.NewCommitter(t.Context(), f.log(), conflict.CommitOptions{})
	f.check(err)
	f.check(c.Refresh(t.Context()))
	f.move(strayForms["no vector"], false)
	f.check(c.Refresh(t.Context()))
	head := c.Head()
	txn := &conflict.Transaction{
		ReadVersion: head.Version, Protocol: head.Protocol, Metadata: head.Metadata,
		Actions: []action.Action{f.file}, ReadFiles: []conflict.ReadFile{},
	}
	if _, err := c.Commit(t.Context(), txn); !errors.Is(err, strays.ErrDoubted) {
		t.Error(err)
	}
}

func TestAFailedRequestEndsNoDoubt(t *testing.T) {
	for name, write := range map[string]func(strayed, *deltalog.Log) error{
		"commit": func(f strayed, log *deltalog.Log) error {
			c, err := conflict.NewCommitter(f.Context(), log, conflict.CommitOptions{})
			if err != nil {
				return err
			}
			return errorOf(c.Commit(f.Context(), f.tagging(true)))
		},
		"checkpoint": func(f strayed, log *deltalog.Log) error {
			o := maintenance.CheckpointOptions{Now: f.snapshot().Head().Entry.ModTime}
			return errorOf(maintenance.Checkpoint(f.Context(), log, o))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStrayed(t)
			f.move(strayForms["no vector"], false, f.info(`"operation":"OPTIMIZE"`))
			for failing := int64(1); ; failing++ {
				store := storetest.Faulty(f.store, func(c storetest.Call) storetest.Fault {
					if c.N == failing {
						return storetest.Fail(logstore.ErrDenied)
					}
					return nil
				})
				if write(f, deltalog.Open(store, deltalog.Options{})) == nil {
					t.Fatalf("written after request %d has failed", failing)
				}
				if store.Calls() < failing {
					break
				}
			}
		})
	}
}

func TestStrayRemoveOfAWinnerDoublesNoRow(t *testing.T) {
	for _, route := range []string{"delete", "update", "upsert"} {
		for name, form := range strayForms {
			for _, dataChange := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/dataChange=%t", route, name, dataChange), func(t *testing.T) {
					f := newStrayed(t)
					table := f.open()
					f.move(form, dataChange)
					if err := routes[route](f, table); err != nil && !errors.Is(err, strays.ErrDoubted) {
						t.Error(err)
					}
					f.checkpoint(false)
					f.checkEachRowOnce()
				})
			}
		}
	}
}

func TestRepairLosesToAStrayRemove(t *testing.T) {
	for name, form := range strayForms {
		for _, at := range moments {
			t.Run(fmt.Sprintf("%s/%s", name, at), func(t *testing.T) {
				f := newStrayed(t)
				f.lowerMaximum(2)
				result, err := f.repairBeside(at, func() { f.move(form, false) })
				if err != nil || result.Repaired != 1 || result.Refused[f.file.Path] == nil {
					t.Errorf("%+v, %v", result, err)
				}
				f.checkpoint(false)
				f.checkEachRowOnce()
			})
		}
	}
}

func TestCheckpointBetweenSelectionAndCommit(t *testing.T) {
	for name, form := range strayForms {
		t.Run(name, func(t *testing.T) {
			f := newStrayed(t)
			f.move(form, false)
			txn := f.tagging(true)
			f.checkpoint(false)
			if err := f.commit(txn); !errors.Is(err, conflict.ErrCleanedUp) {
				t.Error(err)
			}
			f.checkEachRowOnce()
		})
	}
}

func TestDoubtEndsIfTheFileStays(t *testing.T) {
	ends := map[string]func(strayed){
		"a checkpoint keeps it": func(f strayed) { f.checkpoint(true) },
		"a commit adds it":      func(f strayed) { f.write(strayVersion+1, f.file) },
	}
	for route, run := range routes {
		for name, end := range ends {
			t.Run(route+"/"+name, func(t *testing.T) {
				f := newStrayed(t)
				table := f.open()
				f.move(strayForms["no vector"], false)
				f.check(table.Refresh(t.Context()))
				end(f)
				if route != "upsert" { // it would find its key twice
					f.check(run(f, table))
				} else if err := run(f, table); errors.Is(err, strays.ErrDoubted) {
					t.Error(err)
				}
			})
		}
	}
}

func TestOtherWorkGoesOnAfterAStrayRemove(t *testing.T) {
	f := newStrayed(t)
	f.move(strayForms["no vector"], false)
	table := f.open()
	f.check(errorOf(table.Delete(t.Context(), "id = 25")))
	f.check(errorOf(deltaskip.AppendRows(t.Context(), table, rowsFrom(30))))
	f.check(errorOf(table.Delete(t.Context(), "id < 20"))) // it keeps no row of the file
	f.check(errorOf(table.Restore(t.Context(), deltaskip.RestoreOptions{Version: new(int64(beforeStray))})))
	f.checkpoint(false)
	f.checkEachRowOnce()
}

func TestRestoreMayRemoveADoubtedFile(t *testing.T) {
	f := newStrayed(t)
	f.move(strayForms["no vector"], false)
	f.check(errorOf(f.open().Restore(t.Context(), deltaskip.RestoreOptions{Version: new(int64(0))})))
	if ids := f.ids(f.open(), "id > 0"); len(ids) > 0 {
		t.Errorf("the ids are %v", ids)
	}
}

func TestFileThatWasProperlyRemovedMayComeBack(t *testing.T) {
	f := newStrayed(t)
	f.write(strayVersion, f.file.Removal(new(int64(1)), true))
	txn := &conflict.Transaction{Actions: []action.Action{f.file}, ReadFiles: []conflict.ReadFile{}}
	f.check(txn.ReadFrom(f.snapshot()))
	f.check(errorOf(conflict.Check(t.Context(), txn)))
	f.check(f.commit(txn))
	f.check(deleting("id = 15")(f.fixture))
	f.checkEachRowOnce()
}

// An overwrite is the remedy for rows that a stray remove has doubled.
func TestOverwriteAfterAStrayRemove(t *testing.T) {
	f := newStrayed(t)
	f.move(strayForms["another spelling"], true)
	table := f.open()
	rows := table.Scan(t.Context(), deltaskip.Query{Version: new(int64(beforeStray))})
	f.check(errorOf(table.Overwrite(t.Context(), deltaskip.OverwriteOptions{}, rows)))
	f.checkEachRowOnce()
}

func TestNoDoubtIfTheWriterKeepsTheFile(t *testing.T) {
	for writer, keeps := range map[string]bool{
		`"engineInfo":"delta-rs:py-1.8.0"`:     true,
		`"clientVersion":"delta-rs.py-1.0.0"`:  true,
		`"clientVersion":"delta-rs.py-0.25.5"`: false,
		`"engineInfo":"another"`:               false,
	} {
		for _, route := range []string{"repair", "delete", "compact"} {
			t.Run(writer+"/"+route, func(t *testing.T) {
				for _, isWarm := range []bool{false, true} {
					f := newStrayed(t)
					table := f.open()
					f.check(errorOf(table.Delete(t.Context(), "id = 10")))
					f.move(strayForms["another spelling"], true, f.info(writer))
					if !isWarm {
						table = f.open()
					}
					f.check(table.Refresh(t.Context()))
					err := routes[route](f, table)
					if keeps && err != nil || !keeps && !errors.Is(err, strays.ErrDoubted) {
						t.Errorf("with a warm table %t: %v", isWarm, err)
					}
				}
			})
		}
	}
}

// Some writers log the add before the remove, and some write no commitInfo.
func TestNewVectorOfAnUnknownWriterLeavesNoDoubt(t *testing.T) {
	for route, run := range routes {
		for _, addFirst := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/addFirst=%t", route, addFirst), func(t *testing.T) {
				f := newStrayed(t)
				table := f.open()
				unmarked := *f.file
				unmarked.DeletionVector = nil
				f.write(strayVersion, f.file.Removal(new(int64(1)), true), &unmarked)
				gone := &action.Remove{Path: "gone.parquet", DataChange: true} // so that the ledger keeps this commit
				actions := []action.Action{unmarked.Removal(new(int64(1)), true), gone, f.file}
				if addFirst {
					slices.Reverse(actions)
				}
				f.write(strayVersion+1, actions...)
				f.check(table.Refresh(t.Context()))
				f.check(run(f, table))
				f.checkEachRowOnce()
			})
		}
	}
}

// An Engine can't look a file up, so the index that follows the log has to report the add, too.
func TestAnEngineTrustsAFileThatWasAddedAgain(t *testing.T) {
	f := newStrayed(t)
	index, err := conflict.OpenIndex(t.Context(), f.log(), conflict.IndexOptions{})
	f.check(err)
	defer index.Close()
	check := func() error {
		txn, err := index.Begin(t.Context())
		f.check(err)
		adds, err := index.SelectFiles(t.Context(), txn, conflict.Read{SQL: "id = 15"})
		f.check(err)
		for _, a := range adds {
			a.DataChange = true
			txn.Actions = append(txn.Actions, a)
		}
		return errorOf(conflict.Check(t.Context(), txn))
	}
	f.check(check())
	f.move(strayForms["no vector"], false)
	if err := check(); !errors.Is(err, strays.ErrDoubted) {
		t.Errorf("after the remove: %v", err)
	}
	f.write(strayVersion+1, f.file)
	f.check(check())
}

func TestCompactionLeavesOutADoubtedFile(t *testing.T) {
	for _, filesInAGroup := range []int64{3, 100} {
		t.Run(fmt.Sprint(filesInAGroup), func(t *testing.T) {
			f := newStrayed(t)
			f.move(strayForms["no vector"], false)
			table := f.open()
			for id := int64(30); id < 90; id += rowsPerFile {
				f.check(errorOf(deltaskip.AppendRows(t.Context(), table, rowsFrom(id))))
			}
			want := f.ids(table, "id >= 30")
			result, err := table.Compact(t.Context(), deltaskip.CompactOptions{
				TargetBytes: filesInAGroup*f.file.Size + f.file.Size/2,
			})
			if !errors.Is(err, strays.ErrDoubted) || result.FilesRemoved < 6 {
				t.Errorf("%+v, %v", result, err)
			}
			f.checkpoint(false)
			if got := f.ids(f.open(), "id >= 30"); !slices.Equal(got, want) {
				t.Errorf("the new ids are %v, want %v", got, want)
			}
			f.check(errorOf(f.open().Delete(t.Context(), "id >= 30")))
			f.checkEachRowOnce()
		})
	}
}

func TestCallsBesideADoubtedOneSucceed(t *testing.T) {
	f := newStrayed(t)
	f.move(strayForms["no vector"], false)
	table := f.open()
	var calls sync.WaitGroup
	for _, id := range []int64{15, 21, 22, 23, 24, 25, 26} {
		calls.Go(func() {
			_, err := deltaskip.UpsertRows(t.Context(), table, []row{{ID: id}}, "id")
			if id == 15 && !errors.Is(err, strays.ErrDoubted) || id != 15 && err != nil {
				t.Errorf("id %d: %v", id, err)
			}
		})
	}
	calls.Wait()
	f.checkpoint(false)
	f.checkEachRowOnce()
}

func TestOwnCheckpointWaitsForThatOfAnOptimize(t *testing.T) {
	optimized := func(t *testing.T, form func(*action.Remove)) strayed {
		f := newStrayed(t)
		f.move(form, false, f.info(`"operation":"OPTIMIZE"`))
		f.write(strayVersion+1, f.info(`"operation":"WRITE"`))
		return f
	}
	write := func(f strayed, later time.Duration) error {
		o := maintenance.CheckpointOptions{Now: f.snapshot().Head().Entry.ModTime.Add(later)}
		return errorOf(maintenance.Checkpoint(f.Context(), f.log(), o))
	}
	t.Run("it comes", func(t *testing.T) {
		f := optimized(t, strayForms["no vector"])
		for _, later := range []time.Duration{0, -time.Minute} { // this machine's clock may be behind
			if err := write(f, later); !errors.Is(err, logstore.ErrNotWritten) {
				t.Errorf("after %s: %v", later, err)
			}
		}
		f.checkpoint(false)
		f.check(write(f, 0))
		f.checkEachRowOnce()
	})
	t.Run("it never comes", func(t *testing.T) {
		f := optimized(t, strayForms["no vector"])
		f.check(write(f, ledger.WatchedFor+time.Minute))
		f.check(routes["delete"](f, f.open()))
	})
	t.Run("it would keep the file, which the remove spells differently", func(t *testing.T) {
		f := optimized(t, func(r *action.Remove) {
			strayForms["no vector"](r)
			strayForms["another spelling"](r)
		})
		f.check(write(f, 0))
	})
	t.Run("the remove names the vector", func(t *testing.T) {
		f := optimized(t, func(*action.Remove) {})
		f.check(write(f, 0))
		f.checkEachRowOnce()
	})
}

// A table that is opened from a checksum file has read none of the commits before that file.
func TestDoubtBehindAChecksumFile(t *testing.T) {
	for route, run := range routes {
		t.Run(route, func(t *testing.T) {
			f := newStrayed(t)
			f.move(strayForms["no vector"], false)
			f.write(strayVersion+1, f.info(`"operation":"WRITE"`))
			s := f.snapshot()
			size, err := s.Size(t.Context())
			f.check(err)
			head := s.Head()
			head.Size = &size
			f.check(f.log().WriteChecksum(t.Context(), head))
			if err := run(f, f.open()); !errors.Is(err, strays.ErrDoubted) {
				t.Error(err)
			}
			f.checkpoint(false)
			f.checkEachRowOnce()
		})
	}
}
