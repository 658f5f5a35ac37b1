package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// checkSidecars checks what older readers need of sidecars, and the bytes that the hint calls reused.
func (g *growingTable) checkSidecars(last *checkpoint.LastCheckpoint) {
	g.t.Helper()
	var reused int64
	for _, name := range g.sidecars(last) {
		if _, ok := checkpoint.ParseName(name); ok {
			g.t.Errorf("the sidecar %s is named like a checkpoint", name)
		}
		data, entry, err := g.store.Get(g.t.Context(), sidecarFolder+name, 1<<30)
		if err != nil {
			g.t.Fatal(err)
		}
		file, err := leaf.Open(bytes.NewReader(data), entry.Size, leaf.Limits{})
		if err != nil {
			g.t.Fatal(err)
		}
		if file.RowGroups() != 1 {
			g.t.Errorf("the sidecar %s has %d row groups", name, file.RowGroups())
		}
		if !strings.Contains(name, fmt.Sprintf("%020d", last.Version)) {
			reused += entry.Size
		}
	}
	if last.ReusedBytes != reused {
		g.t.Errorf("version %d has reused %d bytes, but its hint says %d", last.Version, reused, last.ReusedBytes)
	}
}

// The sizes change, and some checkpoints are classic, so copied row groups are larger and smaller than a sidecar.
func TestEverySidecarIsOneRowGroup(t *testing.T) {
	for seed := range allcases.Share[uint64](3, 20) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		g := newGrowingTable(t, rnd, 200)
		g.add(30)
		for range 10 {
			g.add(rnd.IntN(12))
			for range rnd.IntN(3) * rnd.IntN(4) {
				g.remove(rnd.IntN(len(g.live)))
			}
			sizes := []int{0, 0, 0, 3, 20}
			o := checkpoint.WriteOptions{V2: rnd.IntN(5) > 0, RowGroupRows: 7, SidecarRows: sizes[rnd.IntN(len(sizes))]}
			last, err := g.checkpoint(g.store, o)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			g.check(last, 0)
			if o.V2 {
				g.checkSidecars(last)
			}
		}
	}
}

func TestSidecarsAreUploadedTogether(t *testing.T) {
	const sidecars, latency = 12, 50 * time.Millisecond
	errFull := errors.New("the store is full")
	for _, outcome := range []error{nil, errFull} {
		synctest.Test(t, func(t *testing.T) {
			g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), sidecars)
			g.add(sidecars)
			slow := storetest.Faulty(g.store, func(c storetest.Call) storetest.Fault {
				if !strings.HasPrefix(c.Name, sidecarFolder) {
					return nil
				}
				return func(_ context.Context, do func() error) error {
					time.Sleep(latency)
					if outcome != nil {
						return outcome
					}
					return do()
				}
			})
			began := time.Now()
			_, err := g.checkpoint(slow, checkpoint.WriteOptions{V2: true, SidecarRows: 1})
			if took := time.Since(began); !errors.Is(err, outcome) || took != latency {
				t.Errorf("got %v after %v, want %v after one round trip", err, took, outcome)
			}
			if snapshot(t, g.store).HasCheckpoint() != (outcome == nil) {
				t.Errorf("the outcome %v doesn't decide whether there is a checkpoint", outcome)
			}
		})
	}
}

// A caller can't recover a panic in the goroutines that write sidecars.
func TestAPanicWhileWritingSidecarsIsAnError(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 3)
	g.add(3)
	panicking := storetest.Faulty(g.store, func(c storetest.Call) storetest.Fault {
		if !strings.HasPrefix(c.Name, sidecarFolder) {
			return nil
		}
		return func(context.Context, func() error) error { panic("a bug in the store") }
	})
	_, err := g.checkpoint(panicking, checkpoint.WriteOptions{V2: true, SidecarRows: 1})
	if err == nil || !strings.Contains(err.Error(), "a bug in the store") || snapshot(t, g.store).HasCheckpoint() {
		t.Errorf("got %v, want the panic as an error, and no checkpoint", err)
	}
}

func TestSidecarsGrowOnlyWhenManyAreWritten(t *testing.T) {
	const usual, small = 8, 48 // adds of a sidecar, and such sidecars in the table
	o := checkpoint.WriteOptions{V2: true, RowGroupRows: usual}
	write := func(g *growingTable, o checkpoint.WriteOptions, most int) {
		t.Helper()
		last, err := g.checkpoint(g.store, o)
		if err != nil {
			t.Fatal(err)
		}
		g.check(last, 0)
		g.checkSidecars(last)
		written := strings.Count(strings.Join(g.sidecars(last), " "), fmt.Sprintf("%020d", last.Version))
		if written > most {
			t.Errorf("version %d has written %d sidecars, want at most %d", last.Version, written, most)
		}
	}
	rnd := rand.New(rand.NewPCG(1, 3))
	g := newGrowingTable(t, rnd, usual*small)
	g.add(usual * small)
	write(g, o, small/2)

	g = newGrowingTable(t, rnd, usual*small+1)
	g.add(usual * small)
	write(g, checkpoint.WriteOptions{V2: true, RowGroupRows: usual, SidecarRows: usual}, small)
	g.add(1)
	write(g, o, 1)
	for i := small - 1; i >= 0; i-- {
		g.remove(i*usual + rnd.IntN(usual))
	}
	const forTombstones = small / usual
	write(g, o, small/4+forTombstones)
	g.remove(0)
	write(g, o, 3) // its sidecar, an unfinished one, and the tombstone
}
