package lifecycle

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var onlyID = arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)

// sparkMayOverwrite is a store like S3, in which a table compares its commits with the log when it is closed.
type sparkMayOverwrite struct{ *storetest.Mem }

func (sparkMayOverwrite) SparkOverwrites() bool { return true }

func atMost(t *testing.T, store *storetest.DistantStore, most int, step string, f func()) {
	t.Helper()
	if trips, sent := store.Trips(f); trips > most {
		t.Errorf("%s: %d round trips, want %d: %v", step, trips, most, sent)
	}
}

func TestRoundTripsOfAProgramThatCreatesATable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near := sparkMayOverwrite{&storetest.Mem{}}
		for version := range int64(2) { // the second program finds the table
			store := storetest.Distant(near)
			var table *deltaskip.Table
			atMost(t, store, 4, "Create", func() {
				var err error
				table, err = deltaskip.Create(t.Context(), store, onlyID, deltaskip.Definition{}, deltaskip.Options{})
				if err != nil {
					t.Fatal(err)
				}
			})
			if head := table.Head(); head.Version != version || head.Size == nil || head.Size.Files != version {
				t.Errorf("the head is %+v", head)
			}
			atMost(t, store, 2, "a file and its commit", func() {
				logonly.MustAppendAfter(t, table, storetest.Trip, 0)
			})
			atMost(t, store, 2, "Close", table.Close) // one more than S3, because this store tells no ETags
		}
	})
}

// A wrongPut replaces files in PutIfAbsent. It reports existed if there was a file.
type wrongPut struct {
	*storetest.Mem
	existed error
}

func (s wrongPut) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	if s.Mem.PutIfAbsent(ctx, name, data) == nil {
		return nil
	}
	return errors.Join(s.Put(ctx, name, data), s.existed)
}

func TestCreateWritesNothingToAStoreThatFailsTheTest(t *testing.T) {
	for _, existed := range []error{nil, logstore.ErrExists} {
		store := wrongPut{&storetest.Mem{}, existed}
		_, err := deltaskip.Create(t.Context(), store, onlyID, deltaskip.Definition{}, deltaskip.Options{})
		if !errors.Is(err, logstore.ErrNotExclusive) {
			t.Errorf("a store that replaces a file, and answers %v: %v", existed, err)
		}
		for e := range store.List(t.Context(), deltalog.Dir, "") {
			t.Errorf("the log has %s", e.Name)
		}
	}
}

// The file with which the store was tested is deleted while version 0 is written. An error would deny that version.
func TestCreateSucceedsIfOnlyTheDeletionOfTheProbeFails(t *testing.T) {
	store := storetest.Faulty(&storetest.Mem{}, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Delete {
			return storetest.Fail(errors.New("unavailable"))
		}
		return nil
	})
	table, err := deltaskip.Create(t.Context(), store, onlyID, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	logonly.MustAppend(t, table, 0)
}

// Right after Open, the log isn't listed again. Later, or if the log has changed, it is.
func TestRoundTripsOfTheFirstFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		wait     time.Duration
		replaced bool
		trips    int
	}{"at once": {trips: 1}, "later": {wait: 3 * time.Second, trips: 3}, "another table": {replaced: true}} {
		synctest.Test(t, func(t *testing.T) {
			const commits = 50
			near := logonly.NewStore(t)
			writer := open(t, near, deltaskip.Options{NoMaintenance: true})
			for i := range commits {
				logonly.MustAppend(t, writer, 10*i)
			}
			writer.Close()
			store := storetest.Distant(near)
			table := open(t, store, deltaskip.Options{})
			time.Sleep(tt.wait)
			if tt.replaced {
				for e := range near.List(t.Context(), deltalog.Dir, "") {
					if err := near.Delete(t.Context(), e.Name); err != nil {
						t.Fatal(err)
					}
				}
				logonly.Create(t, near, "y")
				txn, _, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
				if err != nil || txn.ReadVersion != 0 {
					t.Errorf("%s: %v", name, err)
				}
				return
			}
			atMost(t, store, tt.trips, name, func() {
				_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
				if err != nil || len(files) != commits {
					t.Errorf("%s: %d files, %v", name, len(files), err)
				}
			})
		})
	}
}

// TestOnErrorHearsOfOverwrittenCommits: a program that renames its commit over an existing one, as Delta on Spark does
// in a local folder, is reported before Close returns. So is nothing else.
func TestOnErrorHearsOfOverwrittenCommits(t *testing.T) {
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	logonly.Create(t, store, "x")
	var mu sync.Mutex
	var reported []error
	table := open(t, store, deltaskip.Options{OnError: func(err error) {
		mu.Lock()
		defer mu.Unlock()
		reported = append(reported, err)
	}})
	for i := range 3 {
		logonly.MustAppend(t, table, i)
	}
	text := `{"commitInfo":{"timestamp":1,"operation":"MERGE","engineInfo":"Apache-Spark/4.1.0 Delta-Lake/4.4.0",` +
		`"txnId":"theirs"}}` + "\n"
	own, err := deltalog.Open(store, deltalog.Options{}).Commit(t.Context(), 2)
	if err != nil {
		t.Fatal(err)
	}
	// Put renames, too. Unlike os.Rename, it works on Windows while the table is reading the commit.
	if err := store.Put(t.Context(), deltalog.CommitName(2), []byte(text)); err != nil {
		t.Fatal(err)
	}
	table.Close()
	var lost *conflict.OverwrittenError
	if len(reported) != 1 || !errors.As(reported[0], &lost) || !errors.Is(reported[0], conflict.ErrOverwritten) {
		t.Fatalf("%v", reported)
	}
	if lost.Version != 2 || lost.TxnID != own.Info.TxnID() || lost.Winner.Operation != "MERGE" ||
		!strings.Contains(lost.Error(), "theirs") {
		t.Errorf("%v", lost)
	}
}

// TestAppendsTakeOneWriteAndOneReadEach opens a table and appends to it a hundred times.
func TestAppendsTakeOneRequestEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(logonly.NewStore(t))
		var table *deltaskip.Table
		opening, sent := distant.Trips(func() {
			var err error
			if table, err = deltaskip.Open(t.Context(), distant, deltaskip.Options{NoMaintenance: true}); err != nil {
				t.Fatal(err)
			}
		})
		if opening > 5 {
			t.Errorf("opening took %d round trips: %v", opening, sent)
		}
		// A committer that writes without a pause leaves the log to others after 64 commits.
		work := 300 * time.Millisecond
		trips, sent := distant.Trips(func() {
			for i := range 100 {
				logonly.MustAppendAfter(t, table, work, i)
			}
		})
		table.Close()
		count := map[string]int{}
		for _, r := range sent {
			_, kind, _ := strings.Cut(r.Name, ".")
			count[string(r.Op)+" "+kind]++
		}
		sums := count["PutIfAbsent crc"]
		delete(count, "PutIfAbsent crc")
		count["Get json"] += count["Open json"] // either confirms the table
		delete(count, "Open json")
		want := map[string]int{"PutIfAbsent json": 100, "Get json": 100}
		if trips != 100+int(100*work/storetest.Trip) || !maps.Equal(count, want) {
			t.Errorf("100 appends took %d round trips and %v", trips, count)
		}
		if sums == 0 || sums > 100 {
			t.Errorf("%d checksum files for 100 appends", sums)
		}
	})
}

// TestBeginWhereTakesOneRoundTrip: files in memory answer again and again.
func TestBeginWhereTakesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(logonly.NewStore(t))
		table := open(t, distant, deltaskip.Options{NoChecksums: true, NoMaintenance: true})
		for i := range 5 {
			logonly.MustAppend(t, table, 10*i)
		}
		ask := func() {
			if _, files, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "id = 25"}); err != nil ||
				len(files) != 1 || files[0].AllMatch {
				t.Fatal(files, err)
			}
		}
		ask()
		for range 10 {
			if trips, sent := distant.Trips(ask); trips != 1 {
				t.Errorf("%d round trips: %v", trips, sent)
			}
			logonly.MustAppend(t, table, 1000)
		}
	})
}
