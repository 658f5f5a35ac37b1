package compaction

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/rows"
)

// A model is a large partition without its data. Each of its keys stands for keyRows rows.
type model struct {
	*compactor
	random  *rand.Rand
	keys    map[*action.Add][]string
	files   []*action.Add
	written int64 // bytes
}

const (
	keyRows  = 100_000
	keyBytes = 44 * keyRows
	fileKeys = 15 // in a file of the target size
)

func newModel() *model {
	c := &compactor{table: live.NewTable(nil, rows.Source{}, nil, nil), order: order{name: "order", isKey: true}}
	c.policy = automaticTree{automatic{c}}
	c.o = Options{TargetBytes: 64 << 20, MemoryBytes: autoMemory, Workers: 4, CommitBytes: 4 << 30}
	return &model{compactor: c, random: rand.New(rand.NewPCG(1, 2)), keys: map[*action.Add][]string{}}
}

func (m *model) newKeys(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("%016x", m.random.Uint64())
	}
	return keys
}

func (m *model) add(keys []string) *action.Add {
	add := &action.Add{
		Path: fmt.Sprint(len(m.keys)), Size: int64(len(keys)) * keyBytes,
		Stats: fmt.Sprintf(`{"numRecords":%d}`, int64(len(keys))*keyRows),
	}
	m.keys[add] = keys
	m.files = append(m.files, add)
	return add
}

// addRun adds sorted files of about the target size.
func (m *model) addRun(keys []string) {
	slices.Sort(keys)
	for len(keys) > 0 {
		n := len(keys)
		if n > fileKeys*3/2 {
			n = fileKeys
		}
		tagSorted(m.add(keys[:n]), m.order.name, span{keys[0], keys[n-1]})
		keys = keys[n:]
	}
}

// sort replaces the files of a group as a sort would.
func (m *model) sort(g *group) {
	byRegion := map[int][]string{}
	for _, f := range g.sources {
		for _, key := range m.keys[f] {
			i := slices.IndexFunc(g.regions, func(r region) bool {
				return key >= r.from && (r.end == "" || key < r.end)
			})
			byRegion[i] = append(byRegion[i], key)
		}
	}
	m.files = slices.DeleteFunc(m.files, func(f *action.Add) bool { return slices.Contains(g.sources, f) })
	for _, i := range slices.Sorted(maps.Keys(byRegion)) {
		m.addRun(byRegion[i])
	}
	m.written += g.Bytes
}

// settle compacts until nothing is due. It returns the most that a group put on the disk.
func (m *model) settle(t *testing.T) (most int64) {
	t.Helper()
	for range 5000 {
		groups := m.planOf(m.files...)
		if len(groups) == 0 {
			return most
		}
		most = max(most, diskBytes(groups[0].files, autoMemory))
		m.sort(groups[0])
	}
	t.Fatal("the compaction never ends")
	return 0
}

// Invariant 7.
func TestAutomaticSortTakesUnsortedFilesInSteps(t *testing.T) {
	for _, c := range []struct {
		name         string
		files, keys  int
		needsCompact bool
	}{
		{"4 GB in small files", 900, 1, false},
		{"4 GB in large files", 15, 60, false},
		{"11 GB", 100, 25, false},
		{"500 GB", 4500, 25, true},
		{"one huge file", 1, 1000, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newModel()
			for range c.files {
				m.add(m.newKeys(c.keys))
			}
			most := m.settle(t)
			if m.findings.needsCompact != c.needsCompact || most > autoDiskBytes || (m.written == 0) != c.needsCompact {
				t.Fatalf("%d bytes on the disk, %d written; needs Compact: %t",
					most, m.written, m.findings.needsCompact)
			}
			if c.needsCompact {
				return
			}
			files := m.groupOfAdds(m.files...).files
			large, recent := heaviestRun(files)
			t.Logf("%d MiB on the disk, each row written %.1f times, %d large files, %d recent ones in %d runs",
				most>>20, float64(m.written)/float64(bytesIn(files)), len(large), len(recent), len(runsOf(recent)))
			unsorted := slices.ContainsFunc(files, func(f *file) bool { return !f.sorted })
			if unsorted || len(runsOf(recent)) >= recentRuns {
				t.Error("the partition is not in shape")
			}
		})
	}
}

// All large files are worn out, and ask for one rewrite. That fits for 100 million rows. Invariant 7.
func TestAutomaticRewriteShrinksOnlyIfItMust(t *testing.T) {
	for keys, whole := range map[int]bool{1000: true, 10_000: false} {
		m := newModel()
		m.addRun(m.newKeys(keys))
		for _, f := range m.files {
			f.DeletionVector = &action.DeletionVector{Cardinality: int64(len(m.keys[f])) * keyRows / 4}
		}
		for range 3 {
			m.addRun(m.newKeys(keys / 12))
		}
		g := m.planOf(m.files...)[0]
		disk := diskBytes(g.files, autoMemory)
		if (g.Files == len(m.files)) != whole || disk > autoDiskBytes {
			t.Errorf("%d keys: %d of %d files put %d bytes on the disk", keys, g.Files, len(m.files), disk)
		}
		most := m.settle(t)
		worn := slices.ContainsFunc(m.files, func(f *action.Add) bool { return f.DeletionVector != nil })
		if most > autoDiskBytes || worn || m.findings.needsCompact {
			t.Errorf("%d keys: %d bytes on the disk; worn: %t; needs Compact: %t",
				keys, most, worn, m.findings.needsCompact)
		}
	}
}

// Invariant 7.
func TestRunsTooLargeToMergeAskForCompact(t *testing.T) {
	m := newModel()
	m.addRun(m.newKeys(20_000))
	for range recentRuns {
		m.addRun(m.newKeys(500))
	}
	if most := m.settle(t); most > autoDiskBytes || !m.findings.needsCompact {
		t.Errorf("%d bytes on the disk; needs Compact: %t", most, m.findings.needsCompact)
	}
}

func TestPartitionsShareTheDisk(t *testing.T) {
	m := newModel()
	m.mostFiles = commitFiles(nil)
	var groups []*group
	for range 10 {
		groups = append(groups, m.groupOfAdds(m.add(m.newKeys(stepBytes/keyBytes))))
	}
	if n := m.inOneCommit(groups); n < 2 || int64(n)*spillBytes(groups[0].files...) > autoDiskBytes {
		t.Errorf("%d groups are sorted for one commit", n)
	}
}

func TestSmallMergesLeaveTheCachesTheirMemory(t *testing.T) {
	c := &compactor{o: Options{MemoryBytes: autoMemory}}
	memoryFor := func(size int64) int64 {
		return c.memoryFor([]*group{c.groupOfAdds(&action.Add{Size: size}, &action.Add{Size: size})})
	}
	small, large := memoryFor(10<<10), memoryFor(1<<61)
	if small < 20<<10 || small > 1<<20 || large != autoMemory {
		t.Errorf("small files take %d bytes, and large ones %d", small, large)
	}
}
