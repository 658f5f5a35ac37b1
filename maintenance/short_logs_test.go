package maintenance_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

// With all cases, these tests try all short logs. Each version between the first and the last has each form of
// checkpoint, and each of them is the oldest one to retain. There are no checksum files, which could make up for a
// wrong choice.
//
// Invariants 1, 2 and 5.

func TestVacuumKeepsTheRowsOfAllShortClassicLogs(t *testing.T) {
	tryShortLogs(t, classicLog, "log", "vacuum")
}
func TestVacuumKeepsTheRowsOfAllShortV2Logs(t *testing.T)    { tryShortLogs(t, v2Log, "log", "vacuum") }
func TestTidyKeepsTheRowsOfAllShortClassicLogs(t *testing.T) { tryShortLogs(t, classicLog, "tidy") }
func TestTidyKeepsTheRowsOfAllShortV2Logs(t *testing.T)      { tryShortLogs(t, v2Log, "tidy") }

func TestTwoCheckpointsOfOneVersionKeepTheirSidecars(t *testing.T) {
	tryShortLogs(t, logFamily{v2Log.features, rivalForms}, "tidy")
}

// A logFamily has the forms of checkpoints that the protocol allows in one table.
type logFamily struct {
	features []string
	forms    func(*checkpoint.State) []checkpointForm
}

var (
	classicLog = logFamily{[]string{"deletionVectors"}, classicForms}
	v2Log      = logFamily{[]string{"deletionVectors", "v2Checkpoint"}, v2Forms}
)

func tryShortLogs(t *testing.T, family logFamily, steps ...string) {
	checkpoints := allcases.Share(2, 3)
	for retained := 1; retained <= checkpoints; retained++ {
		h := newHistory(t, family, checkpoints+1, retained)
		for _, forms := range allcases.Sample(4, h.logs()) {
			if err := h.try(forms, steps); err != nil {
				t.Fatalf("checkpoints %q, retained from version %d: %v", namesOfForms(forms), retained, err)
			}
		}
	}
}

// logs returns the checkpoints of each log, by version. Version 0 rarely has one, so its forms aren't combined.
func (h *history) logs() [][]checkpointForm {
	none := [][]checkpointForm{{{name: "none"}}}
	last := len(h.forms) - 1
	between := slices.Concat(none, h.forms[1:last], none)
	first := slices.Concat(h.forms[:1], slices.Repeat(none, last))
	return slices.Concat(combinations(between), combinations(first))
}

// combinations returns all ways to choose one element of each list.
func combinations[T any](lists [][]T) [][]T {
	if len(lists) == 0 {
		return [][]T{nil}
	}
	var all [][]T
	for _, rest := range combinations(lists[1:]) {
		for _, first := range lists[0] {
			all = append(all, append([]T{first}, rest...))
		}
	}
	return all
}

func namesOfForms(forms []checkpointForm) (names []string) {
	for _, form := range forms {
		names = append(names, form.name)
	}
	return names
}

// A history has one data file for each kind of deletion vector. Each version deletes another row of these files, and
// replaces a file without a vector.
type history struct {
	*testTable
	retained int // the versions before it have expired

	// These are by version.
	created []fileSet
	rows    [][]string
	forms   [][]checkpointForm
}

const (
	tableURL    = "s3://bucket/table/"
	rowsOfAFile = "abcdef" // maintenance reads no data, so a byte can stand for a row
)

var vectorKinds = map[string]deletionvector.PackOptions{
	"inline":   {Inline: 1 << 10},
	"relative": {},
	"prefixed": {Prefix: "ab"},
	"absolute": {Prefix: "elsewhere"},
}

func newHistory(t *testing.T, family logFamily, last, retained int) *history {
	h := &history{testTable: emptyTable(t), retained: retained}
	actions := []action.Action{
		&action.Protocol{
			MinReaderVersion: 3, ReaderFeatures: family.features,
			MinWriterVersion: 7, WriterFeatures: family.features,
		},
		metadataWith(map[string]string{autoVacuum: "true"}),
	}
	var live []*action.Add
	for version := 0; version <= last; version++ {
		h.at(h.now.Add(time.Minute))
		if version == retained+1 {
			h.at(h.now.Add(100 * day))
		}
		for _, add := range live {
			actions = append(actions, add.Removal(new(h.now.UnixMilli()), true))
		}
		live = h.commitRows(version, actions)
		actions = nil

		s := must(h.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		h.rows = append(h.rows, must(h.rowsAt(version)))
		h.forms = append(h.forms, family.forms(must(s.State(t.Context()))))
		must(0, s.Close())
	}
	return h
}

// commitRows writes the files of a version, and commits them after some other actions.
func (h *history) commitRows(version int, actions []action.Action) (live []*action.Add) {
	before := filesIn(&h.store.Mem)
	for _, kind := range slices.Sorted(maps.Keys(vectorKinds)) {
		add := addOf(kind, h.writeVector(kind, deletionvector.Range(0, int64(version)+1)))
		live = append(live, add)
		actions = append(actions, add)
	}
	h.commit(actions...)
	live = append(live, addAt(fmt.Sprint("f", version)))
	for _, add := range live {
		h.putAll(fileSet{add.Path: []byte(rowsOfAFile)})
	}
	created := filesIn(&h.store.Mem)
	maps.DeleteFunc(created, func(name string, _ []byte) bool { return before[name] != nil })
	h.created = append(h.created, created)
	return live
}

func (t *testTable) writeVector(kind string, rows *deletionvector.Vector) *action.DeletionVector {
	files, vectors, err := deletionvector.Pack([]*deletionvector.Vector{rows}, vectorKinds[kind])
	for _, f := range must(files, err) {
		t.putAll(fileSet{f.Path: f.Data})
	}
	if kind == "absolute" {
		vectors[0].StorageType = "p"
		vectors[0].PathOrInlineDV = tableURL + files[0].Path
	}
	return &vectors[0]
}

func (t *testTable) putAll(files fileSet) {
	for name, data := range files {
		must(0, t.store.Put(context.Background(), name, data))
	}
}

// try maintains a copy of the table that has the given checkpoints.
func (h *history) try(forms []checkpointForm, steps []string) error {
	table := emptyTable(h.t)
	for version, form := range slices.Backward(forms) { // so that _last_checkpoint is outdated
		table.at(h.versions[version].at)
		table.putAll(h.created[version])
		table.putAll(form.files)
	}
	table.at(h.now.Add(2 * day)) // no sidecar stays only because it is young
	damaged := slices.ContainsFunc(forms, func(f checkpointForm) bool { return f.damaged })
	for _, step := range steps {
		found, err := irreversibleSteps[step](context.Background(), table)
		if err != nil {
			return fmt.Errorf("%s: %w", step, err)
		}
		if found.Warning != nil && !damaged {
			return fmt.Errorf("%s: %w", step, found.Warning)
		}
	}
	table.log = deltalog.Open(table.store, deltalog.Options{Workers: 1})
	for version, want := range h.rows {
		got, err := table.rowsAt(version)
		if err != nil && version >= h.retained {
			return fmt.Errorf("version %d: %w", version, err)
		}
		if err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("version %d has the rows %v, want %v", version, got, want)
		}
	}
	return h.checkDeletions(table, forms)
}

// checkDeletions checks that the table begins at the last whole checkpoint that has expired.
func (h *history) checkDeletions(table *testTable, forms []checkpointForm) error {
	base := h.retained
	for base > 0 && !forms[base].whole {
		base--
	}
	wanted := map[string]bool{}
	for version, form := range forms {
		wanted[deltalog.CommitName(int64(version))] = version >= base
		if version < base {
			wanted[fmt.Sprint("f", version)] = false
			wanted[h.created[version].find("ab/deletion_vector")] = false
		}
		for name := range form.files {
			if name != hintFile && (form.whole || version < base) {
				wanted[name] = version >= base
			}
		}
	}
	for name, want := range wanted {
		if table.has(name) != want {
			return fmt.Errorf("%s exists: %t, want %t", name, !want, want)
		}
	}
	hint, _, err := table.store.Get(context.Background(), hintFile, 1<<20)
	if err == nil && must(checkpoint.ParseLastCheckpoint(hint)).Version < int64(base) {
		return fmt.Errorf("_last_checkpoint names a deleted checkpoint: %s", hint)
	}
	return nil
}

// rowsAt reads the data files and deletion vectors of a version.
func (t *testTable) rowsAt(version int) (rows []string, _ error) {
	ctx := context.Background()
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: new(int64(version))})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	for add, err := range s.Adds(ctx) {
		if err != nil {
			return nil, err
		}
		data, e, err := t.store.Get(ctx, add.Path, 1<<20)
		if err != nil {
			return nil, err
		}
		deleted, err := deletionvector.Load(ctx, add.DeletionVector, e.Size, deletionvector.Limits{}, t.openVectors)
		if err != nil {
			return nil, err
		}
		for position, row := range data {
			if !deleted.Contains(int64(position)) {
				rows = append(rows, add.Path+":"+string(row))
			}
		}
	}
	slices.Sort(rows)
	return rows, nil
}

func (t *testTable) openVectors(ctx context.Context, path string, _ bool) (deletionvector.File, error) {
	f, err := t.store.Open(ctx, strings.TrimPrefix(path, tableURL))
	return sizedFile{f}, err
}

type sizedFile struct{ logstore.File }

func (f sizedFile) Size() int64 { return f.Entry().Size }
