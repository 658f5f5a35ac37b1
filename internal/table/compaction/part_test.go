package compaction

import (
	"fmt"
	"maps"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// LimitMemory makes compactions of one test work in small parts.
func LimitMemory(t testing.TB, census int64, filesInCommit int) {
	lower(t, &censusBytes, func(*budget.Work) int64 { return census })
	lower(t, &commitFiles, func(*budget.Work) int { return filesInCommit })
}

type totals struct{ files, bytes, deletedRows int64 }

func (t totals) plus(g Group) totals {
	return totals{t.files + int64(g.Files), t.bytes + g.Bytes, t.deletedRows + g.DeletedRows}
}

// backlog commits files that all have to be rewritten, in partitions of very different sizes, and in any order.
func (l *bareLog) backlog(files int) (want map[string]totals) {
	want = map[string]totals{}
	var actions []action.Action
	for n := range files {
		partition := fmt.Sprint(l.random.IntN(1 + l.random.IntN(1+l.random.IntN(40))))
		add := l.marked(l.newFile(partition, 1000+l.random.Int64N(1000)), 0.5)
		if n%3 == 0 {
			add.Size = target
			l.sorted(add, 10*n, 10*n+9)
		}
		want[partition] = want[partition].plus(Group{Files: 1, Bytes: add.Size, DeletedRows: deletedRows(add)})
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
			want := l.backlog(allcases.Share(600, 2000))
			l.open(live.Options{MaxFileBytes: -int64(seed / orders % 2)})
			mostFiles := 10 + l.random.IntN(200)
			LimitMemory(t, 10<<10+l.random.Int64N(100<<10), mostFiles)
			got := map[string]totals{}
			for _, g := range check(Run(t.Context(), l.state.Table(), Options{DryRun: true})).Groups {
				got[*g.Partition["p"]] = got[*g.Partition["p"]].plus(g)
				if g.Files > mostFiles {
					t.Errorf("a group has %d files, and a commit may have %d", g.Files, mostFiles)
				}
			}
			if !maps.Equal(got, want) {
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
	p := l.newPoller()
	for range 3 { // the first count reads the table, and the others follow commits
		l.backlog(1000)
		c, _ := p.poll(anyFiles)
		var bytes int64
		for key, partition := range c.census.partitions {
			bytes += partitionBytes + int64(len(key))
			for _, f := range partition.all() {
				bytes += f.memory()
			}
		}
		if bytes != c.census.bytes || bytes > limit || len(c.census.files) == 0 || p.auto.part.isLast() {
			t.Errorf("%d files take %d bytes, and count as %d", len(c.census.files), bytes, c.census.bytes)
		}
	}
}

// If the census lacks the neighbors of a large file, the recent rows of their keys must stay out of its rewrite.
func TestRewriteInAPartKeepsToItsOwnKeys(t *testing.T) {
	LimitMemory(t, 30<<10, 100)
	l := newBareLog(t, allcases.Seed(), keyed, target)
	var large []action.Action
	for _, n := range l.random.Perm(1000) {
		large = append(large, l.sorted(l.newFile("a", target), 10*n, 10*n+9))
	}
	l.commit(large...)
	l.open(live.Options{})
	p := l.newPoller()
	p.poll(anyFiles)
	l.commit(l.sorted(l.newFile("a", target/4), 0, 100), l.sorted(l.newFile("a", target/4), 0, 10_000))
	if _, groups := p.poll(anyFiles); len(groups) > 0 {
		t.Fatalf("a few recent rows have outgrown the large files: %s", textOf(groups))
	}
	old := large[len(large)-1].(*action.Add)
	l.commit(removal(old), l.marked(old, 0.5))
	c, groups := p.poll(anyFiles)
	own, _ := spanOf(old, c.order.name)
	if len(groups) != 1 || len(groups[0].regions) != 1 {
		t.Fatalf("got %s", textOf(groups))
	}
	if r := groups[0].regions[0]; r.from != own.first || r.end != successor(own.last) {
		t.Errorf("the file with %q gets the region %q to %q", own, r.from, r.end)
	}
}

func TestPartEndsOnlyEarlier(t *testing.T) {
	a, b, c, d := startOf("a"), startOf("b"), startOf("c"), startOf("d")
	p := part{from: &b, to: &c, newest: new(int64(1))}
	if p.endAt(d); *p.to != c {
		t.Errorf("the files from %v on would be skipped", c)
	}
	if p.endAt(a); p.from != nil || *p.to != a || p.newest != nil {
		t.Errorf("a part that ends before its start must begin again: %+v", p)
	}
}

func TestFilesOfOneAgeKeepTheirOrderWithoutPaths(t *testing.T) {
	LimitMemory(t, 400<<10, 10_000)
	l := newBareLog(t, allcases.Seed(), unordered, target)
	var adds []action.Action
	for range 1000 {
		add := l.newFile("a", 1)
		add.ModificationTime = 0
		adds = append(adds, add)
	}
	l.commit(adds...)
	l.open(live.Options{})
	groups := l.plan(newCalled(l.state.Table()), Options{})
	if got, want := textOf(groups), (&group{sources: l.adds()}).String(); got != want {
		t.Errorf("got %.200s\nwant %.200s", got, want)
	}
}

func TestLastingCensusKeepsToTheLimitOfTheIndex(t *testing.T) {
	const limit = 4 << 20
	l := newBareLog(t, allcases.Seed(), unordered, target)
	var adds []action.Action
	for n := range 30_000 {
		adds = append(adds, l.newFile(fmt.Sprint(n), 1))
	}
	l.commit(adds...)
	l.checkpoint(checkpoint.StatsAsStruct)
	l.open(live.Options{MaxFileBytes: limit})
	if c, _ := l.newPoller().poll(anyFiles); c.census.bytes > limit || c.census.bytes < limit/2 {
		t.Errorf("the census takes %d bytes", c.census.bytes)
	}
}

// Each group has two files, so a part with an odd number would leave one out. Invariant 11.
func TestPartsHaveTheGroupsOfOnePlan(t *testing.T) {
	l := newBareLog(t, allcases.Seed(), unordered, target)
	var adds []action.Action
	for n := range 3000 {
		adds = append(adds, l.newFile(fmt.Sprint(n/1000), target/2-1))
	}
	l.random.Shuffle(len(adds), func(i, k int) { adds[i], adds[k] = adds[k], adds[i] })
	l.commit(adds...)
	l.open(live.Options{})
	for range allcases.Share(3, 10) {
		LimitMemory(t, 10<<10+l.random.Int64N(200<<10), 100)
		var got totals
		groups := check(Run(t.Context(), l.state.Table(), Options{DryRun: true})).Groups
		for _, g := range groups {
			got = got.plus(g)
		}
		if got.files != int64(len(adds)) || len(groups) != len(adds)/2 {
			t.Errorf("%d groups have %+v", len(groups), got)
		}
	}
}
