package compaction

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// A bareLog is a table whose files have no data. That suffices for plans.
type bareLog struct {
	t       testing.TB
	random  *rand.Rand
	store   logstore.Store
	bucket  *bucket.Bucket // counts what the open table reads
	version int64
	names   int
	order   string // of the key, or else of the clustering column
	state   *live.State

	hugeFiles int // that a random change may add at once
}

// The ways in which a table is ordered.
const (
	unordered = iota
	keyed
	clustered
	orders
)

const bareSchema = `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}},` +
	`{"name":"p","type":"string","nullable":true,"metadata":{}}]}`

func newBareLog(t testing.TB, seed uint64, order int, targetBytes int64) *bareLog {
	l := &bareLog{t: t, random: rand.New(rand.NewPCG(seed, 139)), store: &storetest.Mem{}, version: -1}
	l.bucket = bucket.Over(l.store)
	m := &action.Metadata{
		ID: "bare", Format: action.Format{Provider: "parquet"}, SchemaString: bareSchema,
		PartitionColumns: []string{"p"},
		Configuration:    map[string]string{"delta.targetFileSize": fmt.Sprint(targetBytes)},
	}
	actions := []action.Action{m, &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: []string{"deletionVectors"},
		WriterFeatures: []string{"deletionVectors", "domainMetadata", "clustering"},
	}}
	id := check(check(schema.Parse(bareSchema, nil, nil)).Lookup("id"))
	l.order = orderName([]*schema.Column{id})
	switch order {
	case keyed:
		m.Configuration[declared.Property] = "id"
	case clustered:
		l.order = "clustered-" + l.order
		actions = append(actions,
			&action.DomainMetadata{Domain: "delta.clustering", Configuration: `{"clusteringColumns":[["id"]]}`})
	}
	l.commit(actions...)
	return l
}

func check[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// lower sets a variable of the package for one test.
func lower[T any](t testing.TB, variable *T, value T) {
	old := *variable
	*variable = value
	t.Cleanup(func() { *variable = old })
}

// open opens the table as package deltaskip does.
func (l *bareLog) open(o live.Options) {
	log := deltalog.Open(l.bucket.Connect(bucket.Line{}), deltalog.Options{})
	l.state = live.New(l.t.Context(), log, claims.NewLine(log.Guarded(), nil), o)
	l.t.Cleanup(l.state.Close)
	if err := l.state.Open(l.t.Context(), nil); err != nil {
		l.t.Fatal(err)
	}
	l.state.Table().Vectors.Watch()
}

// commit writes the next version as another process would. The open table reads it at once.
func (l *bareLog) commit(actions ...action.Action) {
	var text []byte
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	l.version++
	err := l.store.PutIfAbsent(l.t.Context(), deltalog.CommitName(l.version), text)
	if err == nil && l.state != nil {
		err = l.state.Refresh(l.t.Context())
	}
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *bareLog) snapshot() *deltalog.Snapshot {
	return check(deltalog.Open(l.store, deltalog.Options{}).Snapshot(l.t.Context(), deltalog.SnapshotOptions{}))
}

// adds returns the files of the newest version, in log order.
func (l *bareLog) adds() (adds []*action.Add) {
	s := l.snapshot()
	defer s.Close()
	for add, err := range s.Adds(l.t.Context()) {
		adds = append(adds, check(add, err))
	}
	return adds
}

func (l *bareLog) checkpoint(stats checkpoint.StatsForm) {
	s := l.snapshot()
	defer s.Close()
	state := check(s.State(l.t.Context()))
	check(checkpoint.Write(l.t.Context(), l.store, state, checkpoint.WriteOptions{Stats: stats}))
}

// rowBytes is the size of a row in a bareLog.
const rowBytes = 100

// newFile returns an unsorted file. Several files have the same age, and their names are in no order.
func (l *bareLog) newFile(partition string, size int64) *action.Add {
	l.names++
	add := &action.Add{
		Path: fmt.Sprintf("%04x-%d", l.random.IntN(1<<16), l.names), Size: size, ModificationTime: int64(l.names / 4),
		PartitionValues: map[string]*string{"p": &partition},
	}
	const stats = `{"numRecords":%d,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`
	add.Stats = fmt.Sprintf(stats, size/rowBytes+1, l.names, l.names)
	if partition == "" {
		add.PartitionValues["p"] = nil
	}
	return add
}

func (l *bareLog) sorted(add *action.Add, first, last int) *action.Add {
	tagSorted(add, l.order, span{fmt.Sprintf("%09d", first), fmt.Sprintf("%09d", last)})
	return add
}

// marked returns a file with a new deletion vector for a share of its rows.
func (l *bareLog) marked(add *action.Add, share float64) *action.Add {
	l.names++
	again := *add
	again.Tags = maps.Clone(add.Tags)
	rows := int64(share * float64(add.Size/rowBytes+1))
	again.DeletionVector = &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: fmt.Sprint(l.names), Cardinality: rows,
		SizeInBytes: int32(min(20*rows, 1<<30)),
	}
	return &again
}

func removal(add *action.Add) action.Action { return add.Removal(new(int64(1)), true) }

// A poller plans again and again, as an [Auto] does.
type poller struct {
	*bareLog
	auto *Auto
}

// newPoller returns a poller of the open table.
func (l *bareLog) newPoller() *poller { return &poller{bareLog: l, auto: NewAuto(l.state.Table())} }

// poll returns a compactor with its plan.
func (p *poller) poll(kind planKind) (*compactor, []*group) {
	p.auto.excluded.expire()
	c := p.auto.newCompactor(kind)
	return c, p.plan(c, Options{})
}

// plan returns the first plan of a compactor, with the sources of its groups.
func (l *bareLog) plan(c *compactor, o Options) (groups []*group) {
	err := c.table.Do(l.t.Context(), func(call *live.Call) (err error) {
		call.PassOn()
		c.call = call
		ctx := context.WithoutCancel(l.t.Context())
		if err := c.begin(ctx, o); err != nil {
			return err
		}
		if groups = c.choose(nil); len(groups) > 0 {
			groups, err = c.loadSources(ctx, groups, true)
		}
		return err
	})
	c.censusLease.Release()
	if err != nil {
		l.t.Fatal(err)
	}
	return groups
}

func (g *group) String() string {
	var paths []string
	for _, f := range g.sources {
		paths = append(paths, f.Path)
	}
	return fmt.Sprint(paths, g.regions)
}

// textOf describes groups, in any order.
func textOf[G fmt.Stringer](groups []G) string {
	var texts []string
	for _, g := range groups {
		texts = append(texts, g.String())
	}
	slices.Sort(texts)
	return strings.Join(texts, "\n")
}

// planOf returns the plan for some files of one partition, without a table. Its groups have their sources.
// Without a policy, it packs the files.
func (c *compactor) planOf(adds ...*action.Add) []*group {
	c.part = cmp.Or(c.part, &part{})
	c.schema = cmp.Or(c.schema, &schema.Table{})
	c.excluded = &exclusions{}
	if c.policy == nil {
		c.policy = packing{called{c}}
	}
	c.mostFiles = commitFiles(nil)
	c.census = &census{limit: censusBytes(nil)}
	u := c.newUpdate()
	u.Reset()
	columns := storedadds.FromAdds(adds, fileindex.ListedFields)
	byFile := map[uint64]*action.Add{}
	for i, add := range adds {
		ref := fileindex.Ref{Path: fileindex.PathHash(add.Path), File: fileindex.FileHash(add)}
		u.Add(columns, i, ref)
		byFile[ref.File] = add
	}
	groups := c.choose(nil)
	for _, g := range groups {
		for _, f := range g.files {
			g.sources = append(g.sources, byFile[f.File])
		}
	}
	return groups
}

// groupOfAdds returns a group of some files, whatever a plan would say.
func (c *compactor) groupOfAdds(adds ...*action.Add) *group {
	g := &group{}
	g.setSources(adds)
	g.files, _ = c.filesOf(g)
	return g
}
