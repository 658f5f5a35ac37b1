package released

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/clustering"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/predicate"
)

// These tests call the deprecated functions that once connected our packages, unless their own package tests them.

func entryOf(t *testing.T, store logstore.Store, name string) logstore.Entry {
	f := must(store.Open(t.Context(), name))
	defer f.Close()
	return f.Entry()
}

func TestPlumbingOfLogstore(t *testing.T) {
	folder := must(logstore.OpenLocal(t.TempDir()))
	defer folder.Close()
	if logstore.IsRemote(folder) || !logstore.IsRemote(&storetest.Mem{}) {
		t.Error("IsRemote doesn't tell a folder from another store")
	}
	calls := 0
	if err := logstore.ProbeThen(t.Context(), folder, deltalog.Dir, func() { calls++ }); err != nil || calls != 1 {
		t.Errorf("ProbeThen: %d calls, %v", calls, err)
	}
}

func TestPlumbingOfPredicate(t *testing.T) {
	table := openEvents(t, 1).columns
	bind := func(e predicate.Expr, err error) predicate.Expr {
		return must(predicate.Bind(must(e, err), table, predicate.Env{})).Root
	}
	ids := make([]int64, 100_000)
	for i := range ids {
		ids[i] = int64(2 * i)
	}
	list, ok := bind(must(predicate.Prepare("id IN (?)")).WithLists([]any{ids}, table)).(*predicate.Batch)
	if !ok {
		t.Fatal("WithLists makes no batch of a long list")
	}
	if n := len(list.Members()); n != len(ids) {
		t.Errorf("Members returns %d values", n)
	}
	if n := len(list.Comparisons(len(ids))); n != len(ids) || list.Comparisons(10) != nil {
		t.Errorf("Comparisons returns %d rows, or ignores its limit", n)
	}
	box := bind(predicate.Parse("id > 5", predicate.ParseOptions{}))
	groups := predicate.GatherBoxes([]predicate.Expr{box}, table, predicate.Env{})
	if len(groups) != 1 || groups[0].Predicate.Root != box {
		t.Errorf("GatherBoxes: %+v", groups)
	}
}

func TestPlumbingOfColstats(t *testing.T) {
	table := openEvents(t, 1).columns
	id := clustering.Columns(table)[0]
	nulls := &colstats.Layout{Table: table, Demands: []colstats.Demand{{Column: id, Nulls: true}}}
	both := &colstats.Layout{Table: table, Demands: []colstats.Demand{{Column: id, Nulls: true, Bounds: true}}}
	if !both.Covers(0, nulls, 0) || nulls.Covers(0, both, 0) {
		t.Error("Covers doesn't compare what is demanded")
	}
	b := colstats.BatchOfFacts(nulls, 2, []colstats.Facts{{Column: id, NoNull: []uint64{1}, AllNull: []uint64{2}}})
	defer b.Release()
	if f := b.Facts(0); b.Len() != 2 || f.NoNull[0] != 1 || f.AllNull[0] != 2 {
		t.Errorf("BatchOfFacts: %d files, %+v", b.Len(), f)
	}
	if !colstats.TakesOverFiles("Restore") || colstats.TakesOverFiles("MERGE") {
		t.Error("TakesOverFiles doesn't tell RESTORE from MERGE")
	}
}

func TestPlumbingOfCheckpoint(t *testing.T) {
	ctx := t.Context()
	e := openEvents(t, 3)
	must(maintenance.Checkpoint(ctx, e.log, maintenance.CheckpointOptions{}))
	parts := must(e.log.PartsAfterHead(ctx, must(e.log.Head(ctx))))
	defer parts.Close()
	c := parts.Checkpoint
	if parts.Version != 3 || c == nil {
		t.Fatalf("PartsAfterHead: %+v", parts)
	}
	if n := c.MostAdds(); n < 3 || n > c.Rows() {
		t.Errorf("MostAdds is %d of %d rows", n, c.Rows())
	}
	own := entryOf(t, e.store, fmt.Sprintf("%s/%020d.checkpoint.parquet", deltalog.Dir, 3))
	if !c.Uses(own) || c.Uses(parts.Entry) {
		t.Error("Uses doesn't tell the checkpoint's file from a commit")
	}
	var delivered checkpoint.Delivered
	count(c.Batches(ctx, checkpoint.Scan{Delivered: &delivered}), func(*colstats.Batch) int64 { return 0 })
	visited := 0
	if err := c.EachDelivered(ctx, &delivered, func(_, _ []byte) { visited++ }); err != nil || visited != 3 {
		t.Errorf("EachDelivered: %d adds, %v", visited, err)
	}
}

func TestPlumbingOfDeltalog(t *testing.T) {
	ctx := t.Context()
	e := openEvents(t, 4)
	two := must(e.log.HeadAt(ctx, 2))
	if commits, continued, err := e.log.Following(ctx, two); err != nil || !continued || len(commits) != 2 {
		t.Errorf("Following: %v, %t, %v", commits, continued, err)
	}

	update := must(e.log.Commit(ctx, 4))
	text, _, err := e.store.Get(ctx, deltalog.CommitName(4), 1<<20)
	before := string(must(text, err)[:update.AddOffset(0)])
	if got, want := update.RemovesBefore(0), strings.Count(before, `{"remove"`); got != want {
		t.Errorf("RemovesBefore is %d, want %d", got, want)
	}
	removed := func(r *action.Remove) bool {
		return slices.ContainsFunc(update.Removes, func(u *action.Remove) bool { return u.Path == r.Path })
	}
	tombstones := 0
	for r, err := range e.snapshot.BriefRemoves(ctx) {
		if removed(must(r, err)) {
			tombstones++
		}
	}
	if tombstones == 0 || tombstones != len(update.Removes) {
		t.Errorf("BriefRemoves yields %d of %d tombstones", tombstones, len(update.Removes))
	}

	var read *deltalog.Snapshot
	err = e.snapshot.WithCorrection(ctx, nil, func(s *deltalog.Snapshot) error {
		read = s
		return nil
	})
	if err != nil || read != e.snapshot {
		t.Errorf("WithCorrection replaces a snapshot without a mismatch: %v", err)
	}

	head := e.snapshot.Head()
	head.Size = new(must(e.snapshot.Size(ctx)))
	if err := e.log.WriteChecksum(ctx, head); err != nil {
		t.Fatal(err)
	}
	checksum := entryOf(t, e.store, fmt.Sprintf("%s/%020d.crc", deltalog.Dir, 4))
	if !must(e.log.CanVerifyBy(ctx, checksum)) {
		t.Error("CanVerifyBy rejects our own checksum file")
	}
	e.log.NoteDamage()
	if !e.log.NoticedDamage() {
		t.Error("NoteDamage has no effect")
	}
}

func TestPlumbingOfConflict(t *testing.T) {
	ctx := t.Context()
	e := openEvents(t, 4)
	committer := must(conflict.NewGroupCommitter(ctx, e.log, conflict.GroupOptions{}))
	defer committer.Close()
	committer.Start(e.snapshot.Head())
	counted := e.snapshot.Head()
	counted.Size = new(must(e.snapshot.Size(ctx)))
	committer.SetSize(counted)
	committer.AwaitInterval(0) // returns at once, because the table has no interval
	if head := committer.Head(); head.Size == nil || *head.Size != *counted.Size || committer.Restarts() != 0 {
		t.Errorf("the size is %v, after %d restarts", head.Size, committer.Restarts())
	}
	caught, ok := errors.AsType[*conflict.PanicError](conflict.Recovered("bug"))
	if !ok || caught.Value != "bug" || !strings.Contains(caught.Stack, t.Name()) || conflict.Recovered(nil) != nil {
		t.Errorf("Recovered: %v", caught)
	}
}
