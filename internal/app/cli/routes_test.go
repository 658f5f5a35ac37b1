package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	library "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A journey asks by one route whether a read covers the only file of a table. Version 1 has added that file.
type journey struct {
	*testing.T
	read   conflict.Read
	dir    string
	store  logstore.Store
	log    *deltalog.Log
	newest *deltalog.Snapshot
	add    *action.Add
}

var journeyZone = time.FixedZone("+02:00", 2*3600)

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newJourney(t *testing.T, read conflict.Read) *journey {
	const row = `{"id":5,"site":"oslo","ts":"2026-05-01T12:00:00.000Z"}`
	j := &journey{T: t, read: read}
	j.add = &action.Add{Path: "won", Size: 1, DataChange: true, Stats: fmt.Sprintf(
		`{"numRecords":1,"minValues":%[1]s,"maxValues":%[1]s,"nullCount":{"id":0,"site":0,"ts":0}}`, row)}
	j.dir = writeTable(t, sites("", ""), string(action.Append(nil, j.add)))
	store := orPanic(logstore.OpenLocal(j.dir))
	t.Cleanup(func() { store.Close() })
	j.store = store
	j.log = deltalog.Open(store, deltalog.Options{})
	j.newest = orPanic(j.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	t.Cleanup(func() { j.newest.Close() })
	return j
}

// loser returns a transaction that has read version 0.
func (j *journey) loser() *conflict.Transaction {
	return &conflict.Transaction{
		Protocol: j.newest.Protocol, Metadata: j.newest.Metadata,
		Env:     predicate.Env{Zone: journeyZone},
		Reads:   []conflict.Read{j.read},
		Actions: []action.Action{&action.Add{Path: "own", Size: 1, DataChange: true}},
	}
}

func (j *journey) command(args ...string) (out string, code int, err error) {
	out, stderr, code := deltaskip(j, append(args, j.dir, "--zone", "+02:00", "--where", j.read.SQL)...)
	if code != exitDone && code != exitConflict {
		err = errors.New(stderr)
	}
	return out, code, err
}

func conflicted[T any](_ T, err error) (bool, error) {
	if errors.Is(err, conflict.ErrConflict) {
		return true, nil
	}
	return false, err
}

var byStatistics = conflict.CommitOptions{Mode: conflict.Stats}

var routes = []struct {
	name          string
	rejectsQuotes bool
	needsText     bool
	covers        func(context.Context, *journey) (bool, error)
}{
	{name: "Check", rejectsQuotes: true, covers: func(ctx context.Context, j *journey) (bool, error) {
		r, err := conflict.Check(ctx, j.loser(), orPanic(conflict.NewWinner(1, j.add)))
		return r.Outcome == conflict.Conflicting, err
	}},
	{name: "ForeignReads", covers: func(ctx context.Context, j *journey) (bool, error) {
		r, err := conflict.Engine{ForeignReads: true}.Check(ctx, j.loser(), orPanic(conflict.NewWinner(1, j.add)))
		return r.Outcome == conflict.Conflicting, err
	}},
	{name: "Checker", covers: func(ctx context.Context, j *journey) (bool, error) {
		r, err := orPanic(conflict.NewChecker(j.log, byStatistics.Options)).Check(ctx, j.loser(), conflict.Newest)
		return r.Outcome == conflict.Conflicting, err
	}},
	{name: "Committer", covers: func(ctx context.Context, j *journey) (bool, error) {
		return conflicted(orPanic(conflict.NewCommitter(ctx, j.log, byStatistics)).Commit(ctx, j.loser()))
	}},
	{name: "GroupCommitter", covers: func(ctx context.Context, j *journey) (bool, error) {
		g := orPanic(conflict.NewGroupCommitter(ctx, j.log, conflict.GroupOptions{CommitOptions: byStatistics}))
		defer g.Close()
		return conflicted(g.Commit(ctx, j.loser()))
	}},
	{name: "SelectFiles", rejectsQuotes: true, covers: func(ctx context.Context, j *journey) (bool, error) {
		txn := &conflict.Transaction{Env: j.loser().Env}
		if err := txn.ReadFrom(j.newest); err != nil {
			return false, err
		}
		files, err := txn.SelectFiles(ctx, j.newest, j.read)
		return len(files) > 0, err
	}},
	{name: "Index", rejectsQuotes: true, covers: func(ctx context.Context, j *journey) (bool, error) {
		index := orPanic(conflict.OpenIndex(ctx, j.log, conflict.IndexOptions{}))
		defer index.Close()
		txn := orPanic(index.Begin(ctx))
		txn.Env = j.loser().Env
		files, err := index.SelectFiles(ctx, txn, j.read)
		return len(files) > 0, err
	}},
	{name: "BeginWhere", covers: func(ctx context.Context, j *journey) (bool, error) {
		table := orPanic(library.Open(ctx, j.store, library.Options{Zone: journeyZone}))
		defer table.Close()
		_, files, err := table.BeginWhere(ctx, j.read)
		if len(files) > 0 && files[0].AllMatch && strings.Contains(j.read.SQL, `"site"`) {
			j.Error("all rows match in only one meaning")
		}
		return len(files) > 0, err
	}},
	{name: "CompileSQL", needsText: true, covers: func(ctx context.Context, j *journey) (bool, error) {
		p, err := vectorized.CompileSQL(orPanic(j.newest.Table()), []string{j.read.SQL}, vectorized.Options{})
		if err != nil {
			return false, err
		}
		adds := j.newest.Batches(ctx, p.Layout(), deltalog.BatchOptions{})
		hit, _, err := p.First(ctx, adds)
		return hit != nil, err
	}},
	{name: "check", needsText: true, covers: func(_ context.Context, j *journey) (bool, error) {
		_, code, err := j.command("check", "--read-version", "0", "--mode", "stats")
		return code == exitConflict, err
	}},
	{name: "files", needsText: true, covers: func(_ context.Context, j *journey) (bool, error) {
		out, _, err := j.command("files")
		return strings.Contains(out, "kept 1"), err
	}},
}

func TestReadsMeanTheSameOnEveryRoute(t *testing.T) {
	localKey := func(text string) conflict.Read {
		columns := arrow.NewSchema([]arrow.Field{{Name: "k", Type: &arrow.TimestampType{Unit: arrow.Second}}}, nil)
		keys, _, err := array.RecordFromJSON(arrowtest.Allocator(t), columns, strings.NewReader(`[{"k":"`+text+`"}]`))
		if err != nil {
			t.Fatal(err)
		}
		defer keys.Release()
		return orPanic(conflict.ReadKeys([]string{"ts"}, keys))
	}
	for _, tt := range []struct {
		read                       conflict.Read
		covers, ambiguous, invalid bool
	}{
		{read: conflict.Read{SQL: "id = 5"}, covers: true},
		{read: conflict.Read{SQL: "id > 5"}},
		{read: conflict.Read{SQL: `site = "oslo"`}, covers: true},
		{read: conflict.Read{SQL: `site = "rome"`}},
		{read: conflict.Read{SQL: `"site" = 'oslo'`}, ambiguous: true, covers: true},
		{read: conflict.Read{SQL: `("SITE") = 'oslo'`}, ambiguous: true, covers: true},
		{read: conflict.Read{SQL: `"site" <> 'oslo'`}, ambiguous: true, covers: true},
		{read: conflict.Read{SQL: `"ts" = 'epoch day'`}, ambiguous: true, covers: true},
		{read: conflict.Read{SQL: `"site" = 'rome'`}, ambiguous: true},
		{read: conflict.Read{SQL: `"site" = 'oslo' AND id = 6`}, ambiguous: true},
		{read: conflict.Read{SQL: "idd = 6"}, invalid: true, covers: true},
		{read: conflict.Read{SQL: "id = "}, invalid: true, covers: true},
		{read: localKey("2026-05-01 12:00:00"), covers: true}, // in UTC
		{read: localKey("2026-05-01 14:00:00"), covers: true}, // in the session's zone
		{read: localKey("2026-05-01 13:00:00")},
	} {
		for _, route := range routes {
			if route.needsText && tt.read.SQL == "" {
				continue
			}
			t.Run(tt.read.String()+"/"+route.name, func(t *testing.T) {
				covers, err := route.covers(t.Context(), newJourney(t, tt.read))
				right := err == nil && covers == tt.covers || err != nil && tt.invalid
				if tt.ambiguous && route.rejectsQuotes {
					right = errors.Is(err, predicate.ErrAmbiguousQuotes)
				}
				if !right {
					t.Errorf("covers the file: %t, error: %v", covers, err)
				}
			})
		}
	}
}

func TestAmbiguousQueryKeepsTheVerdictsOfOthers(t *testing.T) {
	const plain = `{"id":1,"predicate":"id = 5"}` + "\n"
	const ambiguous = `{"id":1,"predicate":"\"site\" = 'oslo'"}` + "\n"
	queries := filepath.Join(t.TempDir(), "queries.jsonl")
	if err := os.WriteFile(queries, []byte(plain+ambiguous+plain), 0o600); err != nil {
		t.Fatal(err)
	}
	j := newJourney(t, conflict.Read{})
	out, stderr, _ := deltaskip(t, "files", j.dir, "--queries", queries, "--verdict")
	answers := strings.Split(strings.TrimSpace(out), "\n")
	if len(answers) != 3 || answers[0] == answers[1] || answers[0] != answers[2] {
		t.Error(out, stderr)
	}
}
