package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A quirk changes an entry in the response to a request, which is "list", "read" or "write".
type quirk func(request string, e *logstore.Entry)

func noQuirk(string, *logstore.Entry) {}

func retag(request string, change func(string) string) quirk {
	return func(r string, e *logstore.Entry) {
		if r == request {
			e.ETag = change(e.ETag)
		}
	}
}

var tagsIssued atomic.Int64

var quirks = map[string]quirk{
	"equal tags":      noQuirk,
	"weak tags":       retag("read", func(tag string) string { return `W/"` + tag + `-gzip"` }),
	"no listed tags":  retag("list", func(string) string { return "" }),
	"no read tags":    retag("read", func(string) string { return "" }),
	"a tag per route": func(request string, e *logstore.Entry) { e.ETag += request },
	"fresh tags":      func(_ string, e *logstore.Entry) { e.ETag = strconv.FormatInt(tagsIssued.Add(1), 10) },
	"coarse times":    func(_ string, e *logstore.Entry) { e.ModTime = e.ModTime.Truncate(time.Minute) },
	"rounded times": func(request string, e *logstore.Entry) {
		e.ETag = ""
		if request != "list" {
			e.ModTime = e.ModTime.Truncate(time.Second)
		}
	},
}

// A gateway is a bucket with a quirk. It counts requests.
type gateway struct {
	overwritable
	quirk                 quirk
	requests, checkpoints atomic.Int64
}

func newGateway(t *testing.T, q quirk) *gateway {
	time.Sleep(time.Millisecond) // so that times can be rounded
	g := &gateway{overwritable: overwritable{&storetest.Mem{}}, quirk: q}
	create(t, g)
	return g
}

func (g *gateway) List(ctx context.Context, dir, after string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		g.requests.Add(1)
		for e, err := range g.Mem.List(ctx, dir, after) {
			g.quirk("list", &e)
			if !yield(e, err) {
				return
			}
		}
	}
}

func (g *gateway) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	g.requests.Add(1)
	if strings.Contains(name, ".checkpoint.") {
		g.checkpoints.Add(1)
	}
	data, e, err := g.Mem.Get(ctx, name, limit)
	g.quirk("read", &e)
	return data, e, err
}

func (g *gateway) Open(ctx context.Context, name string) (logstore.File, error) {
	data, e, err := g.Get(ctx, name, 1<<30)
	if err != nil {
		return nil, err
	}
	return logstore.NewFile(ctx, e, data), nil
}

func (g *gateway) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	g.requests.Add(1)
	if err := g.PutIfAbsent(ctx, name, data); err != nil {
		return logstore.Entry{}, err
	}
	_, e, err := g.Mem.Get(ctx, name, 1<<30)
	g.quirk("write", &e)
	return e, err
}

// rewrite writes a commit again a moment later, with a text in place of another.
func (g *gateway) rewrite(t *testing.T, version int64, from, to string) {
	g.rewriteFile(t, deltalog.CommitName(version), from, to)
}

func (g *gateway) rewriteFile(t *testing.T, name, from, to string) {
	time.Sleep(time.Second)
	text, _, err := g.Mem.Get(t.Context(), name, 1<<30)
	check(err)
	check(g.Put(t.Context(), name, bytes.ReplaceAll(text, []byte(from), []byte(to))))
}

// Replicas and an engine without transaction ids write, while commits are encrypted again.
func TestETagsFailNoCall(t *testing.T) {
	work := func(t *testing.T, q quirk) (requests, checkpoints int64) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 0))
			g := newGateway(t, q)
			must(maintenance.Checkpoint(t.Context(), logOf(g), maintenance.CheckpointOptions{}))
			replicas := []*deltaskip.Table{open(t, g), open(t, g)}
			var ids []int64
			for version := int64(1); version <= 12; version++ {
				ids = append(ids, version)
				if version%3 == 0 {
					writeCommit(t, g, version, unknown, "plain", row{version})
					replicas[1].Close()
					replicas[1] = open(t, g)
				} else {
					_, err := deltaskip.UpsertRows(t.Context(), replicas[version%2], []row{{version}}, "ID")
					if err != nil {
						t.Fatal(err)
					}
				}
				g.rewrite(t, version-random.Int64N(2), "", "")
				time.Sleep(time.Duration(random.IntN(20)) * time.Second)
				for _, table := range replicas {
					wantIDs(t, table, ids...)
				}
			}
			requests = g.requests.Load()
			checkpoints = g.checkpoints.Load()
		})
		return requests, checkpoints
	}
	// Each of four new replicas may load its head and its index again, if a commit is rewritten before it is read.
	const forReloads = 4 * 2
	usual, usualCheckpoints := work(t, noQuirk)
	for name, q := range quirks {
		t.Run(name, func(t *testing.T) {
			requests, checkpoints := work(t, q)
			t.Logf("%d requests, %d for checkpoints", requests, checkpoints)
			maxRequests := 2 * usual
			maxCheckpoints := usualCheckpoints + forReloads
			if name == "fresh tags" { // every unread commit seems rewritten, so all replicas reload
				maxRequests = 3 * usual
				maxCheckpoints = 3 * usualCheckpoints
			}
			if requests > maxRequests || checkpoints > maxCheckpoints {
				t.Errorf("with equal tags, they are %d and %d", usual, usualCheckpoints)
			}
		})
	}
}

// The newest commit has no transaction id. If it has a checkpoint, nobody needs to read it.
func TestETagsReloadNoIndex(t *testing.T) {
	for name, q := range quirks {
		for _, checkpointed := range []int64{1, 2} {
			run(t, fmt.Sprint(name, ", checkpoint ", checkpointed), func(t *testing.T) {
				g := newGateway(t, q)
				for version := int64(1); version <= 2; version++ {
					writeCommit(t, g, version, unknown, "plain", row{version})
					if version == checkpointed {
						must(maintenance.Checkpoint(t.Context(), logOf(g), maintenance.CheckpointOptions{}))
					}
				}
				index := must(conflict.OpenIndex(t.Context(), logOf(g), conflict.IndexOptions{}))
				defer index.Close()
				removalWhere(t, index, "ID = 1")
				if checkpointed == 1 {
					g.rewrite(t, 2, "", "")
				}
				synctest.Wait()
				g.checkpoints.Store(0)
				g.requests.Store(0)
				const polls = 10
				for range polls {
					time.Sleep(noticed)
					removalWhere(t, index, "ID = 1")
				}
				if g.checkpoints.Load() > 0 || g.requests.Load() > 4*polls {
					t.Errorf("%d requests, %d for checkpoints", g.requests.Load(), g.checkpoints.Load())
				}
			})
		}
	}
}

func TestOverwriteOfTheSameSizeIsNoticed(t *testing.T) {
	for name, q := range quirks {
		run(t, name+", in an index", func(t *testing.T) {
			g := newGateway(t, q)
			writeCommit(t, g, 1, unknown, "first", row{1})
			writeCommit(t, g, 2, unknown, "plain", row{2})
			committer := openCommitter(t, g)
			txn := removalWhere(t, committer.Index(), "ID = 1")
			g.rewrite(t, 1, "first", "other")
			time.Sleep(noticed)
			if _, err := committer.Commit(t.Context(), txn); !errors.Is(err, conflict.ErrCleanedUp) {
				t.Errorf("a remove of a lost file: %v", err)
			}
		})
		run(t, name+", in a head", func(t *testing.T) {
			ctx := t.Context()
			g := newGateway(t, q)
			writeCommit(t, g, 1, unknown, "first", row{1})
			log := logOf(g)
			snapshot := must(log.Snapshot(ctx, deltalog.SnapshotOptions{}))
			defer snapshot.Close()
			heads := []*deltalog.Head{must(log.Head(ctx)), snapshot.Head()}
			g.rewrite(t, 1, "first", "other")
			for _, head := range heads {
				if err := log.CheckNotReplaced(ctx, head); !errors.Is(err, deltalog.ErrReplaced) {
					t.Errorf("got %v", err)
				}
			}
		})
		for _, read := range []bool{false, true} {
			run(t, fmt.Sprint(name, ", behind a checksum file, read=", read), func(t *testing.T) {
				ctx := t.Context()
				g := newGateway(t, q)
				writer := open(t, g)
				must(writer.SetProperties(ctx, map[string]string{"lost": "true"}))
				synctest.Wait()
				id := must(logOf(g).Head(ctx)).TxnID
				time.Sleep(time.Second)
				upsert(t, writer, 2)
				writer.Close()
				committer := openCommitter(t, g)
				g.rewrite(t, 1, id, strings.Repeat("0", len(id)))
				g.rewrite(t, 1, "lost", "kept")
				if read {
					must(committer.Log().Commit(ctx, 1))
				}
				time.Sleep(noticed)
				if must(committer.Begin(ctx)).Metadata.Enabled("lost") {
					t.Error("the table has a property that no commit has")
				}
			})
		}
	}
}

// The other writer replaces the checksum file, too. So nothing is left to compare the commit with.
func TestHeadFromAChecksumFileOutlivesNoOverwrite(t *testing.T) {
	for name, q := range quirks {
		for _, read := range []bool{false, true} {
			for _, property := range []string{"first", "other"} {
				run(t, fmt.Sprint(name, ", read=", read, ", ", property), func(t *testing.T) {
					ctx := t.Context()
					g := newGateway(t, q)
					writer := open(t, g)
					must(writer.SetProperties(ctx, map[string]string{"first": "true"}))
					time.Sleep(time.Second)
					upsert(t, writer, 2)
					writer.Close()
					committer := openCommitter(t, g)
					txn := must(committer.Begin(ctx))
					txn.Describe("WRITE", "test")
					g.rewrite(t, 1, "first", property)
					g.rewriteFile(t, deltalog.Dir+"/00000000000000000001.crc", "first", property)
					if read {
						must(committer.Log().Commit(ctx, 1))
					}
					time.Sleep(noticed)
					if !must(committer.Begin(ctx)).Metadata.Enabled(property) {
						t.Error("the table lacks the property of its commit")
					}
					if property == "first" { // a copy fails no transaction
						must(committer.Commit(ctx, txn))
					}
				})
			}
		}
	}
}

func TestLoneWriterReadsItsCommitsAtMostOnce(t *testing.T) {
	const commits = 20
	requests := map[string]int64{}
	for _, name := range []string{"equal tags", "a tag per route"} {
		run(t, name, func(t *testing.T) {
			g := newGateway(t, quirks[name])
			table := open(t, g)
			for id := range int64(commits) {
				must(deltaskip.AppendRows(t.Context(), table, []row{{id}}))
				time.Sleep(23 * time.Second)
			}
			requests[name] = g.requests.Load()
		})
	}
	t.Log(requests)
	const forOpening = 3
	const confirmations = 2 * commits // after a pause, each reads two commits
	equal := requests["equal tags"]
	if equal > 2*commits+confirmations || requests["a tag per route"] > equal+commits+forOpening {
		t.Error("too many requests")
	}
}

func TestDamagedCheckpointIsGivenUpWithAnyETags(t *testing.T) {
	for name, q := range quirks {
		run(t, name, func(t *testing.T) {
			ctx := t.Context()
			g := newGateway(t, q)
			must(maintenance.Checkpoint(ctx, logOf(g), maintenance.CheckpointOptions{}))
			snapshot := must(logOf(g).Snapshot(ctx, deltalog.SnapshotOptions{}))
			defer snapshot.Close()
			tries := 0
			const most = 3 // twice with the checkpoint, and once without
			err := snapshot.WithFallback(ctx, func(*deltalog.Snapshot) error {
				tries++
				if tries > most {
					return nil
				}
				return &checkpoint.Error{Err: checkpoint.ErrCorrupt}
			})
			if !errors.Is(err, checkpoint.ErrCorrupt) {
				t.Errorf("after %d tries: %v", tries, err)
			}
		})
	}
}
