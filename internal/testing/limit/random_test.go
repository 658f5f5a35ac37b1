package limit

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// openTableBytes is what an open table may take beside the shared limit.
const openTableBytes = 64 << 10

// Tables are opened, used and closed under a small limit, while some stores hang. Each limit serves several bubbles.
func TestRandomTablesUnderSharedLimit(t *testing.T) {
	for i, bytes := range []int64{16 << 10, 1 << 20} {
		limit := conflict.NewSharedLimit(bytes, 1)
		for round := range 2 {
			seed := uint64(2*i + round)
			t.Run(fmt.Sprintf("bytes=%d/seed=%d", bytes, seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { playSharers(t, limit, bytes, seed) })
			})
		}
	}
}

func playSharers(t *testing.T, limit *conflict.SharedLimit, bytes int64, seed uint64) {
	tables := allcases.Share(4, 8)
	steps := allcases.Share(6, 16)
	sharers := make([]*sharer, tables)
	var playing sync.WaitGroup
	for i := range sharers {
		s := newSharer(t, limit, rand.New(rand.NewPCG(seed, uint64(i))))
		sharers[i] = s
		playing.Go(func() {
			for range steps {
				if i%3 == 0 && s.random.IntN(4) == 0 {
					s.hang()
				}
				s.step()
			}
			s.write()
			s.verify()
		})
	}
	playing.Wait()
	time.Sleep(time.Hour)

	open := heap.Live()
	for _, s := range sharers {
		s.close()
	}
	held := open - heap.Live()
	runtime.KeepAlive(sharers) // their stores are in the heap, too
	t.Logf("the tables hold %d KiB", held>>10)
	if most := bytes + int64(tables)*sharerWriters*openTableBytes; held > most {
		t.Errorf("want at most %d KiB", most>>10)
	}
}

const (
	sharerRows    = 4000
	sharerWriters = 2
)

// A sharer is a table with writers that race, and a model of its rows.
type sharer struct {
	t       *testing.T
	random  *rand.Rand
	store   logstore.Store
	options deltaskip.Options
	writers [sharerWriters]*deltaskip.Table
	model   map[int64]int64

	outageIn atomic.Int64 // requests until the store hangs
	outage   atomic.Pointer[chan struct{}]
}

type sharerRow struct{ ID, Value int64 }

func newSharer(t *testing.T, limit *conflict.SharedLimit, random *rand.Rand) *sharer {
	s := &sharer{t: t, random: random, model: map[int64]int64{}}
	s.store = storetest.Distant(storetest.Faulty(memstore.New(), s.fault))
	s.options.Commit.SharedLimit = limit
	s.options.Logger = slog.New(slog.DiscardHandler)
	s.options.OnError = func(err error) { t.Error(err) }
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.enableDeletionVectors":    "true",
		"delta.autoOptimize.autoCompact": "true",
		"delta.checkpointInterval":       "7",
		conflict.SharedVersionsProperty:  fmt.Sprint(random.IntN(2) == 0),
	}}
	if random.IntN(2) == 0 {
		d.Keys = []string{"id"}
	}
	for i := range s.writers {
		s.writers[i] = must(deltaskip.CreateFor[sharerRow](t.Context(), s.store, d, s.options))
	}
	var rows []sharerRow
	for id := range int64(sharerRows) {
		s.model[id] = random.Int64()
		rows = append(rows, sharerRow{id, s.model[id]})
	}
	must(deltaskip.AppendRows(t.Context(), s.writers[0], rows))
	return s
}

// outageTime is shorter than the timeouts of requests and commits, so each call has a known outcome.
const outageTime = 25 * time.Second

// hang makes the store stop responding in the middle of one of the next calls or jobs.
func (s *sharer) hang() { s.outageIn.Store(1 + s.random.Int64N(20)) }

func (s *sharer) fault(storetest.Call) storetest.Fault {
	if s.outageIn.Add(-1) == 0 {
		ended := make(chan struct{})
		time.AfterFunc(outageTime, func() { close(ended) })
		s.outage.Store(&ended)
	}
	if ended := s.outage.Load(); ended != nil {
		return storetest.Delay(*ended)
	}
	return nil
}

func (s *sharer) step() {
	ctx := s.t.Context()
	i := s.random.IntN(sharerWriters)
	switch s.random.IntN(10) {
	case 0:
		s.writers[i].Close()
		s.writers[i] = must(deltaskip.Open(ctx, s.store, s.options))
	case 1:
		must(s.writers[i].Compact(ctx, deltaskip.CompactOptions{}))
	case 2:
		s.verify()
	case 3:
		time.Sleep(time.Duration(1+s.random.IntN(90)) * time.Second)
	default:
		s.write()
	}
}

// write lets all writers upsert different keys at once. Only the table's own store may hold them up.
func (s *sharer) write() {
	ctx := s.t.Context()
	if s.outageIn.Load() <= 0 && s.outage.Load() == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, outageTime-time.Second)
		defer cancel()
	}
	ids := s.random.Perm(sharerRows + sharerRows/4)
	var writing sync.WaitGroup
	for i, table := range s.writers {
		const rowsPerCall = 5
		var rows []sharerRow
		for _, id := range ids[i*rowsPerCall:][:rowsPerCall] {
			row := sharerRow{int64(id), s.random.Int64()}
			s.model[row.ID] = row.Value
			rows = append(rows, row)
		}
		writing.Go(func() {
			if _, err := deltaskip.UpsertRows(ctx, table, rows, "id"); err != nil {
				s.t.Error(err)
			}
		})
	}
	writing.Wait()
}

func (s *sharer) verify() {
	table := s.writers[s.random.IntN(sharerWriters)]
	got := map[int64]int64{}
	count := 0
	for row, err := range deltaskip.ScanRows[sharerRow](s.t.Context(), table, deltaskip.Query{}) {
		got[row.ID] = must(row.Value, err)
		count++
	}
	if count != len(s.model) || !maps.Equal(got, s.model) {
		s.t.Errorf("the table's %d rows differ from the model's %d", count, len(s.model))
	}
}

func (s *sharer) close() {
	for i, table := range s.writers {
		table.Close()
		s.writers[i] = nil
	}
}
