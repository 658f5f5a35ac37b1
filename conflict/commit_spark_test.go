package conflict

import (
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
)

// On S3, Databricks only guarantees safe commits among the writers of one workspace. It takes no other log store.
func TestDatabricksCountsAsSpark(t *testing.T) {
	store, seen := shared{newTable(t)}, &sighted{}
	commit := strings.Replace(sparkCommit("s"), "Apache-Spark/4.1.0 Delta-Lake/4.4.0",
		"Databricks-Runtime/16.4.x-scala2.12", 1)
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(commit)); err != nil {
		t.Fatal(err)
	}
	c := newGroup(t, store, GroupOptions{
		CommitOptions: CommitOptions{Options: Options{Observer: seen}, Spark: RefuseSpark},
	})
	_, err := c.Commit(t.Context(), readTxn(t, store, add("a")))
	c.Close()
	if !errors.Is(err, ErrSpark) || !strings.Contains(err.Error(), "Unity Catalog") || seen.warn != 1 {
		t.Errorf("%v, %d warnings", err, seen.warn)
	}
}
