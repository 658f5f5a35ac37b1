package table

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

type shopSale struct {
	ID   int64   `delta:"id"`
	Shop *string `delta:"shop"`
}

// A shopTable is partitioned by shop, and has adds that another writer has spelled in its own way.
type shopTable struct {
	*testing.T
	*deltaskip.Table
	store *storetest.Mem
}

func newShopTable(t *testing.T, properties map[string]string) *shopTable {
	s := &shopTable{T: t, store: &storetest.Mem{}}
	d := deltaskip.Definition{PartitionBy: []string{"shop"}, Properties: properties}
	var err error
	s.Table, err = deltaskip.CreateFor[shopSale](t.Context(), s.store, d, shopOptions)
	s.must(nil, err)
	t.Cleanup(func() { s.Close() })
	return s
}

var shopOptions = deltaskip.Options{NoChecksums: true, NoMaintenance: true}

func (s *shopTable) must(_ any, err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shopTable) reopen() {
	s.Close()
	var err error
	s.Table, err = deltaskip.Open(s.Context(), s.store, shopOptions)
	s.must(nil, err)
}

// editCommit changes the adds of the newest commit.
func (s *shopTable) editCommit(edit func(*action.Add)) {
	name := deltalog.CommitName(s.Head().Version)
	text, _, err := s.store.Get(s.Context(), name, 1<<20)
	s.must(nil, err)
	var edited []byte
	for line := range strings.Lines(string(text)) {
		a, err := action.Parse([]byte(line))
		s.must(nil, err)
		if add, ok := a.(*action.Add); ok {
			edit(add)
		}
		edited = append(action.Append(edited, a), '\n')
	}
	s.must(nil, s.store.Put(s.Context(), name, edited))
	s.reopen()
}

// checkpoint writes a checkpoint of the newest version, with edited adds.
func (s *shopTable) checkpoint(edit func(*action.Add)) {
	snapshot, err := s.Snapshot(s.Context())
	s.must(nil, err)
	defer snapshot.Close()
	state, err := snapshot.State(s.Context())
	s.must(nil, err)
	adds := state.Adds
	state.Adds = func(yield func(*action.Add, error) bool) {
		for add, err := range adds {
			s.must(nil, err)
			edit(add)
			if !yield(add, nil) {
				return
			}
		}
	}
	s.must(checkpoint.Write(s.Context(), s.store, state, checkpoint.WriteOptions{}))
	s.reopen()
}

func (s *shopTable) expect(where, want string) {
	s.Helper()
	q := deltaskip.Where(where)
	if got := s.textOf(deltaskip.ScanRows[shopSale](s.Context(), s.Table, q)); got != want {
		s.Errorf("%s: got %q, want %q", where, got, want)
	}
	if n, err := s.Count(s.Context(), q); err != nil || n != int64(strings.Count(want, ":")) {
		s.Errorf("%s: counted %d, %v, want the rows %q", where, n, err, want)
	}
}

func (s *shopTable) textOf(rows iter.Seq2[shopSale, error]) string {
	s.Helper()
	var texts []string
	for row, err := range rows {
		s.must(nil, err)
		text := fmt.Sprint(row.ID, ":")
		if row.Shop != nil {
			text += *row.Shop
		}
		texts = append(texts, text)
	}
	slices.Sort(texts)
	return strings.Join(texts, " ")
}

func (s *shopTable) restore(version int64) deltaskip.RestoreResult {
	s.Helper()
	plan, err := s.Restore(s.Context(), deltaskip.RestoreOptions{Version: &version, DryRun: true})
	s.must(nil, err)
	result, err := s.Restore(s.Context(), deltaskip.RestoreOptions{Version: &version})
	s.must(nil, err)
	if plan.FilesRestored != result.FilesRestored || plan.FilesRemoved != result.FilesRemoved {
		s.Errorf("planned %+v, and did %+v", plan, result)
	}
	return result
}

func dropNulls(add *action.Add) {
	maps.DeleteFunc(add.PartitionValues, func(_ string, value *string) bool { return value == nil })
}

func TestMissingPartitionValueIsNull(t *testing.T) {
	const all = "1: 2: 3:a 4:"
	changes := map[string]func(s *shopTable){
		"read": func(s *shopTable) {
			s.expect("true", all)
			s.expect("shop IS NULL", "1: 2: 4:")
			s.expect("shop IS NOT NULL", "3:a")
			s.expect("shop <> 'b'", "3:a")
		},
		"delete the partition, and restore it": func(s *shopTable) {
			s.must(s.Delete(s.Context(), "shop IS NULL"))
			s.expect("true", "3:a")
			changes := s.Changes(s.Context(), deltaskip.ChangeQuery{From: 3})
			if got := s.textOf(records.Structs[shopSale](changes)); got != "1: 2: 4:" {
				s.Errorf("the changes are %q", got)
			}
			s.restore(2)
			s.expect("true", all)
		},
		"delete a row": func(s *shopTable) {
			s.must(s.Delete(s.Context(), "id = 1"))
			s.expect("true", "2: 3:a 4:")
			s.restore(2)
			s.expect("true", all)
		},
		"delete another partition": func(s *shopTable) {
			s.must(s.Delete(s.Context(), "shop = 'a'"))
			s.expect("true", "1: 2: 4:")
		},
		"update": func(s *shopTable) {
			s.must(s.Update(s.Context(), "id = 1", deltaskip.Set(struct{ ID int64 }{5})))
			s.expect("true", "2: 3:a 4: 5:")
		},
		"upsert": func(s *shopTable) {
			s.must(deltaskip.UpsertRows(s.Context(), s.Table, []shopSale{{1, new("b")}}, "id"))
			s.expect("true", "1:b 2: 3:a 4:")
		},
		"overwrite": func(s *shopTable) {
			rows := records.Batches([]shopSale{{ID: 7}}, nil)
			s.must(s.Overwrite(s.Context(), deltaskip.OverwriteOptions{Where: "shop IS NULL"}, rows))
			s.expect("true", "3:a 7:")
		},
		"compact": func(s *shopTable) {
			s.must(s.Compact(s.Context(), deltaskip.CompactOptions{}))
			s.expect("true", all)
			if _, files, err := s.BeginWhere(s.Context(), deltaskip.Read{SQL: "true"}); len(files) != 2 {
				s.Errorf("%d files are left: %v", len(files), err)
			}
		},
		"track rows": func(s *shopTable) {
			s.must(s.SetProperties(s.Context(), map[string]string{"delta.enableRowTracking": "true"}))
			s.expect("true", all)
		},
	}
	tables := map[string]map[string]string{
		"rewritten": {"delta.enableDeletionVectors": "false", "delta.enableChangeDataFeed": "true"},
		"marked": {
			"delta.enableDeletionVectors": "true", "delta.columnMapping.mode": "name",
			"delta.checkpoint.writeStatsAsStruct": "true",
		},
	}
	for name, change := range changes {
		for kind, properties := range tables {
			for _, checkpointed := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/checkpoint=%t", name, kind, checkpointed), func(t *testing.T) {
					s := newShopTable(t, properties)
					s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{ID: 1}, {ID: 2}, {3, new("a")}}))
					s.editCommit(dropNulls)
					s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{ID: 4}}))
					if checkpointed {
						s.checkpoint(func(*action.Add) {})
					}
					change(s)
				})
			}
		}
	}
}

func TestMisspelledPartitionKeyIsNoNull(t *testing.T) {
	keys := map[string]string{"none": "Shop", "name": "shop"} // by the mode of column mapping
	for mode, key := range keys {
		for _, checkpointed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/checkpoint=%t", key, checkpointed), func(t *testing.T) {
				s := newShopTable(t, map[string]string{
					"delta.columnMapping.mode": mode, "delta.checkpoint.writeStatsAsStruct": "true",
				})
				var right []*action.Add
				for id := range int64(2) {
					s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{id, new("a")}}))
					s.editCommit(func(add *action.Add) {
						right = append(right, new(*add))
						add.PartitionValues = map[string]*string{key: new("a")}
					})
					s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{id + 2, new("b")}}))
				}
				if checkpointed {
					s.checkpoint(func(*action.Add) {})
				}
				refused := func(_ any, err error) {
					t.Helper()
					if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("under the key %q", key)) {
						t.Errorf("got %v", err)
					}
				}
				refused(s.Count(t.Context(), deltaskip.Where("shop IS NULL")))
				refused(s.Delete(t.Context(), "shop IS NULL"))
				refused(s.Update(t.Context(), "id = 1", deltaskip.Set(struct{ ID int64 }{5})))
				rows := records.Batches([]shopSale{{ID: 7}}, nil)
				refused(s.Overwrite(t.Context(), deltaskip.OverwriteOptions{Where: "shop IS NULL"}, rows))
				result, err := s.Compact(t.Context(), deltaskip.CompactOptions{})
				if err != nil || result.FilesRemoved != 2 {
					t.Errorf("only the other partition is to be compacted: %+v, %v", result, err)
				}

				txn, _, err := s.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
				s.must(nil, err)
				txn.Actions = []deltaskip.Action{right[0], right[1]}
				s.must(s.Commit(t.Context(), txn))
				s.expect("true", "0:a 1:a 2:b 3:b")
			})
		}
	}
}

func TestCompactionSkipsFilesThatLackARequiredPartitionValue(t *testing.T) {
	type sale struct {
		ID   int64  `delta:"id"`
		Shop string `delta:"shop"`
	}
	s := &shopTable{T: t, store: &storetest.Mem{}}
	var err error
	d := deltaskip.Definition{PartitionBy: []string{"shop"}}
	s.Table, err = deltaskip.CreateFor[sale](t.Context(), s.store, d, shopOptions)
	s.must(nil, err)
	t.Cleanup(func() { s.Close() })
	for id := range int64(2) {
		s.must(deltaskip.AppendRows(t.Context(), s.Table, []sale{{id, "a"}}))
		s.editCommit(func(add *action.Add) { clear(add.PartitionValues) })
		s.must(deltaskip.AppendRows(t.Context(), s.Table, []sale{{id + 2, "b"}}))
	}
	if result, err := s.Compact(t.Context(), deltaskip.CompactOptions{}); err != nil || result.FilesRemoved != 2 {
		t.Errorf("only the other partition is to be compacted: %+v, %v", result, err)
	}
	s.expect("true", "0: 1: 2:b 3:b")
}

func TestForgottenPartitionValueIsRejected(t *testing.T) {
	s := newShopTable(t, nil)
	s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{1, new("a")}}))
	txn, files, err := s.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
	s.must(nil, err)
	again := *files[0].Add
	again.DataChange = false
	again.PartitionValues = map[string]*string{}
	txn.Actions = []deltaskip.Action{&again}
	if _, err := s.Commit(t.Context(), txn); err == nil || !strings.Contains(err.Error(), "the value is missing") {
		t.Errorf("got %v", err)
	}
	s.expect("true", "1:a")
}

func TestRestoreBehindRespelledPaths(t *testing.T) {
	// The data file is in the folder "a b:c+d".
	spellings := []string{"x/a%20b:c+d/", "x/a b:c+d/", "x/a%20b%3Ac%2Bd/", "x/a%20b%3ac%2bd/"}
	const first = 1
	changes := map[string]string{"other file": "id = 3", "deletion vector": "id = 1", "whole file": "id < 3"}
	for i, then := range spellings {
		for j, now := range spellings {
			for k, name := range slices.Sorted(maps.Keys(changes)) {
				if !allcases.Includes(len(changes), i+j+k) { // each pair of spellings gets one change
					continue
				}
				t.Run(then+now+name, func(t *testing.T) {
					s := newShopTable(t, map[string]string{"delta.enableDeletionVectors": "true"})
					s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{1, new("a")}, {2, new("a")}}))
					s.editCommit(func(add *action.Add) {
						data, _, err := s.store.Get(t.Context(), add.Path, 1<<20)
						s.must(nil, err)
						s.must(nil, s.store.Put(t.Context(), "x/a b:c+d/f.parquet", data))
						add.Path = then + "f.parquet"
					})
					s.must(deltaskip.AppendRows(t.Context(), s.Table, []shopSale{{3, new("b")}}))
					s.checkpoint(func(add *action.Add) { add.Path = strings.Replace(add.Path, then, now, 1) })
					s.must(s.Delete(t.Context(), changes[name]))

					result := s.restore(first)
					if name == "other file" && result.FilesRestored+result.FilesRemoved != 0 {
						t.Errorf("only the spelling differs: %+v", result)
					}
					s.expect("true", "1:a 2:a")
					s.checkpoint(func(add *action.Add) {
						if err := logpath.CheckURI(add.Path); err != nil && name == "whole file" {
							t.Errorf("a file that comes back needs a valid path: %v", err)
						}
					})
					s.expect("true", "1:a 2:a")
				})
			}
		}
	}
}
