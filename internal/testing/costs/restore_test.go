package costs

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
)

// An undoneCommit is the only commit after a checkpoint.
type undoneCommit struct {
	name         string
	removes      bool // it removes a file instead of appending one
	checkpointed bool // it has a checkpoint of its own

	wholeAdds  int64 // that a restore must read from a checkpoint
	pathPasses int64
}

// restoreCosts are the bytes that a restore has downloaded of two columns, and its allocations.
type restoreCosts struct {
	texts, paths int64
	allPaths     int64 // the size of that column
	allocations  int64
}

// A restore counts the rows of the whole table, so it reads the path and the numRecords of each file. Other statistics
// cost only the pages of the files that differ, and an untouched file costs no allocation.
func TestRestoreReadsOnlyTheAddsThatDiffer(t *testing.T) {
	const (
		few, many     = 500, 50_000
		perAdd        = 64 << 10 // a few pages
		filesPerAlloc = 10       // pages and batches need some
	)
	for _, c := range []undoneCommit{
		{name: "append", pathPasses: 1},
		{name: "remove", removes: true, wholeAdds: 1, pathPasses: 2},
		{name: "append with a checkpoint", checkpointed: true, wholeAdds: 1, pathPasses: 5},
	} {
		small := c.undo(t, few)
		large := c.undo(t, many)
		if most := c.wholeAdds * perAdd; large.texts > most {
			t.Errorf("%s: downloaded %d bytes of statistics, want at most %d", c.name, large.texts, most)
		}
		if most := c.pathPasses*large.allPaths + c.wholeAdds*perAdd; large.paths > most {
			t.Errorf("%s: downloaded %d bytes of paths, want at most %d", c.name, large.paths, most)
		}
		if large.allocations > small.allocations+many/filesPerAlloc {
			t.Errorf("%s: %d allocations for %d files, but %d for %d",
				c.name, large.allocations, many, small.allocations, few)
		}
	}
}

// undo plans to restore the version before the commit, in a table of some files.
func (c undoneCommit) undo(t *testing.T, files int) (cost restoreCosts) {
	tb := newPagedTable(t, &model{seed: 3, files: files, columns: 2, texts: true, structs: true}, true)
	rows := tb.rows()
	tb.writePadded(t, 0, rows)
	groups := tb.groups
	commit := appendLine(nil, tb.add(files))
	if c.removes {
		add := tb.add(files / 2)
		tb.put(t, add.Path, []byte("only opened"))
		commit = appendLine(nil, add.Removal(nil, true))
	}
	tb.put(t, deltalog.CommitName(0), tb.definition())
	tb.put(t, deltalog.CommitName(1), commit)
	if c.checkpointed {
		tb.writePadded(t, 1, append(rows, files))
		groups = append(groups, tb.groups...)
	}
	simulate(t, fmt.Sprintf("%s/files=%d", c.name, files), func(t *testing.T) {
		far := &remote{Store: tb.store, trip: roundTrip, responses: map[string][]span{}}
		table := must(deltaskip.Open(t.Context(), far, deltaskip.Options{NoMaintenance: true}))
		defer table.Close()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		result := must(table.Restore(t.Context(), deltaskip.RestoreOptions{Version: new(int64), DryRun: true}))
		runtime.ReadMemStats(&after)
		if result.FilesRestored+result.FilesRemoved != 1 || result.RowsAfter < int64(files) {
			t.Errorf("got %+v", result)
		}
		cost.allocations = int64(after.Mallocs - before.Mallocs)
		responses := far.takeResponses()
		for _, g := range groups {
			cost.texts += covered(g.chunkOf("stats").span, responses[g.file])
			cost.paths += covered(g.chunkOf("path").span, responses[g.file])
			cost.allPaths = max(cost.allPaths, g.chunkOf("path").bytes())
		}
	})
	return cost
}
