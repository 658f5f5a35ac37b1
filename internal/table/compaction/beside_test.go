package compaction_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// runsVariable is the environment variable with the number of random histories; more than a few take minutes.
const runsVariable = "DELTASKIP_COMPACTION_RUNS"

// TestCompactBesideOtherWriters compacts tables again and again while other programs append, delete and change rows. No
// row is lost or doubled. Invariant 1.
func TestCompactBesideOtherWriters(t *testing.T) {
	runs := allcases.Share(4, 8)
	if n, err := strconv.Atoi(os.Getenv(runsVariable)); err == nil {
		runs = n
	}
	beside, left, merged := 0, 0, 0
	for seed := range runs {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			h := &history{store: &storetest.Mem{}, rows: map[int]string{}, keepOrder: r.IntN(2) == 0}
			d := definition.Options{
				Properties: map[string]string{"delta.enableDeletionVectors": strconv.FormatBool(r.IntN(4) > 0)},
			}
			switch r.IntN(3) {
			case 0:
				d.PartitionBy = []string{"p"}
			case 1:
				d.ClusterBy = []string{"id"}
			}
			if seed%2 == 1 {
				d.Properties["deltaskip.keys"] = "id"
				d.Properties["delta.targetFileSize"] = "200"
				h.keepOrder = false
			}
			tracked := r.IntN(3) == 0
			if tracked {
				d.Properties["delta.enableRowTracking"] = "true"
			}
			h.run(t, d, r)
			merged, left, beside = merged+h.merged, left+h.left, beside+h.beside
			got, _ := contents(t, h.store, tracked)
			h.compare(t, got)
		})
	}
	t.Logf("%d files were merged, and %d left alone; %d compactions had other writers beside them",
		merged, left, beside)
	if merged == 0 || beside == 0 {
		t.Error("nothing was tested")
	}
}

// A history is a table to which several programs write at once, with the rows that it should have.
type history struct {
	store     *storetest.Mem
	keepOrder bool

	mu                   sync.Mutex
	rows                 map[int]string // values by id
	merged, left, beside int
}

const writers, steps = 3, 8

// run lets programs append, delete and change rows of their own, while another one compacts.
func (h *history) run(t *testing.T, d definition.Options, r *rand.Rand) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	open := func() *deltaskip.Table {
		table, err := deltaskip.Create(ctx, h.store, arrow.NewSchema([]arrow.Field{idField, partField}, nil), d,
			deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return table
	}
	open().Close()
	var work, compacting sync.WaitGroup
	for w := range writers {
		table, own := open(), rand.New(rand.NewPCG(r.Uint64(), 0))
		work.Go(func() {
			defer table.Close()
			for step := range steps {
				if err := h.step(ctx, table, own, 1000*w+10*step); err != nil {
					t.Errorf("writer %d, step %d: %v", w, step, err)
					return
				}
			}
		})
	}
	table := open()
	done := make(chan struct{})
	compacting.Go(func() {
		defer table.Close()
		for {
			before := table.Head().Version
			got, err := table.Compact(ctx, deltaskip.CompactOptions{KeepOrder: h.keepOrder})
			if err != nil {
				t.Errorf("compacting: %v", err)
				return
			}
			h.mu.Lock()
			h.merged, h.left = h.merged+got.FilesRemoved, h.left+got.FilesLeft
			if got.Version > before+int64(got.Commits) {
				h.beside++
			}
			h.mu.Unlock()
			select {
			case <-done:
				return
			default:
			}
		}
	})
	work.Wait()
	close(done)
	compacting.Wait()
}

// step appends ten rows with ids from first on, and deletes or changes some of this writer's rows.
func (h *history) step(ctx context.Context, table *deltaskip.Table, r *rand.Rand, first int) error {
	text := "["
	for i := range 10 {
		text += fmt.Sprintf(`{"id": %d, "p": "%d"},`, first+i, i%2)
	}
	batch, err := parseRows(text[:len(text)-1]+"]", idField, partField)
	if err != nil {
		return err
	}
	if _, err := table.Append(ctx, batch); err != nil {
		return err
	}
	h.note(func() {
		for i := range 10 {
			h.rows[first+i] = strconv.Itoa(i % 2)
		}
	})
	from := first - r.IntN(first%1000+1)
	to := from + r.IntN(12)
	where := fmt.Sprintf("id >= %d AND id < %d", from, to)
	if _, err := table.Delete(ctx, where); err != nil {
		return fmt.Errorf("DELETE WHERE %s: %w", where, err)
	}
	h.note(func() {
		for id := from; id < to; id++ {
			delete(h.rows, id)
		}
	})
	return nil
}

func (h *history) note(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
}

// compare compares the rows of the table with those that it should have.
func (h *history) compare(t *testing.T, got []string) {
	t.Helper()
	var ids []int
	for _, row := range got {
		var id int
		var p string
		if _, err := fmt.Sscan(row, &id, &p); err != nil {
			t.Fatal(errors.Join(err, fmt.Errorf("row %s", row)))
		}
		if want, ok := h.rows[id]; !ok || want != p {
			t.Errorf("row %s should be gone, or is %s", row, want)
		}
		ids = append(ids, id)
	}
	slices.Sort(ids)
	if distinct := len(slices.Compact(slices.Clone(ids))); distinct != len(ids) || distinct != len(h.rows) {
		t.Errorf("the table has %d rows, of which %d differ; want %d", len(ids), distinct, len(h.rows))
	}
}
