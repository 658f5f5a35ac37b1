package maintenance_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// Each read of each job fails in turn. The job must keep every file that it keeps on a healthy store.
//
// Invariants 1, 5 and 7.

func TestNoFailedReadMakesACleanUpDeleteMore(t *testing.T) { tryDelicateTables(t, "log") }
func TestNoFailedReadMakesAVacuumDeleteMore(t *testing.T)  { tryDelicateTables(t, "vacuum") }
func TestNoFailedReadMakesTidyDeleteMore(t *testing.T)     { tryDelicateTables(t, "tidy") }

func tryDelicateTables(t *testing.T, job string) {
	for _, tt := range delicateTables {
		if !strings.Contains(tt.jobs, job) {
			continue
		}
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				table := scriptedTable(t, "")
				tt.build(t, table)
				failEachRead(t, table, irreversibleSteps[job])
			})
		})
	}
}

func failEachRead(t *testing.T, table *testTable, job step) {
	var healthy readPlan
	want, err := healthy.run(t.Context(), table, job)
	if err != nil {
		t.Fatal(err)
	}
	files := filesIn(&table.store.Mem)
	for name := range files {
		if isTarget(name) && !want.has(name) {
			t.Fatalf("the job deletes %s on a healthy store", name)
		}
	}
	for _, r := range allcases.Sample(4, healthy.seen) {
		failures := []error{&net.OpError{Op: "read", Err: errors.New("no route")}}
		if r.op != storetest.ReadAt || allcases.Wanted() { // a denial usually comes when the file is opened
			failures = append(failures, logstore.ErrDenied)
		}
		for _, failure := range failures {
			plan := readPlan{failing: r, err: failure}
			got, err := plan.run(t.Context(), table, job)
			if got.hasDanglingHint(t.Context()) {
				t.Fatalf("%+v fails with %q, and the job leaves a hint without its checkpoint", r, failure)
			}
			for name := range files {
				// A job may drop a hint that it can't read, because readers do without one.
				if want.has(name) && !got.has(name) && name != hintFile {
					t.Fatalf("%+v fails with %q, and the job deletes %s. It returns %v", r, failure, name, err)
				}
			}
		}
	}
}

// hasDanglingHint reports whether _last_checkpoint names a version that has no checkpoint.
func (t *testTable) hasDanglingHint(ctx context.Context) bool {
	text, _, err := t.store.Get(ctx, hintFile, 1<<20)
	if errors.Is(err, logstore.ErrNotFound) {
		return false
	}
	hint := must(checkpoint.ParseLastCheckpoint(must(text, err)))
	return !strings.Contains(t.names(), fmt.Sprintf("%020d.checkpoint.", hint.Version))
}

// restoredFile is added again just before a job deletes data, in the tables that have it.
const restoredFile = "restored.parquet"

// lastListedFile ends each walk with a refusal, in the tables that have it.
const lastListedFile = "other/Last.parquet"

const targetPrefix = "target-of-"

// targetOf returns the file that a name is a symbolic link to, in the tables that have this file.
func targetOf(name string) string { return targetPrefix + strings.ReplaceAll(name, "/", "-") }

func isTarget(name string) bool { return strings.HasPrefix(name, targetPrefix) }

// needF1InOneCheckpoint makes a retained version need f1. Only checkpoint 3 shows that, by an absolute path.
func needF1InOneCheckpoint(t *testing.T, table *testTable) {
	const absolute = "file:///table/f1"
	table.commit(addAt(absolute))
	table.play(t, "copy nextWeek")
	table.commit(table.remove(absolute))
	table.play(t, "prune")
}

// delicateTables have old files that stay only because of what a single read shows.
var delicateTables = []struct {
	name, jobs string
	build      func(*testing.T, *testTable)
}{
	{"removes without tombstones", "vacuum tidy", func(t *testing.T, table *testTable) {
		brief := table.written("brief.parquet")
		table.commit(table.remove(brief.Path))
		table.play(t, "copy nextWeek")
		table.commit(brief)
		table.commit(table.remove(brief.Path), table.remove("f0"))
		table.play(t, "prune")
	}},
	{"only a tombstone", "vacuum", func(t *testing.T, table *testTable) {
		table.put(targetOf("f0"))
		table.play(t, "nextWeek removeF0 copy expire")
	}},
	{"only an old checkpoint", "tidy", needF1InOneCheckpoint},
	{"only a corrected checkpoint", "vacuum", func(t *testing.T, table *testTable) {
		table.put(targetOf("f0"))
		table.play(t, "sum lose nextWeek removeF0 prune sum")
	}},
	{"links in the log and outside the table", "vacuum", func(t *testing.T, table *testTable) {
		table.put(targetOf(deltalog.CommitName(1)))
		table.put(targetOf("/outside/link"))
		table.commit(addAt("file:///outside/link"))
		table.play(t, "nextWeek")
	}},
	{"another table whose log the walk misses", "vacuum", func(t *testing.T, table *testTable) {
		table.put(lastListedFile)
		table.put("other/" + deltalog.CommitName(0))
		table.play(t, "nextWeek")
	}},
	{"change data", "vacuum", func(t *testing.T, table *testTable) {
		changes := &action.CDC{Path: "_change_data/a.parquet", Size: 1}
		table.put(changes.Path)
		table.put(targetOf(changes.Path))
		table.play(t, "nextWeek")
		table.commit(changes)
		table.play(t, "copy commit")
		for version := range int64(3) {
			must(0, table.store.Delete(t.Context(), deltalog.CommitName(version)))
		}
	}},
	{"a restore and another table", "vacuum tidy", func(t *testing.T, table *testTable) {
		const nested = "other/A.parquet" // a walk finds it before the log of its table
		table.put("other/" + deltalog.CommitName(0))
		table.commit(table.written(restoredFile), table.written(nested))
		table.commit(table.remove(restoredFile), table.remove(nested))
		table.play(t, "copy nextWeek commit")
	}},
	{"a slow writer", "vacuum", func(t *testing.T, table *testTable) {
		table.play(t, "nextWeek commit")
		must(notice.Post(t.Context(), table.store, notice.Keep, []string{"f1"}))
	}},
	{"a loss that commits show", "vacuum tidy", func(t *testing.T, table *testTable) {
		// Only the second name causes a search of the commits, and a walk finds it last.
		for _, lost := range []string{filename.New("t", "", 0), "z/lost.parquet"} {
			table.commit(table.written(lost))
			table.lossyCheckpoint(t, lost, "")
		}
		table.expireAll()
		for version := range table.versions { // a missing file would cause a search by itself
			table.put(fmt.Sprint("f", version))
		}
	}},
	{"a loss that only tidied commits show", "tidy", func(t *testing.T, table *testTable) {
		lost := filename.New("t", "", 0)
		table.commit(table.written(lost))
		table.play(t, "copy nextWeek commit")
		table.doSteps("tidy")
		table.lossyCheckpoint(t, lost, "x"+lost)
		table.play(t, "nextWeek commit")
	}},
	{"a loss that a checksum file shows", "log vacuum", func(t *testing.T, table *testTable) {
		table.play(t, "sum lose")
		table.expireAll()
	}},
	{"wrong checksum files", "log", func(t *testing.T, table *testTable) {
		table.play(t, "sum addAgain highSum copy")
		table.expireAll()
		table.play(t, "highSum")
	}},
	{"checkpoints to thin", "tidy", func(t *testing.T, table *testTable) {
		table.play(t, "copy add.path commit copy commit copy nextWeek commit")
	}},
	{"a stale hint", "log", func(t *testing.T, table *testTable) {
		table.play(t, "copy commit copy")
		must(0, table.store.Put(t.Context(), hintFile, []byte(`{"version":2,"size":5}`)))
		table.expireAll()
	}},
	{"sidecars", "log", func(t *testing.T, table *testTable) {
		table.commit(metadataWith(map[string]string{"delta.checkpointPolicy": "v2"}))
		table.doSteps("checkpoint")
		table.expireAll()
		table.doSteps("checkpoint")
		table.play(t, "nextWeek")
	}},
	{"files that are older than their commits", "log vacuum", func(t *testing.T, table *testTable) {
		table.commit(metadataWith(map[string]string{"delta.enableInCommitTimestamps": "true"}))
		table.now = table.now.Add(100 * day)
		table.play(t, "removeF0 prune commit")
	}},
}

// namelessVector has a damaged path, so it may be in any file.
var namelessVector = action.DeletionVector{StorageType: "u", PathOrInlineDV: "short", Cardinality: 1}

// Only a damaged page of a checkpoint names the file f0, which a retained version needs.
func TestVacuumNeedsEveryPathOfItsCheckpoints(t *testing.T) {
	for _, tt := range []struct {
		script, column string
		version        int64
	}{
		{"copy nextWeek commit expire", "add.path", 2},
		{"copy nextWeek removeF0 prune expire", "add.path", 2},
		{"nextWeek removeF0 copy expire", "remove.path", 3},
	} {
		for _, job := range []string{"vacuum", "tidy"} {
			table := scriptedTable(t, tt.script)
			name := checkpoint.Name{Version: tt.version}
			parquettest.DamageActions(t, table.store, deltalog.Dir+"/"+name.String(), 0, tt.column)
			if err := irreversibleSteps[job].run(t.Context(), table); !table.has("f0") {
				t.Errorf("%s: %s deletes the file, and returns %v", tt.script, job, err)
			}
		}
	}
}

func TestTidyNeedsEveryPathOfItsOldestCheckpoint(t *testing.T) {
	table := scriptedTable(t, "")
	needF1InOneCheckpoint(t, table)
	name := deltalog.Dir + "/" + checkpoint.Name{Version: 3}.String()
	parquettest.DamageActions(t, table.store, name, 0, "add.path")
	table.store.SetModTime(name, start)
	if err := irreversibleSteps["tidy"].run(t.Context(), table); !table.has("f1") {
		t.Errorf("the job deletes the file, and returns %v", err)
	}
}

// A vacuum learns the files of so late a commit only from the newest version.
func TestVacuumNeedsEveryPathOfTheNewestVersion(t *testing.T) {
	table := scriptedTable(t, "nextWeek"+strings.Repeat(" commit", 110))
	table.commit(addOf("marked", &namelessVector))
	if err := irreversibleSteps["vacuum"].run(t.Context(), table); !table.has("f1") {
		t.Errorf("the job deletes a file that may have the vector, and returns %v", err)
	}
}

// A vacuum reads so late a commit only for its change data. This log is too long to fail each read.
func TestVacuumNeedsTheLateCommitOfChangeData(t *testing.T) {
	for _, name := range []string{"_change_data/a.parquet", "unusual.parquet"} {
		table := newTable(t, map[string]string{"delta.enableChangeDataFeed": "true"})
		table.put(name)
		table.play(t, "nextWeek"+strings.Repeat(" commit", 110))
		late := deltalog.CommitName(int64(len(table.versions)))
		table.commit(&action.CDC{Path: name, Size: 1})
		table.play(t, "commit copy")
		denied := table.failingFor(late, logstore.ErrDenied, storetest.Get, storetest.Open)
		if err := irreversibleSteps["vacuum"].run(t.Context(), denied); err == nil || !table.has(name) {
			t.Errorf("%s exists: %t, after %v", name, table.has(name), err)
		}
	}
}

// After the search, the file f1 may have come into use. The vacuum can't find that out.
func TestVacuumNeedsToKnowWhatHasComeIntoUse(t *testing.T) {
	damaged := addOf("f0", &namelessVector)
	for _, user := range []string{"reader", "transaction", "commit", "new feature", "new table"} {
		table := scriptedTable(t, "copy nextWeek commit")
		var current string
		log := table.failingFor(deltalog.CommitName(1), logstore.ErrDenied, storetest.Get, storetest.Open).log
		unused := must(findWhateverTheName(t.Context(), log, maintenance.FilesOptions{
			Now:     table.now,
			Reading: func() (int64, bool) { return 1, current == "reader" },
			InUse: func() []action.Action {
				if current == "transaction" {
					return []action.Action{damaged}
				}
				return nil
			},
		}))
		current = user
		switch user {
		case "commit":
			table.commit(damaged)
		case "new feature":
			p := *must(table.log.Head(t.Context())).Protocol
			p.WriterFeatures = append(slices.Clone(p.WriterFeatures), "unknownFeature")
			table.commit(&p)
		case "new table":
			for e, err := range table.store.List(t.Context(), deltalog.Dir, "") {
				must(0, table.store.Delete(t.Context(), must(e, err).Name))
			}
			m := metadataWith(nil)
			m.ID = "new"
			table.versions = nil
			table.commit(&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, m, addAt("f1"))
		}
		if files, _, err := unused.Delete(t.Context()); err == nil || files > 0 {
			t.Errorf("%s: deleted %d files: %v", user, files, err)
		}
	}
}

// walkStep stands for the request that continues a walk after some file.
const walkStep storetest.Op = "Walk"

// followLink stands for the request that reads a symbolic link.
const followLink storetest.Op = "Resolve"

// A storeRead identifies a request, whatever the order of the requests for other files is.
type storeRead struct {
	op      storetest.Op
	name    string
	repeats int // earlier requests with this operation and name
}

// A readPlan records the reads of a job, and fails one of them.
type readPlan struct {
	failing storeRead
	err     error

	mu   sync.Mutex
	seen []storeRead
}

func (p *readPlan) fails(op storetest.Op, name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := storeRead{op: op, name: name}
	for slices.Contains(p.seen, r) {
		r.repeats++
	}
	p.seen = append(p.seen, r)
	if op == followLink && p.failing.op == op { // the failure lasts, because a job follows most links twice
		return name == p.failing.name && r.repeats >= p.failing.repeats
	}
	return r == p.failing
}

// run runs a job on a copy of a table, and returns the copy.
func (p *readPlan) run(ctx context.Context, original *testTable, job step) (*testTable, error) {
	table := original.clone(ctx)
	restore := sync.OnceFunc(func() { table.commit(addAt(restoredFile)) })
	store := storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
		switch c.Op {
		case storetest.List, storetest.Get, storetest.Open, storetest.ReadAt:
			if p.fails(c.Op, c.Name) {
				return storetest.Fail(p.err)
			}
		case storetest.Put, storetest.PutIfAbsent:
			if strings.HasPrefix(c.Name, notice.Dir) && table.has(restoredFile) {
				restore()
			}
		}
		return nil
	})
	table.log = deltalog.Open(plannedWalker{walkable{store, table.store}, p, table}, deltalog.Options{Workers: 1})
	return table, job.run(ctx, table)
}

// A plannedWalker ends its walks at the failing read of a plan. It also has the table's links.
type plannedWalker struct {
	walkable
	plan  *readPlan
	table *testTable
}

func (w plannedWalker) Resolver() func(string) (string, error) {
	files := slices.Collect(maps.Keys(filesIn(&w.table.store.Mem)))
	if !slices.ContainsFunc(files, isTarget) {
		return nil
	}
	return func(name string) (string, error) {
		if !slices.Contains(files, targetOf(name)) {
			return name, nil
		}
		if w.plan.fails(followLink, name) {
			return "", w.plan.err
		}
		return targetOf(name), nil
	}
}

func (w plannedWalker) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range w.walkable.Walk(ctx, skip) {
			if !yield(e, err) {
				return
			}
			if e.Name == lastListedFile {
				yield(logstore.Entry{}, logstore.ErrDenied)
				return
			}
			if w.plan.fails(walkStep, e.Name) {
				yield(logstore.Entry{}, w.plan.err)
				return
			}
		}
	}
}

// clone copies a table with the times of its files.
func (t *testTable) clone(ctx context.Context) *testTable {
	other := emptyTable(t.t)
	other.versions = slices.Clone(t.versions)
	for e, err := range t.store.Walk(ctx, func(string) bool { return false }) {
		data, _, err := t.store.Get(ctx, must(e, err).Name, e.Size)
		other.at(e.ModTime)
		other.putAll(fileSet{e.Name: must(data, err)})
	}
	other.at(t.now)
	return other
}
