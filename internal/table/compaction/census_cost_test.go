package compaction

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A shape makes the nth of many files that automatic compaction can never improve.
type shape struct {
	name  string
	order int
	file  func(l *bareLog, n int) *action.Add
}

var shapes = []shape{
	{"full", unordered, func(l *bareLog, _ int) *action.Add { return l.newFile("hot", target) }},
	{"few deleted rows", unordered, func(l *bareLog, _ int) *action.Add {
		return l.marked(l.newFile("hot", target), 0.001)
	}},
	{"alone in their partitions", unordered, func(l *bareLog, n int) *action.Add {
		return l.newFile(fmt.Sprint(n), 1000)
	}},
	{"few in each partition", keyed, func(l *bareLog, n int) *action.Add { return l.newFile(fmt.Sprint(n/5), 1000) }},
	{"clustered by others", clustered, func(l *bareLog, _ int) *action.Add {
		add := l.newFile("hot", 1000)
		add.ClusteringProvider = new("liquid")
		return add
	}},
	{"too many to sort", keyed, func(l *bareLog, _ int) *action.Add { return l.newFile("hot", 2*target) }},
	{"sorted", keyed, func(l *bareLog, n int) *action.Add { return l.sorted(l.newFile("hot", target), 10*n, 10*n+9) }},
}

// A busyTable has many files of a shape, and gets small files and deletion vectors.
type busyTable struct {
	*poller
	untouched []*action.Add
}

func newBusyTable(t testing.TB, s shape, files int, stats checkpoint.StatsForm) *busyTable {
	l := newBareLog(t, allcases.Seed(), s.order, target)
	b := &busyTable{}
	var actions []action.Action
	for n := range files {
		b.untouched = append(b.untouched, s.file(l, n))
		actions = append(actions, b.untouched[n])
	}
	l.commit(actions...)
	l.checkpoint(stats)
	l.open(live.Options{})
	b.poller = l.newPoller()
	b.poll(anyFiles)
	b.poll(lightFiles)
	return b
}

// write commits a small file, and a new deletion vector for an old one.
func (b *busyTable) write() {
	i := b.random.IntN(len(b.untouched))
	old := b.untouched[i]
	b.untouched[i] = b.marked(old, 0.001)
	b.commit(removal(old), b.untouched[i], b.newFile("hot", 1+b.random.Int64N(1000)))
}

// A cost is what some polls have taken.
type cost struct {
	wholeAdds, requests, allocated int64
}

// costOfPolls writes and polls for a while, and commits what is due. A tenth of the old files are unreadable.
func (b *busyTable) costOfPolls() (total cost) {
	for _, add := range b.untouched[:len(b.untouched)/10] {
		file := subject{partition: live.PartitionKey(add.PartitionValues), path: fileindex.PathHash(add.Path)}
		b.auto.excluded.add(file, 0, leaf.ErrCorrupt)
	}
	b.commit(b.newFile("hot", 1))
	b.poll(anyFiles)
	for range 3 * tierFiles {
		b.write()
		var before, after runtime.MemStats
		_, reads := b.bucket.Requests()
		runtime.ReadMemStats(&before)
		c, groups := b.poll(anyFiles)
		runtime.ReadMemStats(&after)
		_, readsAfter := b.bucket.Requests()
		total.requests += readsAfter - reads
		total.allocated += int64(after.TotalAlloc - before.TotalAlloc)
		for _, g := range groups {
			total.wholeAdds += int64(len(g.sources))
			b.merge(c, g)
		}
	}
	return total
}

// Invariant 10. The polls read no whole add but those of the groups, because any other would take a request.
func TestUntouchedFilesCostAPollNothing(t *testing.T) {
	const few = 200
	for i, s := range shapes {
		t.Run(s.name, func(t *testing.T) {
			stats := checkpoint.StatsForm((allcases.Seed() + uint64(i)) % 4)
			small := newBusyTable(t, s, few, stats).costOfPolls()
			large := newBusyTable(t, s, allcases.Share(25, 100)*few, stats).costOfPolls()
			t.Logf("%+v, and then %+v", small, large)
			if small.wholeAdds == 0 || large.wholeAdds > small.wholeAdds*5/4 {
				t.Error("the whole adds depend on the table")
			}
			if large.requests != 0 || large.allocated > small.allocated*5/4 {
				t.Error("the polls cost more in a larger table")
			}
		})
	}
}

// Invariant 10. A checkpoint's statistics are most of its bytes, and its struct has the number of rows by itself.
func TestFirstPollReadsNoStatistics(t *testing.T) {
	for _, s := range allcases.Sample(len(shapes), shapes) {
		wide := s
		wide.file = func(l *bareLog, n int) *action.Add {
			add := s.file(l, n)
			noise := fmt.Sprintf("%016x", l.random.Uint64())
			for range 20 {
				noise += fmt.Sprintf("%016x", l.random.Uint64())
			}
			add.Stats = fmt.Sprintf(`%s,"noise":%q}`, add.Stats[:len(add.Stats)-1], noise)
			return add
		}
		b := newBusyTable(t, wide, 20_000, checkpoint.StatsAsBoth)
		_, read := b.bucket.Transferred()
		var size int64
		for e, err := range b.store.List(t.Context(), "_delta_log", fmt.Sprintf("%020d.checkpoint", b.version)) {
			if _, ok := checkpoint.ParseName(check(e, err).Name[len("_delta_log/"):]); ok {
				size += e.Size
			}
		}
		if read > size/2 {
			t.Errorf("%s: %d of %d bytes were read", s.name, read, size)
		}
	}
}

// BenchmarkPoll polls after each commit. Its time must not depend on the number of files.
func BenchmarkPoll(b *testing.B) {
	for _, s := range shapes {
		for _, files := range []int{2_000, 200_000} {
			b.Run(fmt.Sprintf("shape=%s/files=%d", s.name, files), func(b *testing.B) {
				table := newBusyTable(b, s, files, checkpoint.StatsAsStruct)
				for b.Loop() {
					b.StopTimer()
					table.write()
					b.StartTimer()
					c, groups := table.poll(anyFiles)
					b.StopTimer()
					for _, g := range groups {
						table.merge(c, g)
					}
					b.StartTimer()
				}
			})
		}
	}
}

// An unsorted file may overlap every large file, but only those of the rewrite count. Invariant 10.
func TestRewriteBelowUnsortedFilesCostsOnlyItsOwnFiles(t *testing.T) {
	allocated := func(files int) uint64 {
		b := newBusyTable(t, shapes[len(shapes)-1], files, checkpoint.StatsAsStruct)
		worn := b.untouched[len(b.untouched)-1]
		b.commit(removal(worn), b.marked(worn, 0.5), b.newFile("hot", 1), b.newFile("hot", 1))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, groups := b.poll(anyFiles)
		runtime.ReadMemStats(&after)
		if len(groups) != 1 || groups[0].Files != 3 {
			t.Fatalf("got %s", textOf(groups))
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if small, large := allocated(2000), allocated(50_000); large > 2*small {
		t.Errorf("the plan allocates %d bytes, and %d in a larger table", small, large)
	}
}
