package catalog

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func liveTable(t *testing.T, s *Store) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.Open(ctx, s, deltaskip.Options{
		OnError: func(err error) { t.Error("in the background:", err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func batchOf(t *testing.T, ids ...int64) arrow.RecordBatch {
	t.Helper()
	b := array.NewRecordBuilder(memory.DefaultAllocator,
		arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}}, nil))
	defer b.Release()
	b.Field(0).(*array.Int64Builder).AppendValues(ids, nil)
	return b.NewRecordBatch()
}

// The live table works as on an ordinary store: appends of many goroutines, row ids, conflicts, checkpoints.
func TestLiveTable(t *testing.T) {
	server := ucserver.New(t)
	registered, folder := newTable(t, server)
	s := open(t, client(t, server, ClientOptions{}), folder)
	table := liveTable(t, s)
	const appends = 25
	var group sync.WaitGroup
	for i := range appends {
		group.Go(func() {
			if _, err := table.Append(ctx, batchOf(t, int64(i), int64(i))); err != nil {
				t.Error(err)
			}
		})
		if i%3 == 0 {
			registered.Commit(add(fmt.Sprintf("theirs-%d", i))) // without row ids, so that the marks stay comparable
		}
	}
	group.Wait()
	for i := range int64(10) { // one commit each, so that a checkpoint is due
		if _, err := table.Append(ctx, batchOf(t, i)); err != nil {
			t.Error(err)
		}
	}
	snapshot, err := table.Snapshot(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	table.Close()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if mark := registered.Properties()["delta.rowTracking.rowIdHighWaterMark"]; mark != fmt.Sprint(2*appends+10-1) {
		t.Errorf("the catalog has the high-water mark %s", mark)
	}
	if snapshot.Version != registered.Latest() || registered.Unpublished() != 0 {
		t.Errorf("the snapshot is of version %d, the newest is %d, and %d commits are unpublished",
			snapshot.Version, registered.Latest(), registered.Unpublished())
	}
	checkpoints := 0
	for e := range folder.List(ctx, deltalog.Dir, "") {
		if strings.Contains(e.Name, ".checkpoint.") {
			checkpoints++
		}
	}
	if checkpoints == 0 {
		t.Error("no checkpoint was written")
	}
}

// Alterations and restores reach the catalog, and a follower sees commits before they are published.
func TestAlterRestoreAndFollow(t *testing.T) {
	server := ucserver.New(t)
	registered, folder := newTable(t, server)
	c := client(t, server, ClientOptions{})
	table, follower := liveTable(t, open(t, c, folder)), liveTable(t, open(t, c, folder))
	defer table.Close()
	defer follower.Close()
	_, err := table.UnsetProperties(ctx, "delta.enableInCommitTimestamps")
	wantError(t, err, deltaskip.ErrInvalidDefinition)
	_, err = table.SetProperties(ctx, map[string]string{"team": "a"})
	if check(t, err); registered.Properties()["team"] != "a" {
		t.Errorf("the catalog has %v", registered.Properties())
	}
	q := deltaskip.ChangeQuery{To: new(int64(3)), Follow: true, AfterVersion: func(version int64) (err error) {
		switch version {
		case 1:
			_, err = table.Append(ctx, batchOf(t, 7))
		case 2:
			_, err = table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(0))})
		}
		return err
	}}
	var got []string
	for batch, err := range follower.Changes(ctx, q) {
		check(t, err)
		got = append(got, batch.Column(1).ValueStr(0), batch.Column(2).ValueStr(0))
	}
	if fmt.Sprint(got) != "[insert 2 delete 3]" || registered.Properties()["team"] != "" {
		t.Errorf("%v; the catalog has %v", got, registered.Properties())
	}
}

// An append that adds a column changes the schema in the catalog, too.
func TestAppendAddsAColumn(t *testing.T) {
	server := ucserver.New(t)
	registered, folder := newTable(t, server)
	table := liveTable(t, open(t, client(t, server, ClientOptions{}), folder))
	defer table.Close()
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}, {Name: "more", Type: arrow.PrimitiveTypes.Int64,
			Nullable: true},
	}, nil))
	defer b.Release()
	b.Field(0).(*array.Int64Builder).Append(1)
	b.Field(1).(*array.Int64Builder).Append(2)
	if _, err := table.AppendWith(ctx, deltaskip.AppendOptions{AddColumns: true}, b.NewRecordBatch()); err != nil {
		t.Fatal(err)
	}
	if columns := fmt.Sprint(registered.Columns()); !strings.Contains(columns, "more") {
		t.Errorf("the catalog has the columns %s", columns)
	}
}

// A transaction that loses to a winner which isn't published yet is checked against it, like on any store.
func TestUnpublishedWinnersAreChecked(t *testing.T) {
	server := ucserver.New(t)
	registered, folder := newTable(t, server)
	table := liveTable(t, open(t, client(t, server, ClientOptions{}), folder))
	defer table.Close()
	for _, theirs := range []struct {
		low, high int
		conflicts bool
	}{{100, 200, false}, {1, 9, true}} {
		if _, err := table.Append(ctx, batchOf(t, 5)); err != nil {
			t.Fatal(err)
		}
		txn, files, err := table.BeginWhere(ctx, conflict.Read{SQL: "id = 5"})
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			txn.Actions = append(txn.Actions, f.Remove())
		}
		registered.Commit(
			fmt.Sprintf(`{"add":{"path":"%d.parquet","partitionValues":{},"size":1,"modificationTime":1,`+
				`"dataChange":true,"stats":"{\"numRecords\":2,\"minValues\":{\"id\":%d},\"maxValues\":{\"id\":%d},`+
				`\"nullCount\":{\"id\":0}}"}}`,
				theirs.low, theirs.low, theirs.high))
		_, err = table.Commit(ctx, txn)
		if theirs.conflicts {
			wantError(t, err, conflict.ErrConflict)
		} else if err != nil {
			t.Error(err)
		}
	}
}

// A commit without rivals costs two requests before it is acknowledged: stage and propose.
func TestCommitTakesTwoRequests(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(folder)
		s := open(t, directClient(t, server), distant)
		c, err := conflict.NewCommitter(ctx, deltalog.Open(s, deltalog.Options{}), conflict.CommitOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			txn, err := c.Begin(ctx)
			if err != nil {
				t.Fatal(err)
			}
			txn.Actions = []action.Action{
				&action.Add{
					Path: fmt.Sprint(i), PartitionValues: map[string]*string{}, Size: 1, DataChange: true,
					Stats: `{"numRecords":1}`,
				},
			}
			s.publisher.turn <- struct{}{} // publishing waits until the requests are counted
			server.Requests()
			_, sent := distant.Trips(func() {
				if _, err := c.Commit(ctx, txn); err != nil {
					t.Fatal(err)
				}
			})
			<-s.publisher.turn
			if posts := server.Requests(); len(sent) != 1 || sent[0].Op != storetest.PutIfAbsent || len(posts) != 1 ||
				posts["POST table"] != 1 {
				t.Errorf("commit %d sent %v to the folder, and %v to the catalog", i, sent, posts)
			}
			time.Sleep(time.Millisecond)
		}
	})
}

// Each mode gives the answer that it gives on a plain store. Only the rows show that the ids 1 and 9 don't include 5.
func TestModesWithUnpublishedWinners(t *testing.T) {
	for _, tt := range []struct {
		mode   conflict.Mode
		theirs []int64
		want   error
	}{
		{conflict.Off, []int64{100}, conflict.ErrConflict},
		{conflict.Stats, []int64{100}, nil},
		{conflict.Stats, []int64{1, 9}, conflict.ErrConflict},
		{conflict.Exact, []int64{1, 9}, nil},
		{conflict.Exact, []int64{1, 5, 9}, conflict.ErrConflict},
	} {
		t.Run(fmt.Sprint(tt.mode, tt.theirs), func(t *testing.T) {
			server := ucserver.New(t)
			registered, folder := newTable(t, server)
			registered.Commit(strings.Replace(metadata0, `"configuration":{`,
				`"configuration":{"delta.isolationLevel":"Serializable",`, 1))
			log := deltalog.Open(open(t, client(t, server, ClientOptions{}), folder), deltalog.Options{})
			c, err := conflict.NewCommitter(ctx, log, conflict.CommitOptions{Mode: tt.mode})
			check(t, err)
			txn, err := c.Begin(ctx)
			check(t, err)
			txn.Reads = []conflict.Read{{SQL: "id = 5"}}
			txn.Actions = []action.Action{
				&action.Add{
					Path: "ours", PartitionValues: map[string]*string{}, Size: 1, DataChange: true,
					Stats: `{"numRecords":1}`,
				},
			}

			stalled := open(t, client(t, server, ClientOptions{}), folder)
			winner := liveTable(t, stalled)
			defer winner.Close()
			stalled.publisher.turn <- struct{}{}
			defer func() { <-stalled.publisher.turn }()
			_, err = winner.Append(ctx, batchOf(t, tt.theirs...))
			check(t, err)
			wantVersions(t, folder, 0)

			_, err = c.Commit(ctx, txn)
			wantError(t, err, tt.want)
		})
	}
}

func TestACommitBeyondTheLimitIsNotStaged(t *testing.T) {
	server := ucserver.New(t)
	_, folder := newTable(t, server)
	store := open(t, client(t, server, ClientOptions{}), folder)
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{Log: deltalog.Options{MaxCommitBytes: 2000}})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	o := deltaskip.AppendOptions{UserMetadata: strings.Repeat("x", 2000)}
	_, err = deltaskip.AppendRowsWith(ctx, table, o, []struct{ ID int64 }{{1}})
	if !errors.Is(err, action.ErrLimit) {
		t.Errorf("got %v", err)
	}
	for e := range folder.List(ctx, deltalog.Dir+"/_staged_commits", "") {
		t.Errorf("%s is staged", e.Name)
	}
}
