package fileindex

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A history is a table that changes at random.
type history struct {
	t       testing.TB
	rnd     *rand.Rand
	store   logstore.Store
	log     *deltalog.Log
	id      string
	version int64
	live    []*action.Add
	names   int
	columns int
	widened bool // c0 is a long, and no longer an integer
}

func newHistory(t testing.TB, seed uint64) *history {
	h := &history{t: t, rnd: rand.New(rand.NewPCG(seed, 9)), store: &storetest.Mem{}, columns: 2}
	h.log = deltalog.Open(h.store, deltalog.Options{})
	h.create("first")
	return h
}

// create deletes the log, and begins a table.
func (h *history) create(id string) {
	h.cleanUp(h.version + 1)
	h.id = id
	h.version = -1
	h.live = nil
	features := []string{"deletionVectors"}
	h.commit(&action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}, h.metadata())
}

// cleanUp deletes the log before a version.
func (h *history) cleanUp(version int64) {
	for e, err := range h.store.List(h.t.Context(), deltalog.Dir, "") {
		if err == nil && e.Name < fmt.Sprintf("%s/%020d", deltalog.Dir, version) {
			err = h.store.Delete(h.t.Context(), e.Name)
		}
		if err != nil {
			h.t.Fatal(err)
		}
	}
}

// checkpoint writes the live files in a new order and form, maybe over another checkpoint.
func (h *history) checkpoint() {
	s := must(h.log.Snapshot(h.t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.State(h.t.Context()))
	state.Adds = func(yield func(*action.Add, error) bool) {
		for _, i := range h.rnd.Perm(len(h.live)) {
			if !yield(new(*h.live[i]), nil) {
				return
			}
		}
	}
	o := checkpoint.WriteOptions{
		Stats:        checkpoint.StatsForm(h.rnd.IntN(4)),
		RowGroupRows: 5 + len(h.live)/10 + h.rnd.IntN(50),
		Parts:        h.rnd.IntN(3),
	}
	must(checkpoint.Write(h.t.Context(), h.store, state, o))
}

// grow commits n new files.
func (h *history) grow(n int) {
	var actions []action.Action
	for range n {
		a := h.add()
		h.live = append(h.live, a)
		actions = append(actions, a)
	}
	h.commit(actions...)
}

// optimizeLikeTrino removes a file without its deletion vector. Only the next checkpoint takes it out of the table.
func (h *history) optimizeLikeTrino() {
	i := slices.IndexFunc(h.live, func(a *action.Add) bool { return a.DeletionVector != nil })
	if i >= 0 {
		h.commit(&action.Remove{Path: h.live[i].Path})
		h.live = slices.Delete(h.live, i, i+1)
	}
}

// metadata has columns c0, c1 and so on, and a partition column p.
func (h *history) metadata() *action.Metadata {
	fields := []string{`{"name":"p","type":"string","nullable":true,"metadata":{}}`}
	for i := range h.columns {
		kind := "long"
		if i == 0 && !h.widened {
			kind = "integer"
		}
		const field = `{"name":"c%d","type":%q,"nullable":true,"metadata":{"comment":"%d"}}`
		fields = append(fields, fmt.Sprintf(field, i, kind, h.version))
	}
	return &action.Metadata{
		ID: h.id, Format: action.Format{Provider: "parquet"}, PartitionColumns: []string{"p"},
		Configuration: map[string]string{"changed": fmt.Sprint(h.version)},
		SchemaString:  `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`,
	}
}

func (h *history) commit(actions ...action.Action) {
	info := &action.CommitInfo{}
	info.SetString("operation", "WRITE")
	info.SetString("txnId", fmt.Sprint(h.rnd.Uint64()))
	if h.rnd.IntN(2) == 0 {
		info.SetString("engineInfo", "Apache-Spark/4.0.0 Delta-Lake/4.0.0")
	}
	var text []byte
	for _, a := range append([]action.Action{info}, actions...) {
		text = append(action.Append(text, a), '\n')
	}
	h.version++
	if err := h.store.PutIfAbsent(context.Background(), deltalog.CommitName(h.version), text); err != nil {
		h.t.Fatal(err)
	}
}

// add makes a new file, maybe without some statistics.
func (h *history) add() *action.Add {
	h.names++
	a := &action.Add{
		Path: fmt.Sprintf("part-%d.parquet", h.names), Size: 1, DataChange: h.rnd.IntN(5) > 0,
		PartitionValues: map[string]*string{},
	}
	if p := fmt.Sprint(h.rnd.IntN(4)); p != "0" {
		a.PartitionValues["p"] = &p
	} else {
		a.PartitionValues["p"] = nil
	}
	var lower, upper, nulls []string
	for i := range h.columns {
		from := h.rnd.IntN(100)
		if h.rnd.IntN(20) > 0 {
			lower = append(lower, fmt.Sprintf(`"c%d":%d`, i, from))
			upper = append(upper, fmt.Sprintf(`"c%d":%d`, i, from+h.rnd.IntN(10)))
			nulls = append(nulls, fmt.Sprintf(`"c%d":%d`, i, max(0, h.rnd.IntN(6)-3)))
		}
	}
	if h.rnd.IntN(20) > 0 {
		a.Stats = fmt.Sprintf(`{"numRecords":10,"minValues":{%s},"maxValues":{%s},"nullCount":{%s}}`,
			strings.Join(lower, ","), strings.Join(upper, ","), strings.Join(nulls, ","))
	}
	return a
}

// take takes a random file out of the table.
func (h *history) take() *action.Add {
	i := h.rnd.IntN(len(h.live))
	a := h.live[i]
	h.live = slices.Delete(h.live, i, i+1)
	return a
}

func remove(a *action.Add) *action.Remove {
	return &action.Remove{Path: a.Path, DataChange: true, DeletionVector: a.DeletionVector}
}

// step changes the table in one of the ways that occur.
func (h *history) step() {
	var actions []action.Action
	switch kind := h.rnd.IntN(12); {
	case kind == 0:
		h.checkpoint()
		return
	case kind == 1: // a new property, and maybe a new column or type
		h.columns += h.rnd.IntN(3) / 2
		h.widened = h.widened || h.rnd.IntN(4) == 0
		actions = append(actions, h.metadata())
	case kind < 4 && len(h.live) > 0: // rows are deleted by a vector
		a := h.take()
		marked := *a
		marked.DeletionVector = &action.DeletionVector{
			StorageType: "u", PathOrInlineDV: fmt.Sprintf("vector%d", h.version), SizeInBytes: 1, Cardinality: 1,
		}
		h.live = append(h.live, &marked)
		actions = append(actions, remove(a), &marked)
	case kind == 4 && len(h.live) > 0: // a file is added again with other statistics
		a := h.take()
		again := h.add()
		again.Path, again.DeletionVector = a.Path, a.DeletionVector
		h.live = append(h.live, again)
		actions = append(actions, again)
	case kind < 8 && len(h.live) > 0: // files are removed, some by another spelling
		for range 1 + h.rnd.IntN(min(5, len(h.live))) {
			r := remove(h.take())
			if h.rnd.IntN(3) == 0 {
				r.Path = "./" + r.Path
			}
			actions = append(actions, r)
		}
	case kind == 8: // one commit adds and removes the same file, in both orders
		stays, goes := h.add(), h.add()
		h.live = append(h.live, stays)
		actions = append(actions, remove(stays), stays, goes, remove(goes))
	default:
		h.grow(1 + h.rnd.IntN(6))
		return
	}
	h.commit(actions...)
}

// predicate returns a random predicate.
func (h *history) predicate() string {
	atom := func() string {
		column, value := fmt.Sprintf("c%d", h.rnd.IntN(h.columns)), h.rnd.IntN(110)
		return []string{
			fmt.Sprintf("%s = %d", column, value), fmt.Sprintf("%s < %d", column, value),
			fmt.Sprintf("%s >= %d", column, value),
			column + " IS NULL", column + " IS NOT NULL", fmt.Sprintf("p = '%d'", value%4), "p IS NULL", "true",
			fmt.Sprintf("%s BETWEEN %d AND %d", column, value, value+5),
		}[h.rnd.IntN(9)]
	}
	switch h.rnd.IntN(4) {
	case 0:
		return atom() + " AND " + atom()
	case 1:
		return atom() + " OR " + atom()
	}
	return atom()
}

// must returns a value, unless there is an error.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
