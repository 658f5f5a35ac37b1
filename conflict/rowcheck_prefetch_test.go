package conflict

import (
	"fmt"
	"testing"
	"testing/synctest"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// manyFiles is far more than the round trips that a check may take.
const manyFiles = 90

// Each winner marks a row of the loser's file, and adds a file whose bounds include the loser's id.
func behindManyWinners(m oneFileTable) *Transaction {
	txn := m.update(99)
	file := m.file
	var marked []int64
	for id := range int64(manyFiles) {
		marked = append(marked, id)
		next := m.without(m.file, marked...)
		added := m.rowTable.file(uuid.New().String()+".parquet", id, 1000)
		m.commit(infoOf("UPDATE"), append(marking(file, next), added)...)
		file = next
	}
	return txn
}

// The winner compacts the loser's file, after many files with deletion vectors.
func behindACompaction(m oneFileTable) *Transaction {
	txn := m.update(99)
	var sources []*action.Add
	for i := range manyFiles {
		sources = append(sources, m.without(ten(m.rowTable, fmt.Sprint(i)), 0))
	}
	compacted := m.rowTable.file("compacted", make([]int64, 9*manyFiles+100)...)
	record := CompactedFile{Path: compacted.Path}
	actions := []action.Action{compacted, gone(m.file)}
	for _, s := range sources {
		record.Sources = append(record.Sources, CompactionSource{s.Path, s.DeletionVector, 10})
		actions = append(actions, gone(s))
	}
	record.Sources = append(record.Sources, CompactionSource{Path: m.file.Path, NumRecords: 100})
	info := infoOf("OPTIMIZE")
	RecordCompaction(info, []CompactedFile{record})
	m.commit(info, still(actions...)...)
	return txn
}

func TestChecksDoNotWaitForOneFileAfterAnother(t *testing.T) {
	routes := map[string]func(*testing.T, logstore.Store, *Transaction) error{
		"checker": func(t *testing.T, store logstore.Store, txn *Transaction) error {
			c, _ := NewChecker(deltalog.Open(store, deltalog.Options{}), Options{})
			result, err := c.Check(t.Context(), txn, Newest)
			wantClear(t, result)
			return err
		},
		"committer": func(t *testing.T, store logstore.Store, txn *Transaction) error {
			_, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), txn)
			return err
		},
		"group": func(t *testing.T, store logstore.Store, txn *Transaction) error {
			g := newGroup(t, store, GroupOptions{})
			defer g.Close()
			_, err := g.Commit(t.Context(), txn)
			return err
		},
	}
	for name, route := range routes {
		for i, fallBehind := range []func(oneFileTable) *Transaction{behindManyWinners, behindACompaction} {
			synctest.Test(t, func(t *testing.T) {
				m := oneFileTable{rowTable: newRowTable(t)}
				m.next = 1
				m.file = m.rowTable.file(uuid.New().String()+".parquet", append(make([]int64, 99), 99)...)
				tableWith(t, m.store, vectorProtocol, table(propDeletionVectors+"=true"), text([]action.Action{m.file}))
				txn := fallBehind(m)
				distant := storetest.Distant(m.store)
				var err error
				if trips, _ := distant.Trips(func() { err = route(t, distant, txn) }); err != nil || trips > 20 {
					t.Errorf("%s, case %d: %d round trips: %v", name, i, trips, err)
				}
			})
		}
	}
}

func TestASmallFileAndItsVectorTakeOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newRowTable(t)
		add := m.without(ten(m, "f"), 3)
		distant := storetest.Distant(m.store)
		trips, _ := distant.Trips(func() {
			f, closeFile, err := rows.Source{Table: distant}.Open(t.Context(), add)
			if err != nil {
				t.Fatal(err)
			}
			defer closeFile()
			if _, err := f.Data.ReadAt(make([]byte, add.Size), 0); err != nil || !f.Deleted.Contains(3) {
				t.Errorf("the file lacks %s: %v", f.Deleted, err)
			}
		})
		if trips != 1 {
			t.Errorf("%d round trips", trips)
		}
	})
}
