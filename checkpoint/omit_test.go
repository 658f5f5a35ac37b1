package checkpoint_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// The texts of adds in other partitions aren't parsed. TestDistantFilesGiveTheSameAnswers checks the answers.
func TestOtherPartitionsNeedNoText(t *testing.T) {
	const adds = 3000 // 20 in each partition, and one in seven without a known partition
	c, table, _ := written(t, arrowtest.Allocator(t), testAdds(rand.New(rand.NewPCG(5, 6)), adds),
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsJSON})
	p := compile(t, table, "p < 5 AND id < 100000")
	parsed := func(prune func(*colstats.Batch) []uint64) (n int) {
		for b, err := range c.Batches(t.Context(), checkpoint.Scan{Layout: p.Layout(), Prune: prune}) {
			if err != nil {
				t.Fatal(err)
			}
			for i, d := range p.Layout().Demands {
				for row := range b.Len() {
					if !d.Column.Partition && colstats.IsSet(b.Facts(i).Bounded, row) {
						n++
					}
				}
			}
		}
		return n
	}
	if all, some := parsed(nil), parsed(p.Prune()); all < adds*3/4 || some == 0 || some > adds/4 {
		t.Errorf("%d of %d texts were parsed, and %d without partition values", some, adds, all)
	}
}

// A large row group with partition values and statistics as text, as delta-rs writes it, is read in pieces. Each finds
// its own rows in the map, whose rows have one or two entries. The texts of other partitions aren't downloaded.
func TestOtherPartitionsNeedNoDownload(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	adds := testAdds(r, 12_000)
	var want []string
	for i, a := range adds {
		p := fmt.Sprint(i / 20)
		if a.PartitionValues = map[string]*string{"p": &p}; r.IntN(3) == 0 {
			a.PartitionValues["q"] = nil
		}
		noise := make([]byte, 400)
		for i := range noise {
			noise[i] = byte('a' + r.IntN(26))
		}
		a.Stats = fmt.Sprintf(`{"numRecords":1,"minValues":{"id":%d,"s":"%s"},"nullCount":{"id":0}}`, i%2, noise)
		if i/20 == 333 && i%2 == 0 {
			want = append(want, a.Path)
		}
	}
	_, table, near := written(t, arrowtest.Allocator(t), adds,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsJSON, RowGroupRows: 1 << 16})
	p, names := compile(t, table, "p = 333 AND id = 0"), topLevels(t, near)
	defer checkpoint.ReadInSmallPieces(1 << 30)()
	synctest.Test(t, func(t *testing.T) {
		distant := storetest.Distant(near)
		for _, store := range []logstore.Store{near, distant} {
			c, err := checkpoint.Open(t.Context(), store, names, checkpoint.Options{Allocator: arrowtest.Allocator(t)})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			for _, seen := range []checkpoint.Seen{nil, func(_, _ []byte) bool { return false }} {
				var got []string
				trips, sent := distant.Trips(func() {
					got = survivors(t, c, p, checkpoint.Scan{Prune: p.Prune(), Seen: seen})
				})
				bytes := int64(0)
				for _, r := range sent {
					bytes += r.Bytes
				}
				if !slices.Equal(got, want) || trips > 4 || bytes > int64(len(adds))*400/3 {
					t.Errorf("%q after %d round trips and %d bytes, want %q", got, trips, bytes, want)
				}
			}
		}
		// Pieces that wait for memory must not keep earlier ones from finding their rows.
		c, err := checkpoint.Open(t.Context(), distant, names, checkpoint.Options{Workers: 8, AheadBytes: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if got := survivors(t, c, p, checkpoint.Scan{}); !slices.Equal(got, want) {
			t.Errorf("%q with little memory, want %q", got, want)
		}
	})
}

// Prune is asked about row groups, partition values and paths. Wherever it panics, no batch is left behind.
func TestAPanicOfPruneIsAnError(t *testing.T) {
	for _, o := range []checkpoint.WriteOptions{{}, {Stats: checkpoint.StatsAsJSON}} {
		_, table, near := written(t, arrowtest.Allocator(t), testAdds(rand.New(rand.NewPCG(5, 6)), 100), o)
		distant := storetest.Faulty(near, func(storetest.Call) storetest.Fault { return nil })
		c, err := checkpoint.Open(t.Context(), distant, topLevels(t, near),
			checkpoint.Options{Allocator: arrowtest.Allocator(t)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		scan := func(panicAt int) (calls int, err error) {
			prune := func(*colstats.Batch) []uint64 {
				if calls++; calls == panicAt {
					panic("no")
				}
				return nil
			}
			for _, err = range c.Batches(t.Context(),
				checkpoint.Scan{Layout: layoutOfTable(table), Prune: prune, Paths: true}) {
			}
			return calls, err
		}
		calls, err := scan(0)
		if calls < 2 || err != nil {
			t.Fatalf("%d calls, %v", calls, err)
		}
		for call := range calls {
			if _, err := scan(call + 1); err == nil || !strings.Contains(err.Error(), t.Name()) {
				t.Errorf("no error with the stack after a panic in call %d: %v", call+1, err)
			}
		}
	}
}
