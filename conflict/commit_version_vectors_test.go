package conflict

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/rows"
)

// A tensTable has shared versions, and two files with ten rows each. The ids of f begin with 0, and those of g with 10.
type tensTable struct {
	office
	*rowTable
	f, g *action.Add
}

func newTensTable(t *testing.T) tensTable {
	m := tensTable{office: newOffice(t, vectorProtocol, table(sharesVersions, propDeletionVectors+"=true"))}
	m.rowTable = &rowTable{t: t, store: m.office.store, next: 1}
	m.f = ten(m.rowTable, "f")
	m.g = m.rowTable.file("g", 10, 11, 12, 13, 14, 15, 16, 17, 18, 19)
	m.commit(infoOf("WRITE"), m.f, m.g)
	return m
}

// deleting returns a transaction that marks the row of an id by an inline vector.
func (m tensTable) deleting(name string, file *action.Add, id int64) *Transaction {
	vectors := []*deletionvector.Vector{deletionvector.Of(id % 10)}
	_, descriptors, err := deletionvector.Pack(vectors, deletionvector.PackOptions{Inline: 1024})
	if err != nil {
		m.Fatal(err)
	}
	marked := *m.without(file, id%10)
	marked.DeletionVector = &descriptors[0]
	txn := thatReads(m.office.txn(name), fmt.Sprint("id = ", id))
	txn.Actions = marking(file, &marked)
	txn.ReadFiles = []ReadFile{{Path: file.Path}}
	txn.ByRows = true
	txn.MarksRowsRead = true
	return txn
}

// wantMarks checks which rows a file lacks after a commit.
func (m tensTable) wantMarks(c *deltalog.Commit, path string, want ...int64) {
	m.Helper()
	got := "the file is not added"
	for a := range c.Adds() {
		if a.Path == path {
			v, err := rows.Source{Table: m.office.store}.Vector(m.Context(), a.DeletionVector, -1)
			if err != nil {
				m.Fatal(err)
			}
			got = v.String()
		}
	}
	if got != positions(want...) {
		m.Errorf("%s lacks %s, want %s", path, got, positions(want...))
	}
}

// Invariant 12. Inline vectors with the same rows have the same id, whichever files they belong to.
func TestMergedMarksStayInTheirFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTensTable(t)
		q := gathering(t, m.office.store, sharingChanges())
		for _, id := range []int64{1, 2, 12, 13} {
			name := fmt.Sprint(id)
			q.submit(t.Context(), name, m.deleting(name, []*action.Add{m.f, m.g}[id/10], id))
		}
		got := <-q.answers["13"]
		if got.err != nil || got.Version != 2 {
			t.Fatalf("%+v", got)
		}
		m.wantMarks(got.Written, "f", 1, 2)
		m.wantMarks(got.Written, "g", 2, 3)
	})
}

// Invariant 12. Marks that move to a compacted file have no vector in the store until their version is written.
func TestOffersWhoseMarksHaveMovedAreCheckedAgainstEachOther(t *testing.T) {
	for _, tt := range []struct {
		name  string
		ids   []int64
		want  string
		marks []int64
	}{
		{"the same row", []int64{3, 3}, "[m0]-1", []int64{3}},
		{"other rows", []int64{3, 4, 5}, "[m0 m1 m2]-0", []int64{3, 4, 5}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newTensTable(t)
				for i, id := range tt.ids {
					m.offer(m.deleting(fmt.Sprint("m", i), m.f, id))
				}
				h := ten(m.rowTable, "h")
				m.commit(compactionOf(h, m.f), still(gone(m.f), h)...)
				commits := m.wantVersions(tt.want)
				m.wantMarks(commits[0], "h", tt.marks...)
			})
		})
	}
}
