package faults

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A price is the most requests that an append takes with all safeguards, on a table that only this module writes. Only
// the commits that the writer must replay, to know the table's definition, can take it beyond that.
type price struct {
	name          string
	most          int
	withoutReplay int
}

var (
	coldPrice = price{name: "opening, appending and closing", most: 20, withoutReplay: 14}
	rarePrice = price{name: "an append after a long pause", most: 12, withoutReplay: 9}
)

// followed is how many new commits an open table replays, instead of those after the newest checksum file.
const followed = 32

// A meter is a connection to a bucket like S3 that lists its requests.
type meter struct {
	likeS3
	mu   sync.Mutex
	sent []string
}

func (w *world) meter() *meter {
	m := &meter{}
	note := func(op bucket.Op, name string, _ int64) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.sent = append(m.sent, fmt.Sprint(op, " ", name))
	}
	m.likeS3 = likeS3{bucket.Over(w.files).Connect(bucket.Line{Trip: 30 * time.Millisecond, Sent: note})}
	return m
}

// take returns the requests since its last call.
func (m *meter) take() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	sent := m.sent
	m.sent = nil
	return sent
}

func (p price) check(t *testing.T, replayed int64, sent []string) {
	t.Helper()
	t.Logf("%s: %d requests, with %d commits to replay", p.name, len(sent), replayed)
	if most := max(p.most, p.withoutReplay+int(replayed)); len(sent) > most {
		t.Errorf("want at most %d:\n%s", most, strings.Join(sent, "\n"))
	}
}

// afterChecksum returns how many commits follow the newest checksum file.
func (w *world) afterChecksum() int64 {
	newest := w.version()
	for version := newest; ; version-- {
		if _, _, err := w.files.Get(ctx, fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version), 1<<20); err == nil {
			return newest - version
		}
	}
}

// Each function of ownCommits makes at most one commit. The caller passes an id that the table lacks.
var ownCommits = map[string]func(t *deltaskip.Table, id int64){
	"append":     func(t *deltaskip.Table, id int64) { must(t.Append(ctx, rowOf(id))) },
	"upsert":     func(t *deltaskip.Table, id int64) { must(t.Upsert(ctx, rowOf(id-1), "id")) },
	"delete":     func(t *deltaskip.Table, id int64) { must(t.Delete(ctx, fmt.Sprint("id = ", id-2))) },
	"compaction": func(t *deltaskip.Table, _ int64) { must(t.Compact(ctx, deltaskip.CompactOptions{})) },
	"numbered batch": func(t *deltaskip.Table, id int64) {
		o := deltaskip.AppendOptions{Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "job", Version: id}}}
		must(t.AppendWith(ctx, o, rowOf(id)))
	},
	"property": func(t *deltaskip.Table, id int64) {
		must(t.SetProperties(ctx, map[string]string{"owner": fmt.Sprint(id)}))
	},
	"restore": func(t *deltaskip.Table, _ int64) {
		must(t.Restore(ctx, deltaskip.RestoreOptions{Version: new(max(t.Head().Version-2, 0))}))
	},
}

// serve makes random commits by a new process, and leaves its table open.
func (w *world) serve(r *rand.Rand) *deltaskip.Table {
	o := quiet
	o.Commit.Spark = pick(r, conflict.RefuseSpark, conflict.WarnOfSpark, conflict.TrustSpark)
	table := must(deltaskip.Open(ctx, w.connect(), o))
	kinds := slices.Sorted(maps.Keys(ownCommits))
	gap := pick(r, 0, 2*time.Second, 2*time.Minute)
	for range pick(r, 0, 2, 20, 40, 70, 130, allcases.Share(130, 300)) {
		kind := "append"
		if r.IntN(10) == 0 {
			kind = pick(r, kinds...)
		}
		ownCommits[kind](table, 100+table.Head().Version)
		time.Sleep(gap)
	}
	return table
}

// With -v, the test prints the prices. They leave out checkpoints, which are no safeguards.
func TestThePriceOfAllSafeguards(t *testing.T) {
	o := quiet
	o.NoMaintenance = true
	for i := range allcases.Share[uint64](2, 12) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(allcases.Seed(), i))
			w := &world{files: &storetest.Mem{}, overwritten: true}
			w.create(1)
			rareMeter := w.meter()
			rare := must(deltaskip.Open(ctx, rareMeter, o))
			defer rare.Close()
			for range 3 {
				defer w.serve(r).Close()
				time.Sleep(pick(r, 10*time.Minute, day))

				replayed := w.afterChecksum()
				if r.IntN(2) == 0 {
					coldMeter := w.meter()
					cold := must(deltaskip.Open(ctx, coldMeter, o))
					must(cold.Append(ctx, rowOf(2)))
					cold.Close()
					coldPrice.check(t, replayed, coldMeter.take())
					continue
				}
				if behind := w.version() - rare.Head().Version; behind <= followed {
					replayed = behind
				}
				rareMeter.take()
				must(rare.Append(ctx, rowOf(3)))
				rarePrice.check(t, replayed, rareMeter.take())
			}
		})
	}
}
