package lifecycle

import (
	"cmp"
	"log"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestAlertsNameTheirTable(t *testing.T) {
	defer log.SetOutput(log.Writer())
	for _, names := range []struct{ given, own string }{{"tenant-7", "orders"}, {"", "orders"}, {}} {
		for _, handled := range []bool{false, true} {
			var logged strings.Builder
			log.SetOutput(&logged)
			var o deltaskip.Options
			o.Commit.Table = names.given
			if handled {
				o.OnError = func(err error) { log.Print(err) }
				o.Commit.Observer = conflict.Log(slog.Default())
			}
			var id string
			synctest.Test(t, func(t *testing.T) { id = causeAlerts(t, names.own, o) })

			for _, alert := range []string{"already exists", "denied", "was overwritten"} {
				if !strings.Contains(logged.String(), alert) {
					t.Errorf("%q is missing in: %s", alert, &logged)
				}
			}
			name := cmp.Or(names.given, names.own, id)
			for line := range strings.Lines(logged.String()) {
				if strings.Count(line, "table="+name) != 1 && !strings.Contains(line, "(table "+name+")") {
					t.Errorf("table %s is missing in: %s", name, line)
				}
			}
		}
	}
}

func TestAllWarningsGoToTheLogger(t *testing.T) {
	var stray, logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&stray)
	o := deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))}
	synctest.Test(t, func(t *testing.T) {
		causeAlerts(t, "orders", o)
		o.OnError = func(error) { panic("a bug") }
		o.Commit.Observer = conflict.Log(nil) // it panics, too
		causeAlerts(t, "orders", o)

		store := &storetest.Mem{}
		const first = `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" +
			`{"metaData":{"id":"a","format":{"provider":"parquet"},"partitionColumns":[],` +
			`"schemaString":"{\"type\":\"struct\",\"fields\":[]}","configuration":{"deltaskip.keys":"x"}}}`
		if err := store.Put(t.Context(), deltalog.CommitName(0), []byte(first)); err != nil {
			t.Fatal(err)
		}
		table, err := deltaskip.Open(t.Context(), store, o)
		if err != nil {
			t.Fatal(err)
		}
		table.Close()
	})
	for _, alert := range []string{"denied", "was lost", "OnError panicked", "observer panicked", "has no effect"} {
		if !strings.Contains(logged.String(), alert) {
			t.Errorf("%q is missing in: %s", alert, &logged)
		}
	}
	if stray.Len() > 0 {
		t.Errorf("the default logger got: %s", &stray)
	}
}

// causeAlerts creates a table twice, lets its checkpoint fail, and overwrites its commit.
func causeAlerts(t *testing.T, name string, o deltaskip.Options) (id string) {
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	files := &storetest.Mem{}
	store := storetest.Faulty(besideSpark{files}, func(c storetest.Call) storetest.Fault {
		if strings.Contains(c.Name, ".checkpoint.") {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	columns := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	table, err := deltaskip.Create(ctx, store, columns, deltaskip.Definition{Name: name}, o)
	check(err)
	table.Close()
	other := deltaskip.Definition{Properties: map[string]string{"delta.appendOnly": "true"}}
	table, err = deltaskip.Create(ctx, store, columns, other, o)
	check(err)
	defer table.Close()
	_, err = table.SetProperties(ctx, map[string]string{"delta.checkpointInterval": "1"})
	check(err)
	time.Sleep(time.Second)
	check(files.Put(ctx, deltalog.CommitName(1), []byte(`{"commitInfo":{"engineInfo":"Apache-Spark/4.1.0"}}`)))
	time.Sleep(10 * time.Minute)
	return table.Head().Metadata.ID
}

// besideSpark is a store whose commits the table has to watch.
type besideSpark struct{ *storetest.Mem }

func (besideSpark) SparkOverwrites() bool { return true }
