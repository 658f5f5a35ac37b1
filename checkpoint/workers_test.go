package checkpoint_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/logstore"
)

// withMapOnly returns one row group of lateTable without typed partition values. The path of an add is its row, and q
// is that number modulo a period. Only some adds have p, so the map has no fixed number of entries for a row.
func withMapOnly(t *testing.T, rows, period int) logstore.Store {
	t.Helper()
	text := arrow.BinaryTypes.String
	add := group("path", text, "partitionValues", arrow.MapOf(text, text))
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(group("add", add).Fields(), nil))
	defer b.Release()
	adds := b.Field(0).(*array.StructBuilder)
	partitions := adds.FieldBuilder(1).(*array.MapBuilder)
	put := func(key, value string) {
		partitions.KeyBuilder().(*array.StringBuilder).Append(key)
		partitions.ItemBuilder().(*array.StringBuilder).Append(value)
	}
	for row := range rows {
		adds.Append(true)
		adds.FieldBuilder(0).(*array.StringBuilder).Append(strconv.Itoa(row))
		partitions.Append(true)
		if row%7 == 0 {
			put("p", "a")
		}
		put("q", strconv.Itoa(row%period))
	}
	record := b.NewRecordBatch()
	defer record.Release()
	table := array.NewTableFromRecords(record.Schema(), []arrow.RecordBatch{record})
	defer table.Release()
	var file bytes.Buffer
	properties := parquet.NewWriterProperties(parquet.WithDictionaryFor("add.path", false))
	if err := pqarrow.WriteTable(table, &file, table.NumRows(), properties, pqarrow.DefaultWriterProps()); err != nil {
		t.Fatal(err)
	}
	return storeWith(t, file.Bytes())
}

func TestWorkersShareARowGroupWithAMap(t *testing.T) {
	const rows, period = 300_000, 997
	c := opened(t, withMapOnly(t, rows, period))
	p := compile(t, lateTable(t), "q = 0")
	var want []string
	for row := 0; row < rows; row += period {
		want = append(want, strconv.Itoa(row))
	}
	for _, workers := range []int{1, 2, 4} {
		pieces, err := c.PieceRows(p.Layout(), workers)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Max(pieces) > int64(rows/workers) || workers == 1 && len(pieces) > 1 {
			t.Errorf("%d workers get pieces of %d rows", workers, pieces)
		}
		if got := survivors(t, c, p, checkpoint.Scan{Prune: p.Prune(), Paths: true}); !slices.Equal(got, want) {
			t.Errorf("%d workers keep %v", workers, got)
		}
	}
}

// Later pieces are longer, so a caller that stops at the first file would mostly wait for them.
func TestTheFirstPieceRunsAloneUnlessAllAddsAreWanted(t *testing.T) {
	store := withMapOnly(t, 10_000, 1)
	for _, wantsAll := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := opened(t, store)
			c.SetWorkers(4)
			var others atomic.Int64
			scan := checkpoint.Scan{Stats: colstats.Options{Lines: true}}
			if !wantsAll {
				scan.Prune = func(*colstats.Batch) []uint64 { return nil }
			}
			scan.Seen = func(path, _ []byte) bool {
				if string(path) != "0" {
					others.Add(1)
					return false
				}
				synctest.Wait()
				if n := others.Load(); (n > 0) != wantsAll {
					t.Errorf("all adds: %t; %d paths were read beside the first one", wantsAll, n)
				}
				return false
			}
			for _, err := range c.Batches(t.Context(), scan) {
				if err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// A crowdedStore has local files, and notes how many large reads overlap in simulated time.
type crowdedStore struct {
	logstore.Store
	mu             sync.Mutex
	inFlight, most int
}

type crowdedFile struct {
	logstore.File
	store *crowdedStore
}

func (s *crowdedStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Store.Open(ctx, name)
	return crowdedFile{File: f, store: s}, err
}

func (s *crowdedStore) count(reads int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight += reads
	s.most = max(s.most, s.inFlight)
}

func (crowdedFile) Near() bool { return true }

func (f crowdedFile) ReadAt(p []byte, offset int64) (int, error) {
	if len(p) > 1<<20 {
		f.store.count(1)
		time.Sleep(time.Second)
		f.store.count(-1)
	}
	return f.File.ReadAt(p, offset)
}

// One page of each column exceeds the memory of a worker, but a single page doesn't.
func TestAllWorkersPickAddsFromOneRowGroup(t *testing.T) {
	const workers, pages, pageRows = 3, 5, 32
	long := strings.Repeat("a", 40<<10)
	rows := slices.Repeat([]string{fmt.Sprintf(`{"add":{"path":%q,"stats":%[1]q}}`, long)}, pages*pageRows)
	columns := group("add", group("path", arrow.BinaryTypes.String, "stats", arrow.BinaryTypes.String))
	file := parquetFile(t, columns, "["+strings.Join(rows, ",")+"]")
	store := &crowdedStore{Store: byArrow(t, storeWith(t, file), pages*pageRows, parquet.WithDictionaryDefault(false),
		parquet.WithBatchSize(pageRows), parquet.WithDataPageSize(int64(pageRows*len(long))))}
	synctest.Test(t, func(t *testing.T) {
		c := opened(t, store)
		c.SetWorkers(workers)
		var firsts []colstats.Selection
		for adds := range slices.Chunk(selectEach(t, c, nil), pageRows) {
			firsts = append(firsts, adds[0])
		}
		store.most = 0
		if _, err := colstats.ReadAdds(t.Context(), firsts); err != nil {
			t.Fatal(err)
		}
		if store.most != workers {
			t.Errorf("%d of %d workers read at once", store.most, workers)
		}
	})
}

// An index that makes room for too many adds has to copy its columns in the end, on one core.
func TestTombstonesDoNotCountAsAdds(t *testing.T) {
	rows := []string{removeRow, `{"add":{"path":"a"}}`, removeRow}
	c := checkpointOfRows(t, group("path", arrow.BinaryTypes.String), rows)
	if n := c.AddsByFooters(); n != 1 {
		t.Errorf("%d adds, want 1", n)
	}
}
