package compaction

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

const target = 64 << 20

var somePartitions = []string{"a", "a", "a", `"b",=`, ""}

// randomFile returns a file of any kind that a rule tells apart.
func (l *bareLog) randomFile() *action.Add {
	r := l.random
	size := int64(math.Exp2(10 + 18*r.Float64())) // up to four times the target
	add := l.newFile(somePartitions[r.IntN(len(somePartitions))], size)
	switch first := 10 * r.IntN(100); r.IntN(12) {
	case 0, 1, 2: // its neighbors may form a run with it
		add.Size = target/2 + r.Int64N(target)
		l.sorted(add, first, first+9+r.IntN(2))
	case 3, 4, 5:
		l.sorted(add, first, first+r.IntN(1000))
	case 6:
		add.ClusteringProvider = new("liquid")
	case 7:
		l.sorted(add, first, first+20).Tags[fullTag] = new(fmt.Sprint(target))
	case 8:
		add.Stats = ""
	}
	return add
}

// change makes a random commit.
func (l *bareLog) change() {
	r := l.random
	adds := l.adds()
	r.Shuffle(len(adds), func(i, k int) { adds[i], adds[k] = adds[k], adds[i] })
	some := adds[:min(1+r.IntN(4), len(adds))]
	actions := []action.Action{&action.CommitInfo{}}
	switch r.IntN(12) {
	case 0, 1, 2:
		for _, add := range some {
			actions = append(actions, removal(add), l.marked(add, math.Pow(r.Float64(), 4)/2))
		}
	case 3:
		for _, add := range some {
			actions = append(actions, removal(add))
		}
	case 4: // soon more than automatic compaction sorts
		for range l.hugeFiles {
			actions = append(actions, l.newFile("a", 300<<20+r.Int64N(1<<20)))
		}
	case 5:
		for _, add := range adds {
			if add.Size >= 300<<20 && r.IntN(3) > 0 {
				actions = append(actions, removal(add))
			}
		}
	case 6:
		for range 10 {
			actions = append(actions, l.newFile("a", 1+r.Int64N(2*smallestTier)))
		}
	default:
		for range 1 + r.IntN(6) {
			actions = append(actions, l.randomFile())
		}
	}
	l.commit(actions...)
}

// merge commits a group as a merge would, without any data.
func (l *bareLog) merge(c *compactor, g *group) {
	partition := ""
	if value := g.Partition["p"]; value != nil {
		partition = *value
	}
	merged := l.newFile(partition, bytesIn(g.files))
	if first := 10 * l.random.IntN(100); c.order.isKey {
		l.sorted(merged, first, first+l.random.IntN(30))
	}
	actions := []action.Action{merged}
	for _, add := range g.sources {
		actions = append(actions, removal(add))
	}
	l.commit(actions...)
}

// compare fails the test unless a plan is the one that the released rules make of the newest version.
func (l *bareLog) compare(c *compactor, groups []*group) {
	l.t.Helper()
	adds := l.adds()
	if c.o.Where != "" {
		adds = slices.DeleteFunc(adds, func(add *action.Add) bool { return add.PartitionValues["p"] == nil })
	}
	model := &released{c: c}
	if got, want := textOf(groups), textOf(model.choose(adds)); got != want {
		l.t.Fatalf("version %d, %T of kind %d, %+v:\n%s\nwant\n%s", l.version, c.policy, c.kind, c.rules(), got, want)
	}
	if c.findings.needsCompact && !model.needsCompact {
		l.t.Fatalf("version %d asks for a call of Compact", l.version)
	}
}

// Invariant 9. The polls follow the table, and each call reads it again.
func TestPlansAreThoseOfTheReleasedRules(t *testing.T) {
	for seed := range allcases.Share[uint64](6, 120) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			l := newBareLog(t, allcases.Seed()+seed, int(seed%orders), target)
			r := l.random
			indexBytes := []int64{0, 0, 0, 20 << 10, -1}[r.IntN(5)]
			if indexBytes <= 0 { // with an overflow, a census may lack some of them
				l.hugeFiles = 40
			}
			for range r.IntN(12) {
				l.change()
			}
			if r.IntN(4) > 0 {
				l.checkpoint(checkpoint.StatsForm(r.IntN(4)))
			}
			l.open(live.Options{MaxFileBytes: indexBytes})
			p := l.newPoller()
			for range allcases.Share(20, 40) {
				l.change()
				c, groups := p.poll(anyFiles)
				l.compare(c, groups)
				if partition := c.census.partitions[`"p"="a",`]; partition == nil || !partition.lacksUnsorted {
					l.compare(p.poll(lightFiles))
				}
				for _, g := range groups[:r.IntN(len(groups)+1)] {
					l.merge(c, g)
				}
				if r.IntN(4) > 0 {
					continue
				}
				o := Options{Purge: r.IntN(3) == 0, KeepOrder: r.IntN(4) == 0, Workers: 2}
				o.CommitBytes = r.Int64N(4) << 30
				if r.IntN(3) == 0 {
					o.Where = "p IS NOT NULL"
				}
				called := newCalled(l.state.Table())
				l.compare(called, l.plan(called, o))
			}
		})
	}
}

func TestPartitionKeysKeepTheirValues(t *testing.T) {
	for _, values := range []map[string]*string{
		{},
		{"p": nil},
		{"p": new("")},
		{`a="b",`: new(`",c=`), "": nil, "z": new("\xff\x00é")},
	} {
		same := func(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }
		if key := live.PartitionKey(values); !maps.EqualFunc(partitionValues(key), values, same) {
			t.Errorf("%s gives %v", key, partitionValues(key))
		}
	}
}
