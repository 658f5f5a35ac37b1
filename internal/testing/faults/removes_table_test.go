package faults

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The files removes_*_test.go test the doubt about other writers' removes (package strays) on whole logs, by two laws:
//
//  1. On a table without deletion vectors and escapes, the writers' names change no request, memory or result.
//  2. On other tables, no file that a remove has missed comes back, and no other file is refused.

// These engines have names of the same length, so that their commits have the same sizes.
const (
	exactEngine   = "delta-rs:py-1.8.0"
	unknownEngine = "another-engine/17"
)

// A table has a log without data. Each of its files has one id.
type table struct {
	*testing.T
	store logstore.Store // for other writers, whose requests don't count
	far   *storetest.DistantStore
	ids   int // that files have taken
}

// newTable must be called in simulated time if the test uses far.
func newTable(t *testing.T, hasVectors bool) *table {
	tb := &table{T: t, store: &storetest.Mem{}}
	tb.far = storetest.Distant(tb.store)
	type row struct {
		ID int64 `delta:"id"`
	}
	d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": fmt.Sprint(hasVectors)}}
	must(deltaskip.CreateFor[row](t.Context(), tb.store, d, deltaskip.Options{NoMaintenance: true})).Close()
	return tb
}

func (tb *table) log() *deltalog.Log { return deltalog.Open(tb.store, deltalog.Options{}) }

func (tb *table) version() int64 { return must(tb.log().Head(tb.Context())).Version }

func (tb *table) open(store logstore.Store, o deltaskip.Options) *deltaskip.Table {
	o.NoMaintenance = true
	opened := must(deltaskip.Open(tb.Context(), store, o))
	tb.Cleanup(opened.Close)
	return opened
}

func (tb *table) committer(store logstore.Store) *conflict.Committer {
	log := deltalog.Open(store, deltalog.Options{})
	c := must(conflict.NewCommitter(tb.Context(), log, conflict.CommitOptions{SkipProbe: true}))
	tb.Cleanup(c.Close)
	return c
}

// newFile returns the add of a file in a folder, which may be empty.
func (tb *table) newFile(folder string) *action.Add {
	tb.ids++
	const stats = `{"numRecords":1000,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0},` +
		`"tightBounds":false}`
	return &action.Add{
		Path: fmt.Sprintf("%s%06d.parquet", folder, tb.ids), Size: 1, DataChange: true, ModificationTime: 1,
		PartitionValues: map[string]*string{}, Stats: fmt.Sprintf(stats, tb.ids),
	}
}

// idOf returns the id in a file, as its path spells it.
func idOf(a *action.Add) string {
	name := strings.TrimSuffix(a.Path, ".parquet")
	return name[len(name)-6:]
}

// marked returns a file with one more deleted row.
func marked(a *action.Add) *action.Add {
	next := *a
	next.DataChange = true
	rows := int64(1)
	if a.DeletionVector != nil {
		rows += a.DeletionVector.Cardinality
	}
	next.DeletionVector = &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: "^-aqEH.-t@S}K{vb[*k^", Offset: new(int32(rows)), SizeInBytes: 34,
		Cardinality: rows,
	}
	return &next
}

func removal(a *action.Add) *action.Remove { return a.Removal(new(time.Now().UnixMilli()), true) }

// write commits as another engine, and returns the version.
func (tb *table) write(engine, operation string, actions ...action.Action) int64 {
	version := tb.version() + 1
	tb.writeAt(version, engine, operation, actions)
	return version
}

func (tb *table) writeAt(version int64, engine, operation string, actions []action.Action) {
	var text []byte
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	info := &action.CommitInfo{}
	info.SetString("engineInfo", engine)
	info.SetString("operation", operation)
	text = append(action.Append(text, info), '\n') // last, as delta-rs has it
	check(tb.store.PutIfAbsent(tb.Context(), deltalog.CommitName(version), text))
}

// files returns the files of a version, by their ids.
func (tb *table) files(version int64) (adds []*action.Add) {
	s := must(tb.log().Snapshot(tb.Context(), deltalog.SnapshotOptions{Version: &version}))
	defer s.Close()
	for a, err := range s.Adds(tb.Context()) {
		adds = append(adds, must(a, err))
	}
	slices.SortFunc(adds, func(a, b *action.Add) int { return strings.Compare(idOf(a), idOf(b)) })
	return adds
}

// checkpoint writes the checkpoint of a version, without the files of some ids.
func (tb *table) checkpoint(version int64, dropped map[string]bool) {
	s := must(tb.log().Snapshot(tb.Context(), deltalog.SnapshotOptions{Version: &version}))
	defer s.Close()
	if s.HasCheckpoint() {
		return
	}
	state := must(s.State(tb.Context()))
	state.Adds = without(state.Adds, dropped)
	must(checkpoint.Write(tb.Context(), tb.store, state, checkpoint.WriteOptions{}))
}

func without(adds iter.Seq2[*action.Add, error], dropped map[string]bool) iter.Seq2[*action.Add, error] {
	return func(yield func(*action.Add, error) bool) {
		for a, err := range adds {
			if (err != nil || !dropped[idOf(a)]) && !yield(a, err) {
				return
			}
		}
	}
}

// checksum writes the checksum file of the newest version. A new committer then skips the commits up to there.
func (tb *table) checksum() {
	s := must(tb.log().Snapshot(tb.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	head := s.Head()
	head.Size = new(must(s.Size(tb.Context())))
	_ = tb.log().WriteChecksum(tb.Context(), head) // it may exist
}
