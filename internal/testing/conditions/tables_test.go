package conditions

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	mib      = 1 << 20
	rowBytes = 1 << 10
)

type row struct {
	ID   int64
	Data []byte
}

// makeRows returns rows that no codec can compress.
func makeRows(first, n int) []row {
	data := make([]byte, n*rowBytes)
	_, _ = rand.NewChaCha8([32]byte{byte(first), byte(first >> 8), byte(first >> 16)}).Read(data) // never fails
	rows := make([]row, n)
	for i := range rows {
		rows[i] = row{int64(first + i), data[i*rowBytes : (i+1)*rowBytes]}
	}
	return rows
}

// A layout describes a table. Version n adds the nth file, and ids count from 0.
type layout struct {
	files, fileRows int

	once   sync.Once
	stored logstore.Store
}

var (
	emptyTable = &layout{}
	smallFiles = &layout{files: 64, fileRows: 200}
	largeFiles = &layout{files: 6, fileRows: 8000}
)

func (l *layout) rows() int  { return l.files * l.fileRows }
func (l *layout) bytes() int { return l.rows() * rowBytes }

// shared returns a store with the table, for programs that only read.
func (l *layout) shared(t *testing.T) logstore.Store {
	l.once.Do(func() { l.stored = l.create(t) })
	return l.stored
}

func (l *layout) create(t *testing.T) logstore.Store {
	ctx := context.Background()
	store := memstore.New()
	d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}
	table, err := deltaskip.CreateFor[row](ctx, store, d, deltaskip.Options{NoMaintenance: true})
	must(t, err)
	defer table.Close()
	for i := range l.files {
		_, err := deltaskip.AppendRows(ctx, table, makeRows(i*l.fileRows, l.fileRows))
		must(t, err)
	}
	return store
}

// scanOf returns the query for n files, from the given one on.
func (l *layout) scanOf(first, n int) deltaskip.Query {
	return deltaskip.Where("id >= ? AND id < ?", first*l.fileRows, (first+n)*l.fileRows)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
