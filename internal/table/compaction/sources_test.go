package compaction

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/schema"
)

// An add in two groups, or in one of another partition, would give wrong rows.
func TestEachAddIsOneSourceInItsOwnPartition(t *testing.T) {
	l := newBareLog(t, 1, unordered, target)
	plain, moved := l.newFile("a", 1), l.newFile("a", 1)
	marked := l.marked(plain, 0)
	c := &compactor{o: Options{TargetBytes: target}, schema: &schema.Table{PartitionColumns: []string{"p"}}}
	groups := c.planOf(plain, marked, moved, moved)
	if len(groups) != 1 || groups[0].Files != 3 {
		t.Fatalf("got %s", textOf(groups))
	}
	elsewhere := *moved
	elsewhere.PartitionValues = map[string]*string{"p": new("b")}
	byPath := map[uint64][]*action.Add{
		fileindex.PathHash(plain.Path): {marked},
		fileindex.PathHash(moved.Path): {&elsewhere},
	}
	if got := c.sourcesOf(groups[0], byPath); !slices.Equal(got, []*action.Add{marked}) {
		t.Errorf("got %s", &group{sources: got})
	}
}

// The new files follow the definition of the plan, so the committer has to see that it has changed.
func TestLaterCommitReadsTheNewestVersionOnlyWithTheSameDefinition(t *testing.T) {
	l := newBareLog(t, 1, unordered, target)
	l.commit(l.newFile("a", 1), l.newFile("a", 1))
	l.open(live.Options{})
	c := newCalled(l.state.Table())
	groups := l.plan(c, Options{})
	l.commit(l.newFile("b", 1))
	check(c.loadSources(t.Context(), groups, false))
	unchanged := l.version
	changed := *c.txn.Metadata
	changed.Configuration = map[string]string{"delta.dataSkippingNumIndexedCols": "1"}
	l.commit(&changed)
	check(c.loadSources(t.Context(), groups, false))
	if c.txn.ReadVersion != unchanged {
		t.Errorf("the commit reads version %d, want %d", c.txn.ReadVersion, unchanged)
	}
}
