package compaction

import (
	"fmt"
	"maps"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/engine/budget"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// LimitMemory makes compactions of one test work in small parts.
func LimitMemory(t testing.TB, census int64, filesInCommit int) {
	lower(t, &censusBytes, func(*budget.Work) int64 { return census })
	lower(t, &commitFiles, func(*budget.Work) int { return filesInCommit })
}

// backlog commits files that all have to be rewritten, in partitions of very different sizes, and in any order.
func (l *bareLog) backlog(files int) (want map[string]Group) {
	want = map[string]Group{}
	var actions []action.Action
	for n := range files {
		partition := fmt.Sprint(l.random.IntN(1 + l.random.IntN(1+l.random.IntN(40))))
		add := l.marked(l.newFile(partition, 1000+l.random.Int64N(1000)), 0.5)
		if n%3 == 0 {
			add.Size = target
			l.sorted(add, 10*n, 10*n+9)
		}
		g := want[partition]
		want[partition] = Group{nil, g.Files + 1, g.Bytes + add.Size, g.DeletedRows + deletedRows(add)}
		actions = append(actions, add)
	}
	l.random.Shuffle(files, func(i, k int) { actions[i], actions[k] = actions[k], actions[i] })
	l.commit(actions[:files/2]...)
	l.checkpoint(checkpoint.StatsForm(l.random.IntN(4)))
	l.commit(actions[files/2:]...)
	return want
}

// Invariant 11.
func TestDryRunInPartsCountsEachFileOnce(t *testing.T) {
	for seed := range allcases.Share[uint64](6, 30) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			l := newBareLog(t, allcases.Seed()+seed, int(seed%orders), target)
			want := l.backlog(2000)
			l.open(live.Options{MaxFileBytes: -int64(seed / orders % 2)})
			mostFiles := 10 + l.random.IntN(200)
			LimitMemory(t, 10<<10+l.random.Int64N(100<<10), mostFiles)
			got := map[string]Group{}
			for _, g := range check(Run(t.Context(), l.state.Table(), Options{DryRun: true})).Groups {
				sum := got[*g.Partition["p"]]
				got[*g.Partition["p"]] = Group{nil, sum.Files + g.Files, sum.Bytes + g.Bytes, sum.DeletedRows + g.DeletedRows}
				if g.Files > mostFiles {
					t.Errorf("a group has %d files, and a commit may have %d", g.Files, mostFiles)
				}
			}
			if !maps.EqualFunc(got, want, func(a, b Group) bool { return fmt.Sprint(a) == fmt.Sprint(b) }) {
				t.Errorf("got %v\nwant %v", got, want)
			}
			if used := l.state.Table().Cache.Work().Used(); used != 0 {
				t.Errorf("%d bytes stay reserved", used)
			}
		})
	}
}

// Invariant 11.
func TestCensusStaysWithinItsLimit(t *testing.T) {
	const limit = 30 << 10
	LimitMemory(t, limit, 100)
	l := newBareLog(t, allcases.Seed(), keyed, target)
	l.open(live.Options{})
	p := &poller{bareLog: l}
	for range 3 { // the first count reads the table, and the others follow commits
		l.backlog(1000)
		c, _ := p.poll(false)
		var bytes int64
		for key, partition := range c.census.partitions {
			bytes += partitionBytes + int64(len(key))
			for _, f := range partition.all() {
				bytes += f.memory()
			}
		}
		if bytes != c.census.bytes || bytes > limit || len(c.census.files) == 0 || p.part.isLast() {
			t.Errorf("%d files take %d bytes, and count as %d", len(c.census.files), bytes, c.census.bytes)
		}
	}
}
