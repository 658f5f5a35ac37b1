package table

import (
	"bufio"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// The folder of a table, the number of processes, the number of this one, and how often it upserts.
	upserterTable = "DELTASKIP_TEST_UPSERTER"
	upserterScale = "DELTASKIP_UPSERTERS" // such as 16x400: processes, and upserts of each
)

// TestUpserter is the body of the processes that TestUpsertsOfOtherKeysDontConflict starts.
func TestUpserter(t *testing.T) {
	var dir string
	var processes, own, n int
	if _, err := fmt.Sscanf(os.Getenv(upserterTable), "%q %d %d %d", &dir, &processes, &own, &n); err != nil {
		t.Skip("SKIPPED: it is a process that another test starts")
	}
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	r := rand.New(rand.NewPCG(uint64(own), 1))
	written := map[int]string{}
	for i := range n {
		changed := map[int]string{}
		for range 20 {
			changed[r.IntN(upserterKeys*5/4/processes)*processes+own] = fmt.Sprintf("p%d-%d", own, i)
		}
		var rows []string
		for id, name := range changed {
			rows = append(rows, fmt.Sprintf(`{"id":%d,"name":%q}`, id, name))
		}
		result, err := table.Upsert(t.Context(), rowsOf(t, "["+strings.Join(rows, ",")+"]", userRows.Fields()...), "id")
		if err != nil {
			t.Fatal(err)
		}
		maps.Copy(written, changed)
		fmt.Fprintln(os.Stderr, "upserted", result.Attempts)
		for _, c := range result.Conflicts {
			fmt.Fprintln(os.Stderr, "conflict", strings.ReplaceAll(c.Error(), "\n", " "))
		}
	}
	for id, name := range written {
		fmt.Fprintln(os.Stderr, "row", id, name)
	}
}

// upserterKeys is how many rows the table has at first. A fifth of the keys that are upserted are new.
const upserterKeys = 4000

// TestUpsertsOfOtherKeysDontConflict lets processes that don't know of each other upsert different keys of one table.
// Each data file has keys of all of them.
func TestUpsertsOfOtherKeysDontConflict(t *testing.T) {
	processes, upserts := 4, 6
	if scale := os.Getenv(upserterScale); scale != "" {
		if _, err := fmt.Sscanf(scale, "%dx%d", &processes, &upserts); err != nil {
			t.Fatalf("%s=%s: %v", upserterScale, scale, err)
		}
	}
	dir := t.TempDir()
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	table := usersTable(t, store, "true")
	want := map[int]string{}
	for f := range 4 {
		var rows []string
		for id := f * upserterKeys / 4; id < (f+1)*upserterKeys/4; id++ {
			rows = append(rows, fmt.Sprintf(`{"id":%d,"name":"first"}`, id))
			want[id] = "first"
		}
		if _, err := table.Upsert(t.Context(), rowsOf(t, "["+strings.Join(rows, ",")+"]", userRows.Fields()...),
			"id"); err != nil {
			t.Fatal(err)
		}
	}

	began := time.Now()
	var mu sync.Mutex
	var group sync.WaitGroup
	done, again := 0, 0
	conflicts := map[string]bool{}
	for p := range processes {
		cmd := exec.Command(os.Args[0], "-test.run=^TestUpserter$")
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%q %d %d %d", upserterTable, dir, processes, p, upserts))
		out, err := cmd.StderrPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		group.Go(func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				mu.Lock()
				var attempts, id int
				var name string
				if _, err := fmt.Sscanf(lines.Text(), "upserted %d", &attempts); err == nil {
					if done++; attempts > 1 {
						again++
					}
				} else if _, err := fmt.Sscanf(lines.Text(), "row %d %s", &id, &name); err == nil {
					want[id] = name
				} else {
					conflicts[lines.Text()] = true
				}
				mu.Unlock()
			}
			if err := cmd.Wait(); err != nil {
				t.Errorf("process %d: %v", p, err)
			}
		})
	}
	group.Wait()
	t.Logf("%d upserts in %s, %d of them did their work again", done, time.Since(began).Round(time.Millisecond), again)
	if done != processes*upserts || again*20 > done {
		t.Errorf("%d of %d upserts were committed, and %d did their work again: %s",
			done, processes*upserts, again, strings.Join(slices.Sorted(maps.Keys(conflicts)), "\n"))
	}
	var rows []string
	for id, name := range want {
		rows = append(rows, fmt.Sprintf("%d %s", id, name))
	}
	slices.Sort(rows)
	if got := contents(t, store); !slices.Equal(got, rows) {
		t.Errorf("the table has %d rows, want %d, or others", len(got), len(rows))
	}
}
