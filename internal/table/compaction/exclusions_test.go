package compaction_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// appendToBoth appends two rows to each of the partitions a and b.
func appendToBoth(t *testing.T, table *deltaskip.Table, i int) {
	rows := namedItems(4*i, 4*i+4)
	rows[2].Part = "b"
	rows[3].Part = "b"
	must(deltaskip.AppendRows(t.Context(), table, rows))
}

func filesByPart(t *testing.T, table *deltaskip.Table) map[string]int {
	files := map[string]int{}
	for _, f := range filesOf(t, table) {
		files[*f.PartitionValues["part"]]++
	}
	return files
}

// Invariant 8.
func TestARefusalCostsCompactionOnlyWhatWasRefused(t *testing.T) {
	const filesEach, minutes = 16, 48
	const reads, writes = "Get Open", "Put PutIfAbsent"
	for name, c := range map[string]struct {
		ops, part string // an empty part of the name means one data file
		left      int    // files in partition b
	}{
		"a data file":            {reads, "", 2},
		"a deletion vector":      {reads, "deletion_vector", 2},
		"reads of a partition":   {reads, "part=b", filesEach},
		"writes to a partition":  {writes, "part=b", filesEach},
		"the lease":              {writes, "_deltaskip", 1},
		"replacing an old lease": {"Put Delete", "_deltaskip", 1},
		"reading an old lease":   {reads, "_deltaskip", 1},
	} {
		for _, automatic := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				mem := &storetest.Mem{}
				createKeyed(t, mem, "", "Part", "delta.autoOptimize.autoCompact=true")
				quiet := must(deltaskip.Open(t.Context(), mem, deltaskip.Options{NoMaintenance: true}))
				defer quiet.Close()
				for i := range filesEach {
					appendToBoth(t, quiet, i)
				}
				must(quiet.Delete(t.Context(), "Serial = 3"))
				must(0, mem.Put(t.Context(), "_delta_log/_deltaskip/compacting", nil))
				time.Sleep(time.Minute)
				part := c.part
				for _, f := range filesOf(t, quiet) {
					if part == "" && f.DeletionVector != nil {
						part = f.Path
					}
				}
				store := storetest.Faulty(mem, func(call storetest.Call) storetest.Fault {
					if strings.Contains(c.ops, string(call.Op)) && strings.Contains(call.Name, part) {
						return storetest.Fail(logstore.ErrDenied)
					}
					return nil
				})
				var reports atomic.Int64
				count := func(err error) {
					if errors.Is(err, logstore.ErrDenied) && strings.Contains(err.Error(), "let this user") {
						reports.Add(1)
					} else if err != nil {
						t.Errorf("%s: %v", name, err)
					}
				}
				table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{OnError: count}))
				defer table.Close()
				if automatic {
					appendEachMinute(t, table, minutes)
					if files := filesByPart(t, table); files["a"] > minutes/2 || reports.Load() != 1 {
						t.Errorf("%s: automatic compaction left %v, with %d reports", name, files, reports.Load())
					}
					return
				}
				_, err := table.Compact(t.Context(), deltaskip.CompactOptions{})
				count(err)
				files := filesByPart(t, table)
				if files["a"] != 1 || files["b"] != c.left || (err == nil) != (c.left == 1) {
					t.Errorf("%s: Compact left %v: %v", name, files, err)
				}
			})
		}
	}
}

// Invariant 8.
func TestCompactionReadsLittleOfWhatItMayNotWrite(t *testing.T) {
	const partitions, filesEach = 20, 2
	for _, c := range []struct {
		denied       string // a part of the names that can't be written
		read, merged int    // partitions
		tests        int64  // of a partition that passes
	}{
		{denied: ""},
		{denied: "_delta_log"},
		{denied: ".parquet", read: 1},
		{denied: "part=0", read: 11, merged: 10, tests: 1},
		{denied: "part=05", read: 20, merged: 19, tests: 1},
		{denied: "nothing", read: 20, merged: 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			mem := &storetest.Mem{}
			owner := createKeyed(t, mem, "", "Part")
			rows := namedItems(0, partitions)
			for i := range rows {
				rows[i].Part = fmt.Sprintf("%02d", i)
			}
			for range filesEach {
				must(deltaskip.AppendRows(t.Context(), owner, rows))
			}
			var tests atomic.Int64
			store := storetest.Faulty(mem, func(call storetest.Call) storetest.Fault {
				switch {
				case !strings.Contains(call.Name, c.denied):
					if call.Op == storetest.Delete && strings.HasSuffix(call.Name, ".parquet") {
						tests.Add(1)
					}
				case call.Op == storetest.Put || call.Op == storetest.PutIfAbsent:
					return storetest.Fail(logstore.ErrDenied)
				}
				return nil
			})
			table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{}))
			defer table.Close()
			read := 0
			o := deltaskip.CompactOptions{Workers: 1, Progress: func(deltaskip.CompactProgress) { read++ }}
			_, err := table.Compact(t.Context(), o)
			if errors.Is(err, logstore.ErrDenied) != (c.merged < partitions) {
				t.Errorf("%+v: %v", c, err)
			}
			merged := partitions*filesEach - len(filesOf(t, table))
			if read > c.read*filesEach || merged != c.merged || tests.Load() != c.tests {
				t.Errorf("%+v: read %d files, merged %d partitions, tested %d", c, read, merged, tests.Load())
			}
		})
	}
}

// Invariant 8.
func TestWhatFitsInMemoryIsSortedWithoutATemporaryFolder(t *testing.T) {
	const large, tiny = 20_000, 10
	mem := &storetest.Mem{}
	table := createKeyed(t, mem, "name", "Part")
	must(deltaskip.AppendRows(t.Context(), table, namedItems(100, 100+large)))
	for i := range tiny {
		appendToBoth(t, table, i)
	}
	o := deltaskip.CompactOptions{MemoryBytes: 1 << 20, TempDir: filepath.Join(t.TempDir(), "missing")}
	result, err := table.Compact(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("got %v", err)
	}
	files := filesByPart(t, table)
	if files["a"] != 2 || files["b"] != 1 || result.Rows != 4*tiny || len(result.Groups) != 2 {
		t.Errorf("%v are left after %+v", files, result)
	}
}

// Older files lie in folders that this user may only read. New files go elsewhere, and only the first is refused.
func TestCompactionTestsTheFolderThatItWritesTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 3
		mem := &storetest.Mem{}
		owner := createKeyed(t, mem, "", "Part")
		rows := namedItems(0, partitions)
		for i := range rows {
			rows[i].Part = fmt.Sprint(i)
		}
		for range 2 {
			must(deltaskip.AppendRows(t.Context(), owner, rows))
		}
		must(owner.SetProperties(t.Context(), map[string]string{"delta.randomizeFilePrefixes": "true"}))
		var writes atomic.Int64
		store := storetest.Faulty(mem, func(call storetest.Call) storetest.Fault {
			isWrite := call.Op == storetest.Put || call.Op == storetest.PutIfAbsent
			if !isWrite || !strings.HasSuffix(call.Name, ".parquet") {
				return nil
			}
			if writes.Add(1) == 1 || strings.HasPrefix(call.Name, "part=") {
				return storetest.Fail(logstore.ErrDenied)
			}
			return nil
		})
		table := must(deltaskip.Open(t.Context(), store, deltaskip.Options{}))
		defer table.Close()
		_, err := table.Compact(t.Context(), deltaskip.CompactOptions{Workers: 1})
		if files := len(filesOf(t, table)); files != partitions+1 || !errors.Is(err, logstore.ErrDenied) {
			t.Errorf("%d files are left: %v", files, err)
		}
	})
}
