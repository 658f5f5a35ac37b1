package lifecycle

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A burial is a table whose version 2 gets written a second time, after a clean-up that has left version 1.
type burial struct {
	*testing.T
	mem   *storetest.Mem
	store logstore.Store // for the code under test
	// before is called with each request for the commit of version 2. It may be nil.
	before func(storetest.Op)
}

const (
	buriedVersion = 2
	lateApp       = "source"
	lateID        = "late"
)

// A frozenStore never gives up a request, as in a process that stands still while one is under way.
type frozenStore struct {
	logstore.Store
	before func(op storetest.Op, name string)
}

// Behind implements hedge.Front.
func (*frozenStore) Behind() logstore.Store { return nil }

func (s *frozenStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	s.before(storetest.Get, name)
	return s.Store.Get(ctx, name, limit)
}

func (s *frozenStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	s.before(storetest.PutIfAbsent, name)
	return s.Store.PutIfAbsent(context.WithoutCancel(ctx), name, data)
}

// newBurial returns a table at version 1.
func newBurial(t *testing.T) *burial {
	b := &burial{T: t, mem: &storetest.Mem{}}
	b.store = &frozenStore{Store: b.mem, before: func(op storetest.Op, name string) {
		if name == deltalog.CommitName(buriedVersion) && b.before != nil {
			b.before(op)
		}
	}}
	logonly.Create(t, b.mem, "x")
	b.mem.SetModTime(deltalog.CommitName(0), time.Now())
	b.write(1, fileNamed("one"))
	return b
}

func fileNamed(path string) *action.Add {
	add := logonly.File(0)
	add.Path = path
	return add
}

func (b *burial) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *burial) log() *deltalog.Log { return deltalog.Open(b.store, deltalog.Options{}) }

func (b *burial) write(version int64, actions ...action.Action) {
	var text []byte
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	b.must(b.mem.PutIfAbsent(b.Context(), deltalog.CommitName(version), text))
	b.mem.SetModTime(deltalog.CommitName(version), time.Now())
}

func (b *burial) snapshot() *deltalog.Snapshot {
	s, err := deltalog.Open(b.mem, deltalog.Options{}).Snapshot(b.Context(), deltalog.SnapshotOptions{})
	b.must(err)
	b.Cleanup(func() { s.Close() })
	return s
}

// goOn commits versions 2 and 3, and lets them expire.
func (b *burial) goOn() {
	b.write(buriedVersion, fileNamed("two"))
	b.write(3, fileNamed("three"))
	time.Sleep(40 * 24 * time.Hour)
}

// checkpoint writes a checkpoint of version 3.
func (b *burial) checkpoint() {
	state, err := b.snapshot().State(b.Context())
	b.must(err)
	_, err = checkpoint.Write(b.Context(), b.mem, state, checkpoint.WriteOptions{})
	b.must(err)
	b.mem.SetModTime(deltalog.Dir+"/00000000000000000003.checkpoint.parquet", time.Now())
}

// cleanUp runs a clean-up that can't delete version 1.
func (b *burial) cleanUp() {
	store := storetest.Faulty(b.mem, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Delete && c.Name == deltalog.CommitName(1) {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	_, err := maintenance.CleanLog(b.Context(), deltalog.Open(store, deltalog.Options{}), maintenance.LogOptions{})
	if !errors.Is(err, logstore.ErrDenied) {
		b.Errorf("the clean-up: %v", err)
	}
}

// bury cleans up, and then lets the write of a frozen source arrive.
func (b *burial) bury() {
	b.cleanUp()
	info := &action.CommitInfo{}
	info.SetString("txnId", lateID)
	b.write(buriedVersion, append(lateBatch(), info)...)
}

// once calls f before the first request of some kind for the commit of version 2.
func (b *burial) once(op storetest.Op, f func()) {
	f = sync.OnceFunc(f)
	b.before = func(requested storetest.Op) {
		if requested == op {
			f()
		}
	}
}

func lateBatch() []action.Action {
	return []action.Action{fileNamed("batch"), &action.Txn{AppID: lateApp, Version: 1}}
}

// resend sends the batch until it is acknowledged, and checks that the table has it then.
func (b *burial) resend(send func() error) {
	b.Helper()
	err := send()
	if err != nil && !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
		err = send()
	}
	if err != nil {
		b.Errorf("sending the batch: %v", err)
	}
	if b.snapshot().Txns[lateApp] == nil {
		b.Error("the table lacks the batch")
	}
}

type (
	beginFunc  = func(context.Context) (*deltaskip.Transaction, error)
	commitFunc = func(context.Context, *deltaskip.Transaction) (deltaskip.Committed, error)
)

// sender returns a function that commits the batch in a new transaction. The committer has read version 1 by then.
func (b *burial) sender(begin beginFunc, commit commitFunc) func() error {
	_, err := begin(b.Context())
	b.must(err)
	return func() error {
		txn, err := begin(b.Context())
		if err == nil {
			txn.Actions = lateBatch()
			_, err = commit(b.Context(), txn)
		}
		return err
	}
}

func (b *burial) committer() *conflict.Committer {
	c, err := conflict.NewCommitter(b.Context(), b.log(), conflict.CommitOptions{})
	b.must(err)
	return c
}

func (b *burial) group() *conflict.GroupCommitter {
	g, err := conflict.OpenCommitter(b.Context(), b.store, conflict.GroupOptions{})
	b.must(err)
	b.Cleanup(g.Close)
	return g
}

// batchSenders return functions that commit the batch.
var batchSenders = map[string]func(*burial) func() error{
	"committer": func(b *burial) func() error {
		c := b.committer()
		return b.sender(c.Begin, c.Commit)
	},
	"group": func(b *burial) func() error {
		g := b.group()
		return b.sender(g.Begin, g.Commit)
	},
	"index": func(b *burial) func() error {
		g := b.group()
		return b.sender(g.Index().Begin, g.Commit)
	},
	"joiner": func(b *burial) func() error {
		g := b.group()
		joiner := &conflict.Joiner[int, *deltaskip.Transaction]{Committer: g}
		joiner.Build = func(_ context.Context, calls []*deltaskip.Transaction) (*deltaskip.Transaction, error) {
			return calls[0], nil
		}
		return b.sender(g.Begin, func(ctx context.Context, txn *deltaskip.Transaction) (deltaskip.Committed, error) {
			return joiner.Commit(ctx, []int{1}, txn)
		})
	},
	"table": func(b *burial) func() error {
		table := open(b.T, b.store, deltaskip.Options{})
		return b.sender(table.Begin, table.Commit)
	},
	"transact": func(b *burial) func() error {
		table := open(b.T, b.store, deltaskip.Options{})
		return func() error {
			o := deltaskip.ChangeOptions{Actions: lateBatch()[1:]}
			_, err := table.TransactWith(b.Context(), o, func(*deltaskip.Tx) error { return nil })
			return err
		}
	},
}

// The late write is the sender's own, or that of another process with the same batch.
func TestABatchIsSentAgainAfterAWriteBehindACheckpoint(t *testing.T) {
	moments := map[string]func(*burial){
		"own write": func(b *burial) {
			b.once(storetest.PutIfAbsent, func() {
				b.goOn()
				b.checkpoint()
				b.cleanUp()
			})
		},
		"during the sender's write": func(b *burial) {
			b.once(storetest.PutIfAbsent, func() {
				b.goOn()
				b.checkpoint()
				b.bury()
			})
		},
	}
	maps.Copy(moments, burialMoments)
	forEachBurial(t, batchSenders, moments, (*burial).resend)
}

// forEachBurial tests each route at each moment. A route reads version 1, and returns a call. The moment then moves the
// table on, and finish makes the call.
func forEachBurial[Call any](
	t *testing.T, routes map[string]func(*burial) Call, moments map[string]func(*burial), finish func(*burial, Call),
) {
	for route, prepare := range routes {
		for moment, arrange := range moments {
			t.Run(route+"/"+moment, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newBurial(t)
					call := prepare(b)
					arrange(b)
					finish(b, call)
				})
			})
		}
	}
}

// burialMoments move the table on, and let the late write arrive at different moments of the next call.
var burialMoments = map[string]func(*burial){
	"before the listing": func(b *burial) {
		b.goOn()
		b.checkpoint()
		b.bury()
	},
	"after the listing": func(b *burial) {
		b.goOn()
		b.once(storetest.Get, func() {
			b.checkpoint()
			b.bury()
		})
	},
}

// oldTransaction returns a transaction with the batch that has read version 1.
func (b *burial) oldTransaction() *deltaskip.Transaction {
	txn := &deltaskip.Transaction{}
	b.must(txn.ReadFrom(b.snapshot()))
	txn.Actions = lateBatch()
	b.must(b.mem.Put(b.Context(), "batch", nil)) // a committer looks for the files of an old transaction
	return txn
}

func (b *burial) wantRealFiles(paths []string) {
	b.Helper()
	slices.Sort(paths)
	if !slices.Equal(paths, []string{"one", "three", "two"}) {
		b.Errorf("the files are %v", paths)
	}
}

func TestNoAnswerRestsOnAWriteBehindACheckpoint(t *testing.T) {
	routes := map[string]func(*burial) func(){
		"last batch": func(b *burial) func() {
			table := open(b.T, b.store, deltaskip.Options{})
			return func() {
				if last, err := table.LastBatch(b.Context(), lateApp); last != nil || err != nil {
					b.Errorf("%+v, %v", last, err)
				}
			}
		},
		"files of a table": func(b *burial) func() {
			table := open(b.T, b.store, deltaskip.Options{})
			_, _, err := table.BeginWhere(b.Context(), deltaskip.Read{SQL: "id >= 0"})
			b.must(err)
			return func() {
				b.must(table.Refresh(b.Context()))
				_, files, err := table.BeginWhere(b.Context(), deltaskip.Read{SQL: "id >= 0"})
				b.must(err)
				b.wantRealFiles(logonly.Paths(files))
			}
		},
		"new snapshot": func(b *burial) func() {
			return func() {
				s, err := b.log().Snapshot(b.Context(), deltalog.SnapshotOptions{})
				b.must(err)
				defer s.Close()
				if s.Txns[lateApp] != nil {
					b.Error("the snapshot has the batch")
				}
			}
		},
		"head from an old checksum file": func(b *burial) func() {
			log := b.log()
			head, err := log.Head(b.Context())
			b.must(err)
			b.must(log.WriteChecksum(b.Context(), head))
			const name = deltalog.Dir + "/00000000000000000001.crc"
			text, _, err := b.mem.Get(b.Context(), name, 1<<20)
			b.must(err)
			return func() { // as after the clean-up of an engine that leaves checksum files alone
				b.must(b.mem.Put(b.Context(), name, text))
				_ = b.mem.Delete(b.Context(), deltalog.Dir+"/00000000000000000003.crc") // it may not exist
				b.must(b.mem.Put(b.Context(), deltalog.Dir+"/_last_checkpoint", nil))
				head, err := b.log().Head(b.Context())
				b.must(err)
				if last, _ := head.Txn(lateApp); last != nil {
					b.Error("the head has the batch")
				}
			}
		},
		"old transaction": func(b *burial) func() {
			txn := b.oldTransaction()
			return func() {
				if got, err := b.committer().Commit(b.Context(), txn); !errors.Is(err, conflict.ErrCleanedUp) {
					b.Errorf("%+v, %v", got, err)
				}
			}
		},
		"read version set by hand": func(b *burial) func() {
			txn := b.oldTransaction()
			return func() {
				txn.ReadVersion = 3
				b.resend(func() error {
					_, err := b.committer().Commit(b.Context(), txn)
					return err
				})
			}
		},
		"checker": func(b *burial) func() {
			txn := b.oldTransaction()
			checker, err := conflict.NewChecker(b.log(), conflict.Options{})
			b.must(err)
			return func() {
				if got, err := checker.Check(b.Context(), txn, conflict.Newest); err == nil {
					b.Errorf("the outcome is %v", got.Outcome)
				}
			}
		},
		"resolving the late write": func(b *burial) func() { return func() { b.wantVersionGone(lateID) } },
		"resolving another write":  func(b *burial) func() { return func() { b.wantVersionGone("other") } },
		"walk that follows the log": func(b *burial) func() {
			next, stop := iter.Pull2(b.walk(1, 3, func(int) error { return nil }))
			b.Cleanup(stop)
			_, err, _ := next()
			b.must(err)
			return func() {
				if step, err, _ := next(); err == nil && conflict.Holds(step.Commit, lateID) {
					b.Error("the walk has the late commit")
				}
			}
		},
	}
	forEachBurial(t, routes, burialMoments, func(_ *burial, ask func()) { ask() })
}

func (b *burial) wantVersionGone(id string) {
	b.Helper()
	fate, err := b.committer().Resolve(b.Context(), &deltaskip.OutcomeUnknownError{Version: buriedVersion, TxnID: id})
	if fate != conflict.VersionGone || err != nil {
		b.Errorf("%v, %v", fate, err)
	}
}

// The index of a busy table reads the next commit while it lists the log. The late write arrives between the two.
func TestAnIndexDoesNotKeepALateCommitThatItReadBesideItsListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBurial(t)
		b.must(b.mem.Delete(t.Context(), deltalog.CommitName(1)))
		g := b.group()
		b.write(1, fileNamed("one"))
		send := b.sender(g.Index().Begin, g.Commit) // the index finds one commit, so it expects another
		b.goOn()
		b.once(storetest.Get, func() {
			synctest.Wait() // for the listing
			b.checkpoint()
			b.bury()
		})
		b.resend(send)
	})
}

func TestASearchDoesNotFindAWriteBehindACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBurial(t)
		burialMoments["before the listing"](b)
		s, err := txnsearch.Find(t.Context(), b.log(), lateID, conflict.Holds, txnsearch.Options{})
		b.must(err)
		if s.Commit != nil || !slices.Equal(s.Gone, []deltalog.Range{{First: 0, Last: buriedVersion}}) {
			t.Errorf("%+v", s)
		}
	})
}

// A frozen writer creates the table, with its first batch. Another one has done so long ago.
func TestACommitterDoesNotBeginWithALateVersionZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBurial(t)
		first := b.snapshot()
		creation := []action.Action{first.Protocol, first.Metadata}
		b.goOn()
		b.checkpoint()
		b.must(b.mem.Delete(t.Context(), deltalog.CommitName(0)))
		b.write(0, append(lateBatch(), creation...)...)
		c := b.committer()
		txn := &deltaskip.Transaction{ReadVersion: -1, Actions: append(lateBatch(), creation...)}
		_, err := c.Commit(t.Context(), txn)
		if !errors.Is(err, deltaskip.ErrConflict) || errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("creating the table again: %v", err)
		}
		b.resend(b.sender(c.Begin, c.Commit))
	})
}

// Copying a table gives its files new times, in any order.
func TestLateFilesOfAWholeLogAreWinners(t *testing.T) {
	for moment, op := range map[string]storetest.Op{"before the listing": "", "after the listing": storetest.Get} {
		t.Run(moment, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBurial(t)
				txn := b.oldTransaction()
				b.goOn()
				b.checkpoint()
				touch := func() { b.mem.SetModTime(deltalog.CommitName(buriedVersion), time.Now().Add(time.Hour)) }
				b.once(op, touch)
				if op == "" {
					touch()
				}
				if got, err := b.committer().Commit(t.Context(), txn); got.Version != 4 || err != nil {
					t.Errorf("%+v, %v", got, err)
				}
			})
		})
	}
}

// walk reads the head with a new log, and yields the commits of some versions.
func (b *burial) walk(first, last int64, wait func(waits int) error) iter.Seq2[deltalog.Step, error] {
	log := b.log()
	newest, err := log.Head(b.Context())
	b.must(err)
	return log.WalkTable(b.Context(), newest, first, last, wait)
}
