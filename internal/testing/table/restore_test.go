package table

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	parquetfile "github.com/apache/arrow-go/v18/parquet/file"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A restorePlan has what a restore reports and commits.
type restorePlan struct {
	result  deltaskip.RestoreResult // without Committed
	size    deltalog.Size           // of the restored version
	actions []string                // the removes without their times, then the adds
}

// modelPlan compares all adds of two versions.
func modelPlan(then, now []*action.Add) (p restorePlan) {
	key := func(a *action.Add) action.Key {
		return action.Key{Path: action.ReplayPath(a.Path), DV: a.DeletionVector.UniqueID()}
	}
	lacks := func(adds []*action.Add, a *action.Add) bool {
		return !slices.ContainsFunc(adds, func(other *action.Add) bool { return key(other) == key(a) })
	}
	for _, a := range now {
		if lacks(then, a) {
			p.result.FilesRemoved++
			p.result.BytesRemoved += a.Size
			p.actions = append(p.actions, lineOf(a.Removal(nil, true)))
		}
	}
	for _, a := range then {
		p.size.Files++
		p.size.Bytes += a.Size
		if lacks(now, a) {
			p.result.FilesRestored++
			p.result.BytesRestored += a.Size
			a.DataChange = true
			p.actions = append(p.actions, lineOf(a))
		}
	}
	p.result.RowsBefore = liveRows(now)
	p.result.RowsAfter = liveRows(then)
	return p
}

func lineOf(a action.Action) string { return string(action.Append(nil, a)) }

func liveRows(adds []*action.Add) (rows int64) {
	for _, a := range adds {
		n, known := colstats.Statistics(a.Stats).NumRecords()
		if !known {
			return -1
		}
		rows += n
		if a.DeletionVector != nil {
			rows -= a.DeletionVector.Cardinality
		}
	}
	return rows
}

// An oddLog writes commits and checkpoints as all kinds of writers do.
type oddLog struct {
	*testing.T
	*rand.Rand
	store   *storetest.Mem
	version int64
	files   int
	live    map[int]*action.Add // as the writers see it
	dead    map[int]*action.Add

	v2           bool
	lacksStats   bool // some adds do
	contradicted bool // some checkpoints differ from the replay
	damaged      bool // each checkpoint has a damaged page
	checkpoints  []int64
}

const oddFileBytes = 100

func (l *oddLog) oneIn(n int) bool { return l.IntN(n) == 0 }

func (l *oddLog) put(name string, data []byte) {
	if err := l.store.Put(l.Context(), name, data); err != nil {
		l.Fatal(err)
	}
}

func (l *oddLog) create() {
	features := `["deletionVectors"]`
	if l.v2 {
		features = `["deletionVectors","v2Checkpoint"]`
	}
	const schema = `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`
	l.put(deltalog.CommitName(0), fmt.Appendf(nil,
		`{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":%s,"writerFeatures":%[1]s}}`+"\n"+
			`{"metaData":{"id":"odd","format":{"provider":"parquet","options":{}},"schemaString":%q,`+
			`"partitionColumns":[],"configuration":{"delta.enableDeletionVectors":"true"}}}`+"\n", features, schema))
}

// add returns an add of a file with new statistics and tags, and perhaps another spelling of its path.
func (l *oddLog) add(file int, vector *action.DeletionVector) *action.Add {
	a := &action.Add{
		Path: fmt.Sprintf("d/%d.parquet", file), PartitionValues: map[string]*string{},
		Size: oddFileBytes + int64(file), DataChange: l.oneIn(2), DeletionVector: vector,
		Tags: map[string]*string{"version": new(fmt.Sprint(l.version))},
	}
	if l.oneIn(5) {
		a.Path = strings.Replace(a.Path, "/", "//", 1)
	}
	if vector != nil || !l.lacksStats || !l.oneIn(10) {
		const stats = `{"numRecords":%d,"minValues":{"id":1},"maxValues":{"id":9},"nullCount":{"id":0}}`
		a.Stats = fmt.Sprintf(stats, 10+l.IntN(90))
	}
	l.live[file] = a
	delete(l.dead, file)
	return a
}

func (l *oddLog) remove(file int) *action.Remove {
	a := l.live[file]
	l.dead[file] = a
	delete(l.live, file)
	return &action.Remove{Path: a.Path, DeletionVector: a.DeletionVector, DataChange: true}
}

func (l *oddLog) newVector() *action.DeletionVector {
	vectors := []*deletionvector.Vector{deletionvector.Range(0, 1+l.Int64N(5))}
	_, inline, err := deletionvector.Pack(vectors, deletionvector.PackOptions{Inline: math.MaxInt16})
	if err != nil {
		l.Fatal(err)
	}
	return &inline[0]
}

// change returns the actions of a random change of a file.
func (l *oddLog) change(file int) []action.Action {
	a, isLive := l.live[file]
	switch {
	case !isLive && l.oneIn(2): // a remove of a file that isn't live
		return []action.Action{&action.Remove{Path: l.dead[file].Path, DataChange: true}}
	case !isLive: // a restore
		return []action.Action{l.add(file, l.dead[file].DeletionVector)}
	case l.oneIn(3): // a backfill
		return []action.Action{l.add(file, a.DeletionVector)}
	case l.oneIn(2):
		return []action.Action{l.remove(file), l.add(file, l.newVector())}
	}
	return []action.Action{l.remove(file)}
}

func (l *oddLog) commit() {
	l.version++
	actions := []action.Action{&action.CommitInfo{}}
	for _, file := range l.Perm(l.files)[:min(l.files, l.IntN(4))] {
		actions = append(actions, l.change(file)...)
	}
	for range []int{0, 1, 1, 20}[l.IntN(4)] {
		a := l.add(l.files, nil)
		l.put(path.Clean(a.Path), make([]byte, a.Size))
		l.files++
		actions = append(actions, a)
	}
	// As after Trino's OPTIMIZE, only the checkpoint shows that the file is gone.
	var lost *action.Add
	if live := slices.Sorted(maps.Keys(l.live)); l.contradicted && len(live) > 0 && l.oneIn(4) {
		lost = l.live[live[0]]
		stray := l.remove(live[0])
		stray.DeletionVector = nil
		if lost.DeletionVector != nil {
			actions = append(actions, stray)
		}
	}
	var text []byte
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	l.put(deltalog.CommitName(l.version), text)
	if lost != nil || l.oneIn(4) {
		l.checkpoint(lost)
	}
}

func (l *oddLog) snapshot(version int64) *deltalog.Snapshot {
	log := deltalog.Open(l.store, deltalog.Options{})
	return must(log.Snapshot(l.Context(), deltalog.SnapshotOptions{Version: &version}))
}

func (l *oddLog) adds(version int64) (adds []*action.Add) {
	s := l.snapshot(version)
	defer s.Close()
	for a, err := range s.Adds(l.Context()) {
		adds = append(adds, must(a, err))
	}
	return adds
}

// checkpoint writes a checkpoint without a file, which may be nil.
func (l *oddLog) checkpoint(lost *action.Add) {
	s := l.snapshot(l.version)
	defer s.Close()
	adds := slices.DeleteFunc(l.adds(l.version), func(a *action.Add) bool { return lost != nil && a.Path == lost.Path })
	l.Shuffle(len(adds), func(i, j int) { adds[i], adds[j] = adds[j], adds[i] })
	state := must(s.State(l.Context()))
	state.Adds = withoutErrors(adds)
	forms := []checkpoint.StatsForm{checkpoint.StatsAsJSON, checkpoint.StatsAsStruct, checkpoint.StatsAsBoth}
	must(checkpoint.Write(l.Context(), l.store, state, checkpoint.WriteOptions{
		V2: l.v2, Stats: forms[l.IntN(len(forms))], RowGroupRows: 8 + l.IntN(40),
	}))
	l.checkpoints = append(l.checkpoints, l.version)
}

func withoutErrors(adds []*action.Add) iter.Seq2[*action.Add, error] {
	return func(yield func(*action.Add, error) bool) {
		for _, a := range adds {
			if !yield(a, nil) {
				return
			}
		}
	}
}

// clean deletes the commits between a version and the last checkpoint.
func (l *oddLog) clean(after int64) {
	for version := after + 1; version < slices.Max(l.checkpoints); version++ {
		if err := l.store.Delete(l.Context(), deltalog.CommitName(version)); err != nil {
			l.Fatal(err)
		}
	}
}

// damage spoils a page of each classic checkpoint. Depending on its column, an early or a late pass finds it.
func (l *oddLog) damage() {
	l.damaged = true
	for _, version := range l.checkpoints {
		name := fmt.Sprintf("%s/%020d.checkpoint.parquet", deltalog.Dir, version)
		data, _, err := l.store.Get(l.Context(), name, math.MaxInt32)
		data = slices.Clone(must(data, err))
		footer := must(parquetfile.NewParquetReader(bytes.NewReader(data))).MetaData()
		leaves := []string{"add.path", "add.size", "add.modificationTime"}
		column := footer.Schema.ColumnIndexByName(leaves[l.IntN(len(leaves))])
		chunk := must(footer.RowGroup(l.IntN(footer.NumRowGroups())).ColumnChunk(column))
		clear(data[chunk.DataPageOffset():][:4])
		l.put(name, data)
	}
}

// committedPlan returns the plan of the restore that has made a version.
func (l *oddLog) committedPlan(version int64) (p restorePlan) {
	text, _, err := l.store.Get(l.Context(), deltalog.CommitName(version), math.MaxInt32)
	for line := range bytes.Lines(must(text, err)) {
		switch a := must(action.Parse(line)).(type) {
		case *action.Add:
			p.actions = append(p.actions, lineOf(a))
		case *action.Remove:
			a.DeletionTimestamp = nil
			p.actions = append(p.actions, lineOf(a))
		case *action.CommitInfo:
			metrics := a.OperationMetrics()
			p.size.Files = must(strconv.ParseInt(metrics["numOfFilesAfterRestore"], 10, 64))
			p.size.Bytes = must(strconv.ParseInt(metrics["tableSizeAfterRestore"], 10, 64))
		}
	}
	return p
}

func TestRestoreAgreesWithAComparisonOfAllAdds(t *testing.T) {
	for i := range allcases.Share[uint64](30, 600) {
		seed := allcases.Seed() + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			l := &oddLog{
				T: t, Rand: rand.New(rand.NewPCG(seed, 0)), store: new(storetest.Mem),
				live: map[int]*action.Add{}, dead: map[int]*action.Add{},
			}
			l.v2 = l.oneIn(3)
			l.lacksStats = l.oneIn(3)
			l.contradicted = l.oneIn(3)
			l.create()
			for range 1 + l.IntN(10) {
				l.commit()
			}
			version := l.Int64N(l.version + 1)
			want := modelPlan(l.adds(version), l.adds(l.version))
			switch {
			case len(l.checkpoints) == 0:
			case l.oneIn(3):
				l.clean(version)
			case !l.contradicted && !l.v2:
				l.damage()
			}
			l.checkRestore(version, want)
		})
	}
}

func (l *oddLog) checkRestore(version int64, want restorePlan) {
	want.result.Restored = version
	want.result.Replaced = l.version
	table := must(deltaskip.Open(l.Context(), l.store, deltaskip.Options{NoMaintenance: true}))
	defer table.Close()
	for _, dryRun := range []bool{true, false} {
		got, err := table.Restore(l.Context(), deltaskip.RestoreOptions{Version: &version, DryRun: dryRun})
		got.Committed = deltaskip.Committed{}
		if err != nil || !reflect.DeepEqual(got, want.result) {
			l.Fatalf("dry run %t: got %+v, %v, want %+v", dryRun, got, err, want.result)
		}
	}
	if len(want.actions) == 0 {
		return
	}
	got := l.committedPlan(l.version + 1)
	if l.damaged { // the fallback has another order
		slices.Sort(got.actions)
		slices.Sort(want.actions)
	}
	if got.size != want.size || !slices.Equal(got.actions, want.actions) {
		l.Errorf("committed %v and\n%s\nwant %v and\n%s",
			got.size, strings.Join(got.actions, "\n"), want.size, strings.Join(want.actions, "\n"))
	}
}
