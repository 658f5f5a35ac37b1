package deltaskip

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// TestOnErrorHearsOfOverwrittenCommits: a program that renames its commit over an existing one, as Delta on Spark does
// in a local folder, is reported before Close returns. So is nothing else.
func TestOnErrorHearsOfOverwrittenCommits(t *testing.T) {
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	create(t, store, "x")
	var mu sync.Mutex
	var reported []error
	table := open(t, store, Options{OnError: func(err error) {
		mu.Lock()
		defer mu.Unlock()
		reported = append(reported, err)
	}})
	for i := range 3 {
		mustAppend(t, table, i)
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
