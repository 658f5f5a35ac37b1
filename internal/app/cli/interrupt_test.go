package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A faultyTable is a store with faults, which closes the store below it.
type faultyTable struct {
	logstore.Store
	io.Closer
}

// interruptAt runs a command line, and interrupts it at the store's nth call. It returns what the command has reported,
// and whether it has got so far.
func interruptAt(t *testing.T, n int64, line string) (stderr string, reached bool) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	open := func(ctx context.Context, name string, follow []string) (base.Store, error) {
		store, err := OpenLocal(ctx, name, follow)
		plan := func(c storetest.Call) storetest.Fault {
			if c.N == n {
				interrupt()
			}
			return nil
		}
		return faultyTable{storetest.Faulty(store, plan), store}, err
	}
	var reported strings.Builder
	run(ctx, open, arguments(line), io.Discard, &reported)
	return reported.String(), ctx.Err() != nil
}

func TestAnInterruptedCommandTellsWhetherItHasCommitted(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,name\n1,ann\n", "b.csv": "id,name,age\n1,bo,5\n"})
	s.run("append origin a.csv --create", exitDone)
	commits := func(table string) int {
		names, _ := filepath.Glob(table + "/_delta_log/*.json") // the pattern is valid
		return len(names)
	}
	var stepwise int
	for _, line := range []string{
		"alter t --set delta.enableRowTracking=true",
		"alter t --change-type 'id string' --rewrite",
		"append t b.csv --add-columns",
		"upsert t b.csv --key id --add-columns",
		"delete t --where 'id = 1' --yes",
	} {
		for n, reached := int64(1), true; reached; n++ {
			if err := os.RemoveAll("t"); err != nil {
				t.Fatal(err)
			}
			if err := os.CopyFS("t", os.DirFS("origin")); err != nil {
				t.Fatal(err)
			}
			var stderr string
			stderr, reached = interruptAt(t, n, line)
			changed := commits("t") > commits("origin")
			if changed && strings.Contains(stderr, base.Unchanged) || !changed && !reached {
				t.Errorf("%s, at call %d: changed is %t, and the command says: %s", line, n, changed, stderr)
			}
			if changed && strings.Contains(stderr, "first steps may be committed") {
				stepwise++
			}
		}
	}
	if stepwise == 0 {
		t.Error("no command was interrupted between its commits")
	}
}
