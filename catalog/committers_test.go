package catalog

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ledger"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var (
	committers = flag.Int("committers", 8, "how many committers race in TestCommittersBehindFaults")
	lasting    = flag.Duration("lasting", time.Second, "how long they do")
	seed       = flag.Uint64("seed", 1, "of the faults")
	share      = flag.Float64("faults", 0.05, "the share of requests that meet one in TestCommittersBehindFaults")
)

// A dice picks faults. It is safe for concurrent use.
type dice struct {
	mu      sync.Mutex
	r       *rand.Rand
	share   float64
	resting bool
	met     atomic.Int64
	of      atomic.Int64
}

func newDice(stream uint64, share float64) *dice {
	return &dice{r: rand.New(rand.NewPCG(*seed, stream)), share: share}
}

// rest stops the faults, or lets them go on.
func (d *dice) rest(resting bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.resting = resting
}

// roll returns a number below n, or -1 for no fault.
func (d *dice) roll(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.of.Add(1)
	if d.resting || d.r.Float64() >= d.share {
		return -1
	}
	d.met.Add(1)
	return d.r.IntN(n)
}

// faultyServer plays all faults of the catalog.
func (d *dice) server(r *http.Request) ucserver.Fault {
	faults := []ucserver.Fault{
		ucserver.Drop, ucserver.Lose, ucserver.Late, ucserver.FailBefore, ucserver.FailAfter, ucserver.Throttle,
		ucserver.Garble,
	}
	if r.Method == http.MethodGet {
		faults = []ucserver.Fault{ucserver.Drop, ucserver.FailBefore, ucserver.Throttle}
	}
	if i := d.roll(len(faults)); i >= 0 {
		return faults[i]
	}
	return ucserver.None
}

// storage plays the faults of the table's folder.
func (d *dice) storage(c storetest.Call) storetest.Fault {
	lost := fmt.Errorf("%w: the answer was lost", logstore.ErrOutcomeUnknown)
	kinds := []storetest.Fault{storetest.Fail(errors.New("down"))}
	if c.Op == storetest.PutIfAbsent {
		kinds = []storetest.Fault{storetest.Fail(lost), storetest.LoseAnswer(lost), storetest.Retry()}
	}
	if i := d.roll(len(kinds)); i >= 0 {
		return kinds[i]
	}
	return nil
}

// Committers race for one table while their requests to the catalog and to the folder fail in many ways. Another writer
// commits, too, and never publishes. Each acknowledged transaction must be in the log exactly once, at the version that
// was reported. Rejected transactions must not be there, and versions must have no gaps. The server fails the test if a
// commit would get lost.
//
// Invariant 1.
func TestCommittersBehindFaults(t *testing.T) {
	for _, strict := range []bool{false, true} {
		t.Run(fmt.Sprintf("strict=%t", strict), func(t *testing.T) { race(t, strict) })
	}
}

func race(t *testing.T, strict bool) {
	server := ucserver.New(t)
	server.Strict = strict
	table, folder := newTable(t, server)
	network, disk := newDice(1, *share), newDice(2, *share)
	server.Plan = network.server
	network.rest(true)
	var (
		told   ledger.Ledger
		stores []*Store
		group  sync.WaitGroup
	)
	for range *committers {
		stores = append(stores, open(t, client(t, server, ClientOptions{}), storetest.Faulty(folder, disk.storage)))
	}
	network.rest(false)
	begin := time.Now()
	for i, store := range stores {
		group.Go(func() { keepCommitting(t, store, &told, i, begin) })
	}
	theirs := 0
	for ; time.Since(begin) < *lasting; theirs++ {
		time.Sleep(*lasting / 20)
		table.Commit(add(fmt.Sprintf("theirs-%d", theirs)))
	}
	group.Wait()
	elapsed := time.Since(begin)
	network.rest(true)
	for _, s := range stores {
		if err := s.Close(); err != nil {
			t.Log("closing:", err)
		}
	}
	last := open(t, client(t, server, ClientOptions{}), folder)
	if _, err := last.Publish(ctx); err != nil {
		t.Error(err)
	}
	told.Check(t, filesOf(t, folder, table.Latest()))
	t.Logf("%d committers, seed %d: %s, %d of another writer; %d faults in %d requests to the catalog, %d in %d to "+
		"the folder; %v",
		*committers, *seed, told.Summary(elapsed), theirs, network.met.Load(), network.of.Load(), disk.met.Load(),
		disk.of.Load(), server.Requests())
}

// keepCommitting appends as committer number i until the race is over.
func keepCommitting(t *testing.T, store *Store, told *ledger.Ledger, i int, begin time.Time) {
	c, err := conflict.NewCommitter(ctx, deltalog.Open(store, deltalog.Options{}), conflict.CommitOptions{})
	if err != nil {
		t.Error(err)
		return
	}
	for n := 0; n == 0 || time.Since(begin) < *lasting; n++ {
		txn, err := c.Begin(ctx)
		if err != nil {
			continue
		}
		_, _ = told.Commit(ctx, c, txn, fmt.Sprintf("%d-%d.parquet", i, n)) // the ledger has the error
	}
}

// filesOf reads the published log without the code under test. It maps each added file to the versions that add it.
func filesOf(t *testing.T, folder logstore.Store, latest int64) map[string][]int64 {
	t.Helper()
	out := map[string][]int64{}
	for version := range latest + 1 {
		data, _, err := folder.Get(ctx, deltalog.CommitName(version), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		ledger.Note(out, version, data)
	}
	return out
}
