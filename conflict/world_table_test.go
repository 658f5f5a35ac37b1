package conflict

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/rows"
)

// This file has the table of world_test.go, and a reader that replays commits down to rows and row ids.

// A smallShape is a variant of the small table.
type smallShape struct {
	partitioned bool            // by p, which is the hundreds of id
	lacksRowIDs bool            // its first files were written before it supported row tracking
	folder      string          // of all data files, with its slash
	hasNull     bool            // in a third row of the second file
	definition  smallDefinition // of version 1
}

// A smallTable has deletion vectors and row ids. A row is a value of the column id. Version 1 has three files:
//
//	10 (deleted), 20, 30, 40
//	50, 60
//	110, 120
type smallTable struct {
	smallShape
	data     *rowTable // has the data files and deletion vectors of all races
	protocol *action.Protocol
	contents map[string][]int64                // by the last element of the path
	sizes    map[string]int64                  // likewise
	vectors  map[string]*deletionvector.Vector // by unique id
	start    smallVersion
}

// A smallVersion is a state of the small table. It is immutable.
type smallVersion struct {
	log   [][]string // the commits from version 0 on
	files []*action.Add
	mark  int64 // the highest row id that was ever given

	definition smallDefinition
}

func (v smallVersion) number() int64 { return int64(len(v.log)) - 1 }

func newSmallTable(t *testing.T, shape smallShape) *smallTable {
	const protocol = `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,` +
		`"readerFeatures":["columnMapping","deletionVectors"],` +
		`"writerFeatures":["columnMapping","deletionVectors","domainMetadata","rowTracking"]}}`
	s := &smallTable{
		smallShape: shape,
		data:       newRowTable(t),
		protocol:   first[*action.Protocol](parse(t, protocol)),
	}
	metadata := text([]action.Action{s.metadataOf(shape.definition)})
	empty := smallVersion{log: [][]string{{protocol, metadata}}, mark: noMark, definition: shape.definition}
	second := []int64{50, 60}
	if shape.hasNull {
		second = append(second, nullIDs.low)
	}
	actions := []action.Action{
		s.without(s.file(0, 10, 20, 30, 40), 10),
		s.file(0, second...),
		s.file(0, 110, 120),
	}
	if !shape.lacksRowIDs {
		actions = s.numbered(empty, actions)
	}
	s.start = empty.committing(actions)
	return s
}

// file returns the add of a writer's new data file.
func (s *smallTable) file(writer int64, ids ...int64) *action.Add {
	name := fmt.Sprint("w", writer)
	for _, id := range ids {
		name += fmt.Sprint("-", id)
	}
	if s.contents[name] == nil {
		valid := make([]bool, len(ids))
		for i, id := range ids {
			valid[i] = !nullIDs.has(id)
		}
		data := parquettest.FileWithNulls(s.data.t, ids, valid)
		s.data.put(s.folder+name, data)
		put(&s.contents, name, ids)
		put(&s.sizes, name, int64(len(data)))
	}
	a := newFile(s.folder + name)
	a.Size = s.sizes[name]
	a.Stats = tightStats(len(ids), ids)
	if s.partitioned {
		a.PartitionValues["p"] = new(strconv.FormatInt(ids[0]/100, 10))
	}
	return a
}

func tightStats(records int, live []int64) string {
	values := slices.DeleteFunc(slices.Clone(live), nullIDs.has)
	nulls := len(live) - len(values)
	if len(values) == 0 {
		return fmt.Sprintf(`{"numRecords":%d,"nullCount":{"id":%d},"tightBounds":true}`, records, nulls)
	}
	return fmt.Sprintf(
		`{"numRecords":%d,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":%d},"tightBounds":true}`,
		records, slices.Min(values), slices.Max(values), nulls)
}

// without returns a file with a new deletion vector that has exactly the given ids, and with tight bounds.
func (s *smallTable) without(a *action.Add, ids ...int64) *action.Add {
	stored := s.stored(a)
	marked := *a
	marked.DeletionVector = nil
	marked.Stats = tightStats(len(stored), minusRows(stored, ids))
	if deleted := positionsOfRows(stored, ids); len(deleted) > 0 {
		marked.DeletionVector = s.data.without(a, deleted...).DeletionVector
	}
	return &marked
}

// numbered gives row ids to the adds that lack them, for the version after v.
func (s *smallTable) numbered(v smallVersion, actions []action.Action) []action.Action {
	mark := v.mark
	for _, a := range actionsOfType[*action.Add](actions) {
		if a.BaseRowID == nil {
			a.BaseRowID = new(mark + 1)
			a.DefaultRowCommitVersion = new(v.number() + 1)
			mark += int64(len(s.stored(a)))
		}
	}
	if mark == v.mark {
		return actions
	}
	return append(actions, markAction(mark))
}

// stored returns the rows of a data file, including the deleted ones.
func (s *smallTable) stored(a *action.Add) []int64 { return s.contents[path.Base(a.Path)] }

// live returns the rows of some files that aren't deleted, in their order.
func (s *smallTable) live(files ...*action.Add) (ids []int64) {
	for _, a := range files {
		deleted := s.vector(a.DeletionVector)
		for i, id := range s.stored(a) {
			if !deleted.Contains(int64(i)) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func (s *smallTable) vector(d *action.DeletionVector) *deletionvector.Vector {
	id := d.UniqueID()
	if s.vectors[id] == nil {
		v, err := rows.Source{Table: s.data.store}.Vector(s.data.t.Context(), d, -1)
		if err != nil {
			s.data.t.Fatal(err)
		}
		put(&s.vectors, id, v)
	}
	return s.vectors[id]
}

// committing returns the next version.
func (v smallVersion) committing(actions []action.Action) smallVersion {
	return smallVersion{
		log:        append(slices.Clip(v.log), []string{text(actions)}),
		files:      v.filesAfter(actions),
		mark:       markAfter(v.mark, actions),
		definition: v.definition,
	}
}

// filesAfter replays a commit. As for any reader, a file is identified by the spelling of its path and by its vector.
func (v smallVersion) filesAfter(actions []action.Action) []*action.Add {
	files := slices.Clone(v.files)
	for _, r := range actionsOfType[*action.Remove](actions) {
		files = slices.DeleteFunc(files, func(f *action.Add) bool { return f.Key() == r.Key() })
	}
	for _, a := range actionsOfType[*action.Add](actions) {
		files = slices.DeleteFunc(files, func(f *action.Add) bool { return f.Key() == a.Key() })
		files = append(files, a)
	}
	return files
}

// markAfter returns the high-water mark of row ids after a commit.
func markAfter(mark int64, actions []action.Action) int64 {
	for _, d := range actionsOfType[*action.DomainMetadata](actions) {
		var domain struct{ RowIDHighWaterMark int64 }
		if d.Domain == rowTrackingDomain && json.Unmarshal([]byte(d.Configuration), &domain) == nil {
			mark = domain.RowIDHighWaterMark
		}
	}
	return mark
}

// find returns the file with a path, or nil.
func (v smallVersion) find(path string) *action.Add {
	for _, f := range v.files {
		if f.Path == path {
			return f
		}
	}
	return nil
}

// verify returns an error unless all that a commit after v says about its files is true.
func (s *smallTable) verify(v smallVersion, actions []action.Action) error {
	return cmp.Or(
		v.verifyRemoves(actions),
		s.verifyRowIDs(v, actions),
		s.verifyBounds(actions),
		s.verifyRecord(actions),
	)
}

func (v smallVersion) verifyRemoves(actions []action.Action) error {
	for _, r := range actionsOfType[*action.Remove](actions) {
		f := v.find(r.Path)
		if f == nil || f.Key() != r.Key() || numberOf(f.BaseRowID) != numberOf(r.BaseRowID) {
			return fmt.Errorf("the table doesn't have %s as it is removed", r.Path)
		}
	}
	return nil
}

// verifyRowIDs requires that files keep their row ids, and that the other adds get the next ones.
func (s *smallTable) verifyRowIDs(v smallVersion, actions []action.Action) error {
	mark := v.mark
	for _, a := range actionsOfType[*action.Add](actions) {
		want := v.find(a.Path)
		if want == nil || want.BaseRowID == nil {
			want = &action.Add{BaseRowID: new(mark + 1), DefaultRowCommitVersion: new(v.number() + 1)}
			mark += int64(len(s.stored(a)))
		}
		if describeRowIDs(a) != describeRowIDs(want) {
			return fmt.Errorf("%s has %s, want %s", a.Path, describeRowIDs(a), describeRowIDs(want))
		}
	}
	if got := markAfter(v.mark, actions); got != mark {
		return fmt.Errorf("the high-water mark is %d, want %d", got, mark)
	}
	return nil
}

func describeRowIDs(a *action.Add) string {
	return "row ids from " + numberOf(a.BaseRowID) + " of version " + numberOf(a.DefaultRowCommitVersion)
}

func (s *smallTable) verifyBounds(actions []action.Action) error {
	for _, a := range actionsOfType[*action.Add](actions) {
		if strings.Contains(a.Stats, `"tightBounds":false`) {
			continue
		}
		if live := s.live(a); len(live) == 0 || a.Stats != tightStats(len(s.stored(a)), live) {
			return fmt.Errorf("the bounds of %s aren't tight for the rows %v", a.Path, live)
		}
	}
	return nil
}

// verifyRecord requires that the record of a compaction names only files of its commit.
func (s *smallTable) verifyRecord(actions []action.Action) error {
	record, err := CompactionOf(first[*action.CommitInfo](actions))
	added := smallVersion{files: actionsOfType[*action.Add](actions)}
	for _, f := range record {
		if added.find(f.Path) == nil {
			return fmt.Errorf("the record names %q, which isn't added", f.Path)
		}
	}
	return err
}

func actionsOfType[T action.Action](actions []action.Action) (list []T) {
	for _, a := range actions {
		if a, ok := a.(T); ok {
			list = append(list, a)
		}
	}
	return list
}

// minusRows returns the rows that are left after one occurrence of each of the others is taken away.
func minusRows(ids, others []int64) []int64 {
	left := slices.Clone(ids)
	for _, id := range others {
		if i := slices.Index(left, id); i >= 0 {
			left = slices.Delete(left, i, i+1)
		}
	}
	return left
}

// positionsOfRows returns where a file has some of the given ids.
func positionsOfRows(stored, ids []int64) (list []int64) {
	for i, id := range stored {
		if slices.Contains(ids, id) {
			list = append(list, int64(i))
		}
	}
	return list
}
