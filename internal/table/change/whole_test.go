package change_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariant 10.
func TestOnlyDeletesAdviseToGiveUpADamagedFile(t *testing.T) {
	const where = "id < 5"
	ctx := t.Context()
	calls := map[string]func(*deltaskip.Table) (deltaskip.ChangeResult, error){
		"delete": func(table *deltaskip.Table) (deltaskip.ChangeResult, error) { return table.Delete(ctx, where) },
		"update": func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return table.Update(ctx, where, plus(1))
		},
		"overwrite": func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return table.Overwrite(ctx, deltaskip.OverwriteOptions{Where: where, AllowEmpty: true}, streamOf(t))
		},
	}
	for _, c := range []struct {
		call    string
		refusal error // of the store; nil means that the file is damaged
		feed    string
		advises bool
	}{
		{"delete", nil, "false", true},
		{"overwrite", nil, "false", true},
		{"update", nil, "false", false},
		{"delete", nil, "true", false},
		{"delete", logstore.ErrDenied, "false", false},
		{"delete", logstore.ErrOutside, "false", false},
	} {
		store := &storetest.Mem{}
		d := with(ways["rewriting"], "delta.enableChangeDataFeed", c.feed)
		appendRows(t, create(t, store, d), row{1, 1, 1}, row{2, 2, 2})
		var name string
		for add, err := range commitOf(t, store, 1).Adds() {
			if err != nil {
				t.Fatal(err)
			}
			name = add.Path
			if c.refusal == nil {
				err = store.Put(ctx, name, bytes.Repeat([]byte("?"), int(add.Size)))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		_, err := calls[c.call](create(t, storetest.Faulty(store, func(call storetest.Call) storetest.Fault {
			if call.Name == name && c.refusal != nil {
				return storetest.Fail(c.refusal)
			}
			return nil
		}), d))
		if err == nil || strings.Contains(err.Error(), "move it out") != c.advises {
			t.Errorf("%+v: %v", c, err)
		}
		if !c.advises {
			continue
		}
		moved := store.Delete(ctx, name)
		if _, err := calls[c.call](create(t, store, d)); errors.Join(moved, err) != nil {
			t.Errorf("%+v, after following the advice: %v, %v", c, moved, err)
		}
	}
}
