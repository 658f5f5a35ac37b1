package faults

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// eachRoute runs a test in a bubble for each route, on a new table.
func eachRoute(t *testing.T, test func(t *testing.T, w *world, route string)) {
	someRoutes(t, 1, test)
}

// someRoutes is like eachRoute, for a long test. Its share is every nth route.
func someRoutes(t *testing.T, n int, test func(t *testing.T, w *world, route string)) {
	for _, route := range allcases.Sample(n, slices.Sorted(maps.Keys(routes))) {
		t.Run(route, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{files: &storetest.Mem{}, trip: 50 * time.Millisecond}
				w.create()
				test(t, w, route)
			})
		})
	}
}

func batch(number int64) action.Action { return &action.Txn{AppID: "source", Version: number} }

// during calls write, and calls f while that call is under way.
func during(route string, write func(work func()) error, f func()) error {
	later := func() {
		time.Sleep(time.Millisecond) // the unit of a commit's time
		f()
	}
	if callsWork(route) {
		return write(sync.OnceFunc(later))
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(later)
	return write(noWork)
}

// commitBatches commits batches from another process, and takes no time.
func (w *world) commitBatches(numbers ...int64) {
	other := routes["Append"](w.files)
	defer other.close()
	for _, number := range numbers {
		if err := other.write(100+number, noWork, batch(number)); err != nil {
			panic(err)
		}
	}
}

func TestAnOvertakenBatchIsNotCalledCommitted(t *testing.T) {
	eachRoute(t, func(t *testing.T, w *world, route string) {
		writer := routes[route](w.connect())
		defer writer.close()
		if err := writer.write(1, noWork, batch(1)); err != nil {
			t.Fatal(err)
		}
		send := func(work func()) error { return writer.write(2, work, batch(2)) }
		err := during(route, send, func() { w.commitBatches(3) })
		if !errors.Is(err, deltaskip.ErrOvertaken) || errors.Is(err, deltaskip.ErrConflict) {
			t.Errorf("got %v", err)
		}
		if err := writer.write(2, noWork, batch(4)); err != nil {
			t.Errorf("under a new number: %v", err)
		}
	})
}

// The table knows the later batch before the overtaken call has read a version.
func TestABatchThatItsOwnWriterOvertakes(t *testing.T) {
	eachRoute(t, func(t *testing.T, w *world, route string) {
		writer := routes[route](w.connect())
		defer writer.close()
		work := sync.OnceFunc(func() {
			var other sync.WaitGroup
			other.Go(func() {
				if err := writer.write(3, noWork, batch(3)); err != nil {
					t.Error(err)
				}
			})
			other.Wait()
		})
		err := writer.write(2, work, batch(2))
		overtaken := callsWork(route)
		if errors.Is(err, deltaskip.ErrOvertaken) != overtaken || !overtaken && err != nil {
			t.Errorf("got %v", err)
		}
	})
}

func TestAResentBatchIsCalledCommitted(t *testing.T) {
	eachRoute(t, func(t *testing.T, w *world, route string) {
		writer := routes[route](w.connect())
		defer writer.close()
		if err := writer.write(1, noWork, batch(1)); err != nil {
			t.Fatal(err)
		}
		resend := func(work func()) error { return writer.write(2, work, batch(2)) }
		err := during(route, resend, func() { w.commitBatches(2, 3) })
		if !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("while another process commits it: %v", err)
		}
		for number := range int64(4) {
			if err := writer.write(2, noWork, batch(number)); !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
				t.Errorf("batch %d: %v", number, err)
			}
		}
	})
}

// Every committer looks for a file that is old enough for a vacuum.
func TestAVacuumedFileIsNotCommitted(t *testing.T) {
	for _, route := range []string{"Table.Commit", "NewCommitter", "NewGroupCommitter", "OpenCommitter", "Joiner"} {
		w := &world{files: &storetest.Mem{}}
		w.create()
		writer := routes[route](w.connect())
		old := fileOf(9)
		old.ModificationTime = time.Now().Add(-30 * day).UnixMilli()
		if err := writer.write(1, noWork, old); !errors.Is(err, conflict.ErrFilesGone) {
			t.Errorf("%s: got %v", route, err)
		}
		writer.close()
	}
}

func TestBeginWhereHasAcknowledgedFiles(t *testing.T) {
	w := &world{files: &storetest.Mem{}}
	w.create(5)
	table := must(deltaskip.Open(ctx, w.files, quiet))
	defer table.Close()
	w.append(5)
	txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "id = 5"})
	if err != nil || len(files) != 2 || txn.ReadVersion != 2 {
		t.Errorf("got %d files, %v", len(files), err)
	}
}

// The call begins when the rows join the collector, and not when their turn comes.
func TestABatchThatIsOvertakenInACollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{files: &storetest.Mem{}}
		w.create()
		table := must(deltaskip.Open(ctx, w.connect(), quiet))
		defer table.Close()
		collector := &deltaskip.Collector{Table: table}
		send := func(number int64) error {
			_, err := collector.Append(ctx, "source", number, rowOf(number))
			return err
		}
		answers := map[int64]chan error{}
		for _, number := range []int64{3, 2} {
			answer := make(chan error, 1)
			answers[number] = answer
			go func() { answer <- send(number) }()
			synctest.Wait()
		}
		resent := send(3)
		if err := <-answers[3]; err != nil || !errors.Is(resent, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("batch 3: %v, and when it is resent: %v", err, resent)
		}
		if err := <-answers[2]; !errors.Is(err, deltaskip.ErrOvertaken) {
			t.Errorf("batch 2: %v", err)
		}
	})
}

func TestAResentBatchWhoseCommitIsCleanedUp(t *testing.T) {
	eachRoute(t, func(t *testing.T, w *world, route string) {
		writer := routes[route](w.connect())
		defer writer.close()
		if err := writer.write(1, noWork, batch(1)); err != nil {
			t.Fatal(err)
		}
		w.commitBatches(2, 3)
		time.Sleep(day)
		w.cleanUp()
		if err := writer.write(2, noWork, batch(2)); !errors.Is(err, deltaskip.ErrAlreadyCommitted) {
			t.Errorf("got %v", err)
		}
	})
}
