package bench

import (
	"context"
	"fmt"
	"iter"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file has the table of BenchmarkPetabyte that has 32 columns, no partitions, and commits after its checkpoint.

const (
	checkpointVersion = 1
	tailCommits       = 100
	rewrittenEvery    = 20 // the commits rewrite a twentieth of the files
	sizeFactor        = 10 // its files have a gigabyte
)

// benchmarkWide counts the files that may match, at the checkpoint and after the later commits.
func benchmarkWide(b *testing.B, form string) {
	table := workload.Workload{
		Adds: checkpointAdds(b), Seed: 1, Shuffled: true, Wide: true, UnorderedKeys: form == "unordered",
	}
	dir, known := petabyteLog(b, table, form)
	for _, tail := range []int64{0, tailCommits} {
		for _, n := range []int64{1, 1000} {
			c := petabyteCase{
				count: true, tail: tail,
				want: petabyteResult{considered: known.Files, survivors: min(n, known.Files)},
			}
			for i := range n {
				file := (2*i + 1) * known.Files / (2 * n) // evenly spread
				c.reads = append(c.reads, longKey.inFile(file*workload.RowsPerFile))
			}
			useFirstCPU()
			b.Run(fmt.Sprintf("tail=%d/alternatives=%d", tail, n), func(b *testing.B) { c.run(b, dir) })
		}
	}
}

// A tail has the text of the commits after a checkpoint.
type tail [tailCommits][]byte

// rewriting yields the files of the checkpoint. It fills the commits, which move the rows of some files to new ones.
func (t *tail) rewriting(files iter.Seq[*action.Add]) iter.Seq[*action.Add] {
	return func(yield func(*action.Add) bool) {
		n := 0
		for add := range files {
			add.Size *= sizeFactor
			if n%rewrittenEvery == 0 {
				remove := &action.Remove{Path: add.Path, DataChange: true, Size: &add.Size}
				successor := *add
				successor.Path = "new-" + add.Path
				commit := &t[n/rewrittenEvery%tailCommits]
				*commit = append(action.Append(*commit, remove), '\n')
				*commit = append(action.Append(*commit, &successor), '\n')
			}
			n++
			if !yield(add) {
				return
			}
		}
	}
}

func (t *tail) write(ctx context.Context, store logstore.Store) error {
	const info = `{"commitInfo":{"operation":"MERGE"}}` + "\n"
	for i, actions := range t {
		name := deltalog.CommitName(checkpointVersion + 1 + int64(i))
		if err := store.PutIfAbsent(ctx, name, append([]byte(info), actions...)); err != nil {
			return err
		}
	}
	return nil
}
