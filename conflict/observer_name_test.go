package conflict

import (
	"cmp"
	"log/slog"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestEventsNameTheirOwnTable(t *testing.T) {
	const created = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" +
		`{"metaData":{"id":"the-id","format":{"provider":"parquet"},"partitionColumns":[],"configuration":{},` +
		`"schemaString":"{\"type\":\"struct\",\"fields\":[{\"name\":\"id\",\"type\":\"long\",\"nullable\":true}]}"}}`
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := labels.WithName(t.Context(), "another") // as in a call from the observer of another table
	for _, given := range []string{"", "orders"} {
		store := &storetest.Mem{}
		check(store.Put(ctx, deltalog.CommitName(0), []byte(created)))
		var logged strings.Builder
		var o GroupOptions
		o.Table = given
		o.Observer = Log(slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug})))
		g, err := OpenCommitter(ctx, store, o)
		check(err)
		txn, err := g.Index().Begin(ctx)
		check(err)
		txn.Actions = []action.Action{&action.Txn{AppID: "app", Version: 1}}
		txn.Describe("WRITE", "test/1")
		_, err = Engine{Table: given, Observer: o.Observer}.Check(ctx, txn)
		check(err)
		_, err = g.Commit(ctx, txn)
		check(err)
		g.Close()

		name := cmp.Or(given, "the-id")
		records := strings.Count(logged.String(), "\n")
		if records == 0 || strings.Count(logged.String(), "table="+name) != records {
			t.Errorf("table %s is missing in: %s", name, &logged)
		}
		if got := g.Log().SharedState().Label.Name(); got != name {
			t.Errorf("schedules get the name %q, want %q", got, name)
		}
	}
}
