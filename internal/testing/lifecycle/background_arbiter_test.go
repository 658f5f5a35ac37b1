package lifecycle

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arbiter"
	"github.com/deltaskip/deltaskip/internal/testing/logonly"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// newManaged returns a store with a catalog-managed table that has the column id.
func newManaged(t testing.TB, below logstore.Store) *arbiter.Store {
	t.Helper()
	store := arbiter.New(below)
	now := time.Now().UnixMilli()
	info := &action.CommitInfo{}
	info.SetInt("inCommitTimestamp", now)
	text := append(action.Append(nil, info), '\n')
	text = append(action.Append(text, &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: []string{"catalogManaged"},
		WriterFeatures: []string{"catalogManaged", "inCommitTimestamp", "appendOnly", "invariants"},
	}), '\n')
	text = append(action.Append(text, &action.Metadata{
		ID: "x", Format: action.Format{Provider: "parquet"}, PartitionColumns: []string{},
		SchemaString:  `{"type":"struct","fields":[{"name":"id","type":"long","nullable":false,"metadata":{}}]}`,
		Configuration: map[string]string{"delta.enableInCommitTimestamps": "true"},
	}), '\n')
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), text); err != nil {
		t.Fatal(err)
	}
	return store
}

// TestAppendsToACatalogsTable: an append takes two requests, one to stage the commit and one to propose it. The table
// publishes in the background, writes checkpoints of published versions, and never cleans the log.
func TestAppendsToACatalogsTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(&storetest.Mem{})
		store := newManaged(t, distant)
		proposals := 0
		store.Propose = func(int64) (bool, error) {
			proposals++
			time.Sleep(storetest.Trip)
			return true, nil
		}
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{OnError: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		const appends = 25
		for i := range appends {
			time.Sleep(time.Duration(i%3) * time.Minute) // a quiet table needs no other requests
			synctest.Wait()
			txn, err := table.Begin(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			txn.Actions = append(txn.Actions, logonly.File(i))
			before := proposals
			trips, sent := distant.Trips(func() {
				if _, err := table.Commit(t.Context(), txn); err != nil {
					t.Fatal(err)
				}
			})
			staged := 0
			for _, r := range sent {
				if r.Op == storetest.PutIfAbsent && strings.Contains(r.Name, "_staged_commits") {
					staged++
				}
			}
			if trips != 2 || staged != 1 || proposals != before+1 {
				t.Errorf("append %d took %d round trips, %d staged files and %d proposals: %v",
					i, trips, staged, proposals-before, sent)
			}
			time.Sleep(10 * time.Second) // the work in the background
		}
		table.Close()
		if n := store.Published(); n != appends {
			t.Errorf("published up to version %d, want %d", n, appends)
		}
		names := map[string]bool{}
		for e, err := range distant.List(t.Context(), deltalog.Dir, "") {
			if err != nil {
				t.Fatal(err)
			}
			names[e.Name] = true
		}
		for _, want := range []string{"0.checkpoint.parquet", "0.crc", "5.crc"} {
			if !names[fmt.Sprintf("%s/%019d%s", deltalog.Dir, 2, want)] {
				t.Errorf("no %s among %v", want, names)
			}
		}
		var last int64
		for v := range int64(appends) + 1 {
			c, err := deltalog.Open(store, deltalog.Options{}).Commit(t.Context(), v)
			if err != nil || c.Info.InCommitTimestamp() == nil || *c.Info.InCommitTimestamp() <= last {
				t.Fatalf("version %d: %+v after %d, %v", v, c, last, err)
			}
			last = *c.Info.InCommitTimestamp()
		}
	})
}

// TestACatalogsTableNeedsTheCatalog: its folder alone is refused, with the way to open it.
func TestACatalogsTableNeedsTheCatalog(t *testing.T) {
	mem := &storetest.Mem{}
	store := newManaged(t, mem)
	if _, err := deltaskip.Open(t.Context(), mem, deltaskip.Options{}); !errors.Is(err, deltalog.ErrCatalogManaged) ||
		!strings.Contains(err.Error(), "uc://") {
		t.Errorf("%v", err)
	}
	wrapped := storetest.Faulty(storetest.Distant(store), func(storetest.Call) storetest.Fault { return nil })
	table := open(t, wrapped, deltaskip.Options{})
	logonly.MustAppend(t, table, 0)
	if _, err := table.UnusedFiles(t.Context()); err == nil {
		t.Error("VACUUM is not refused")
	}
	snapshot, err := table.Snapshot(t.Context())
	if err != nil || snapshot.Version != 1 {
		t.Fatal(snapshot, err)
	}
	defer snapshot.Close()
	files := 0
	for _, err := range snapshot.Adds(t.Context()) {
		if files++; err != nil {
			t.Fatal(err)
		}
	}
	if files != 1 {
		t.Errorf("%d files", files)
	}
}

// TestWhatIsLeftToTheCatalog: the catalog's own refusals and this library's name what was refused, and nothing is
// written.
func TestWhatIsLeftToTheCatalog(t *testing.T) {
	table := open(t, newManaged(t, &storetest.Mem{}), deltaskip.Options{})
	logonly.MustAppend(t, table, 0)
	head := table.Head()
	added, gone := logonly.File(1), logonly.File(2)
	moved, from := *added, deltaskip.File{Add: gone}.Remove()
	moved.DataChange, from.DataChange = false, false
	metadata := *head.Metadata
	metadata.CreatedTime = nil
	metadata.Configuration = map[string]string{"delta.enableInCommitTimestamps": "true", "a": "b"}
	dropped := &action.Protocol{
		MinReaderVersion: 1, MinWriterVersion: 7,
		WriterFeatures: []string{"inCommitTimestamp", "appendOnly", "invariants"},
	}
	for name, actions := range map[string][]action.Action{
		"compact":        {&moved, from},
		"catalogManaged": {dropped},
		"metaData":       {&metadata},
	} {
		txn, err := table.Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		txn.Actions = actions
		_, err = table.Commit(t.Context(), txn)
		if err == nil || errors.Is(err, conflict.ErrOutcomeUnknown) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := table.Refresh(t.Context()); err != nil || table.Head().Version != 1 {
		t.Errorf("version %d, %v", table.Head().Version, err)
	}
}
