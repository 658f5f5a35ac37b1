package lifecycle

import (
	"context"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
)

type guest struct {
	ID   int64
	Name string
}

// guestTable opens a table with one data file that it hasn't cached, and then calls damage with its directory.
func guestTable(t *testing.T, d deltaskip.Definition, damage func(dir string) error) *deltaskip.Table {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	check(err)
	t.Cleanup(func() { check(store.Close()) })
	first, err := deltaskip.CreateFor[guest](t.Context(), store, d, deltaskip.Options{})
	check(err)
	_, err = deltaskip.AppendRows(t.Context(), first, []guest{{1, "a"}, {2, "b"}})
	check(err)
	first.Close()
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	check(err)
	t.Cleanup(table.Close)
	if damage != nil {
		check(damage(dir))
	}
	return table
}

// onDataFile returns a damage for guestTable.
func onDataFile(do func(path string) error) func(dir string) error {
	return func(dir string) error {
		paths, err := filepath.Glob(filepath.Join(dir, "*.parquet"))
		if err != nil {
			return err
		}
		return do(paths[0])
	}
}

func errorOf[T any](_ T, err error) error { return err }

func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		if err != nil {
			return err
		}
	}
	return nil
}

// The messages of common mistakes name a package only at their start, and a data file only once.
func TestMessages(t *testing.T) {
	ctx := t.Context()
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	garble := func(path string) error { return os.WriteFile(path, []byte("some other text\n"), 0o600) }
	var plain deltaskip.Definition
	var o deltaskip.Options
	table := guestTable(t, plain, nil)
	missing := guestTable(t, plain, onDataFile(os.Remove))
	garbled := guestTable(t, plain, onDataFile(garble))
	badLog := guestTable(t, plain, func(dir string) error {
		return garble(filepath.Join(dir, "_delta_log", "00000000000000000002.json"))
	})
	noLog := guestTable(t, plain, func(dir string) error { return os.RemoveAll(filepath.Join(dir, "_delta_log")) })
	appendOnly := guestTable(t, deltaskip.Definition{Properties: map[string]string{"delta.appendOnly": "true"}}, nil)
	closed := guestTable(t, plain, nil)
	closed.Close()

	one := []guest{{1, "c"}}
	rename := deltaskip.Set(struct{ Name string }{"c"})
	note := arrow.Field{Name: "note", Type: arrow.BinaryTypes.String, Nullable: true}
	future := int64(99)
	scan := func(table *deltaskip.Table, q deltaskip.Query) error { return firstError(table.Scan(ctx, q)) }
	create := func(d deltaskip.Definition) error {
		return errorOf(deltaskip.CreateFor[guest](ctx, noLog.Store(), d, o))
	}
	beginWhere := func(table *deltaskip.Table, sql string) error {
		_, _, err := table.BeginWhere(ctx, deltaskip.Read{SQL: sql})
		return err
	}
	check := func(sql string) error {
		head := table.Head()
		return errorOf(conflict.Check(ctx, &conflict.Transaction{
			Protocol: head.Protocol, Metadata: head.Metadata, Reads: []conflict.Read{{SQL: sql}},
		}))
	}
	mistakes := map[string][]error{
		"no table": {
			errorOf(deltaskip.Open(ctx, noLog.Store(), o)),
			scan(noLog, deltaskip.Query{}),
		},
		"unknown column": {
			scan(table, deltaskip.Where("nmae = 'a'")),
			scan(table, deltaskip.Query{Columns: []string{"nmae"}}),
			errorOf(table.Delete(ctx, "nmae = 'a'")),
			errorOf(table.AddConstraint(ctx, "c", "nmae = 'a'")),
			errorOf(table.AddColumnWith(ctx, note, "nmae")),
			errorOf(table.ClusterBy(ctx, "nmae")),
			errorOf(table.ChangeType(ctx, "nmae", arrow.BinaryTypes.String, deltaskip.TypeOptions{})),
			errorOf(deltaskip.UpsertRows(ctx, table, one, "nmae")),
			errorOf(deltaskip.AppendRows(ctx, table, []struct{ Nmae string }{{"a"}})),
			errorOf(table.Update(ctx, "id = 1", deltaskip.Set(struct{ Nmae string }{"a"}))),
			create(deltaskip.Definition{Keys: []string{"nmae"}}),
			create(deltaskip.Definition{PartitionBy: []string{"nmae"}}),
			create(deltaskip.Definition{ClusterBy: []string{"nmae"}}),
			beginWhere(table, "nmae = 'a'"),
			check("nmae = 'a'"),
		},
		"invalid predicate": {
			scan(table, deltaskip.Where("id <")),
			scan(table, deltaskip.Where("id = ?")),
			scan(table, deltaskip.Where("id / 0 = 1")),
			scan(table, deltaskip.Where("mine(id) = 1")),
			errorOf(table.Delete(ctx, "id <")),
			errorOf(table.Delete(ctx, "id = 'x'")),
			errorOf(table.AddConstraint(ctx, "c", "id <")),
			errorOf(table.AddConstraint(ctx, "c", "id < 0")),
			beginWhere(table, "id <"),
			check("id <"),
		},
		"wrong type": {
			errorOf(deltaskip.AppendRows(ctx, table, []struct{ ID string }{{"x"}})),
			errorOf(deltaskip.UpsertRows(ctx, table, []struct{ ID string }{{"x"}}, "id")),
			errorOf(deltaskip.CreateFor[struct{ ID string }](ctx, table.Store(), plain, o)),
			errorOf(deltaskip.CreateFor[struct{ ID chan int }](ctx, noLog.Store(), plain, o)),
			firstError(deltaskip.ScanRows[struct{ Name int }](ctx, table, deltaskip.Query{})),
		},
		"invalid property": {
			create(deltaskip.Definition{Properties: map[string]string{"delta.appendOnly": "perhaps"}}),
			errorOf(table.SetProperties(ctx, map[string]string{"delta.apendOnly": "true"})),
		},
		"no such version": {
			scan(table, deltaskip.Query{Version: &future}),
			firstError(table.Changes(ctx, deltaskip.ChangeQuery{From: future})),
			errorOf(table.Restore(ctx, deltaskip.RestoreOptions{Version: &future})),
		},
		"invalid commit": {
			errorOf(deltaskip.Open(ctx, badLog.Store(), o)),
			errorOf(deltaskip.CreateFor[guest](ctx, badLog.Store(), plain, o)),
			errorOf(deltaskip.AppendRows(ctx, badLog, one)),
			errorOf(badLog.UnusedFiles(ctx)),
			errorOf(badLog.Delete(ctx, "nmae = 'a'")), // it quotes a refusal that the log can't confirm
			errorOf(conflict.ParseWinner(1, []byte("{"))),
		},
		"canceled": {
			errorOf(deltaskip.Open(canceled, table.Store(), o)),
			errorOf(deltaskip.AppendRows(canceled, table, one)),
			errorOf(table.Delete(canceled, "id = 1")),
			firstError(table.Scan(canceled, deltaskip.Query{})),
		},
	}
	for name, table := range map[string]*deltaskip.Table{
		"missing file": missing, "invalid file": garbled, "invalid commit": badLog,
		"append only": appendOnly, "closed": closed,
	} {
		mistakes[name] = append(mistakes[name],
			errorOf(table.Delete(ctx, "id = 1")),
			errorOf(table.Update(ctx, "id = 1", rename)),
			errorOf(deltaskip.UpsertRows(ctx, table, one, "id")),
		)
		if table != appendOnly && table != closed {
			mistakes[name] = append(mistakes[name],
				scan(table, deltaskip.Query{}),
				scan(table, deltaskip.Where("id = 1")),
				firstError(table.Changes(ctx, deltaskip.ChangeQuery{})),
				errorOf(table.AddConstraint(ctx, "c", "id % 5 > 0")),
			)
		}
	}

	innerName := regexp.MustCompile(`[]:] (action|change|checkpoint|colstats|conflict|datafile|definition|` +
		`deltalog|deltaskip|logstore|maintenance|records|rows|schema|vectorized): `)
	for name, errs := range mistakes {
		for i, err := range errs {
			if err == nil {
				t.Errorf("%s, call %d: no error", name, i)
				continue
			}
			text := err.Error()
			if innerName.MatchString(text) || strings.Count(text, ".parquet") > 1 {
				t.Errorf("%s, call %d: %s", name, i, text)
			}
		}
	}
}
