package maintenance_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/crash"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// crashDir is the variable with the table's folder for TestCleaningForCrash.
const crashDir = "DELTASKIP_CRASH_TABLE"

// TestCleaningForCrash is the program that TestCleaningThatIsKilled starts.
func TestCleaningForCrash(t *testing.T) {
	dir := os.Getenv(crashDir)
	if dir == "" {
		t.Skip("SKIPPED: it is a process that another test starts")
	}
	cleanLocal(t, dir)
}

func cleanLocal(t *testing.T, dir string) {
	t.Helper()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if _, err := maintenance.CleanLog(t.Context(), deltalog.Open(store, deltalog.Options{}),
		maintenance.LogOptions{}); err != nil {
		t.Fatal(err)
	}
}

// TestCleaningThatIsKilled runs a program that cleans a log, and kills it before a file that it deletes. After each
// kill, all retained versions are as they were, expired ones are the same or gone, and the next clean-up completes the
// work.
func TestCleaningThatIsKilled(t *testing.T) {
	step := allcases.Share(4, 1)
	for n := 0; ; n += step { // 0 lets the program run to its end
		dir := t.TempDir()
		store, err := logstore.OpenLocal(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		table := expiredTable(t, store, dir)
		cmd := exec.Command(os.Args[0], "-test.run=^TestCleaningForCrash$")
		cmd.Env = append(os.Environ(), crashDir+"="+dir)
		r, err := crash.Run(cmd, dir, n) // not RunTest: a deletion that a power failure undoes does no harm
		if errors.Is(err, crash.ErrUnsupported) && os.Getenv("CI") == "" {
			t.Skipf("SKIPPED, crashes are not tried: %v", err)
		}
		if err != nil || !r.Killed && r.Status != 0 {
			t.Fatal(err, r.Stdout, r.Stderr)
		}
		table.check(9)
		cleanLocal(t, dir)
		table.check(9)
		if _, err := table.files(7); err == nil {
			t.Errorf("killed after %v: version 7 is never deleted", r.Calls)
		}
		if n == 0 && len(r.Calls) < 10 {
			t.Errorf("only %v were deleted", r.Calls)
		}
		if n > 0 && !r.Killed {
			return
		}
	}
}

// expiredTable makes a table with the versions 0 to 11, whose versions up to 9 are 100 days old. Versions 2, 5, 8 and
// 11 have checkpoints. So version 8 is the oldest one to stay.
func expiredTable(t *testing.T, store *logstore.Local, dir string) *testTable {
	t.Helper()
	table := newTable(t, map[string]string{"delta.checkpointPolicy": "v2"})
	for v := range 12 {
		if v > 0 {
			table.commit(&action.Txn{AppID: "a", Version: int64(v)})
		}
		if v%3 == 2 {
			if _, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for e, err := range table.store.Walk(t.Context(), func(string) bool { return false }) {
		if err != nil {
			t.Fatal(err)
		}
		data, _, err := table.store.Get(t.Context(), e.Name, 1<<30)
		if err == nil {
			err = store.Put(context.Background(), e.Name, data)
		}
		if f := e.Name; err == nil && f < deltalog.CommitName(9)+"x" || len(f) > 60 {
			old := time.Now().Add(-100 * day)
			err = os.Chtimes(dir+"/"+f, old, old)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	table.log = deltalog.Open(store, deltalog.Options{})
	return table
}
