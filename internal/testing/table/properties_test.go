package table

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestMistakesInOwnPropertiesAreRefused(t *testing.T) {
	ctx := t.Context()
	table, err := deltaskip.InMemory(ctx, userRows, deltaskip.Definition{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	ways := map[string]func(map[string]string) error{
		"Create": func(p map[string]string) error {
			_, err := deltaskip.InMemory(ctx, userRows, deltaskip.Definition{Properties: p})
			return err
		},
		"SetProperties": func(p map[string]string) error {
			_, err := table.SetProperties(ctx, p)
			return err
		},
		"Commit": func(p map[string]string) error {
			txn, err := table.Begin(ctx)
			if err != nil {
				t.Fatal(err)
			}
			m := *txn.Metadata
			m.Configuration = p
			txn.Actions = []action.Action{&m}
			_, err = table.Commit(ctx, txn)
			return err
		},
	}
	for name, set := range ways {
		for key, value := range map[string]string{
			"deltaskip.key": "id", "delta.keys": "id", "deltaskip.autoVacuum": "yes",
			"deltaskip.minCommitInterval": "2",
		} {
			if err := set(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), key) {
				t.Errorf("%s with %s=%s: %v", name, key, value, err)
			}
		}
	}
	_, err = table.SetProperties(ctx, map[string]string{"deltaskip.autovacuum": "TRUE"})
	if got := table.Head().Metadata.Configuration; err != nil || got["deltaskip.autoVacuum"] != "true" {
		t.Errorf("%v, %v", got, err)
	}
}

func TestATableWithSuchMistakesWorks(t *testing.T) {
	ctx, store := t.Context(), &storetest.Mem{}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	d := deltaskip.Definition{Properties: map[string]string{"first": "id", "second": "yes", "third": "gone"}}
	created, err := deltaskip.Create(ctx, store, userRows, d, deltaskip.Options{NoChecksums: true})
	must(nil, err)
	created.Close()
	const name = "_delta_log/00000000000000000000.json"
	commit, _, err := store.Get(ctx, name, 1<<20)
	must(nil, err)
	byOtherEngine := strings.NewReplacer(
		`"first"`, `"deltaskip.key"`,
		`"second"`, `"deltaskip.autoVacuum"`,
		`"third"`, `"deltaskip.keys"`)
	must(nil, store.Put(ctx, name, []byte(byOtherEngine.Replace(string(commit)))))

	var said bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&said, nil)))
	table := openQuiet(t, store, deltaskip.Options{})
	for _, want := range []string{"did you mean deltaskip.keys?", "must be true or false", "gone"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("the warnings lack %q:\n%s", want, &said)
		}
	}
	must(table.Append(ctx, rowsOf(t, `[{"id":1}]`, userRows.Fields()...)))
	must(table.SetProperties(ctx, map[string]string{"owner": "sales"}))
	must(table.UnsetProperties(ctx, "deltaskip.key", "deltaskip.autoVacuum"))
	must(table.Restore(ctx, deltaskip.RestoreOptions{Version: new(int64(1))}))
}
