// Command committer is a small service that links the engine, with conflict.OpenCommitter and a conflict.Joiner.
// It commits (service.go), has its own MERGE with deletion vectors (merge.go), reads and writes rows (rows.go), defines
// its table (table.go), and compacts, checkpoints and vacuums it (maintain.go). docs/engine.md explains it.
//
// Many goroutines count visits to random ids in a new table. Then the program verifies the rows, and prints its rate.
//
//	go run ./examples/committer [-cache DIR]
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
)

const (
	callers    = 32
	mergesEach = 10
	loadedIDs  = 20_000
	visitedIDs = 22_000 // so that some MERGEs insert rows
)

var cacheDir = flag.String("cache", "", "cache the table's log in this `directory`")

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "committer")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	folder, err := logstore.OpenLocal(dir) // for an object store: cloud.Open
	if err != nil {
		return err
	}
	defer folder.Close()
	var store logstore.Store = folder
	if *cacheDir != "" {
		// A remote table with too many files for the index's memory needs a cache, or each MERGE downloads pages of
		// the checkpoint. Set Bytes to at least 2.5 times the size of a checkpoint.
		cached, err := diskcache.New(store, *cacheDir, diskcache.Options{Table: dir, Bytes: 4 << 30})
		if err != nil {
			return err
		}
		defer cached.Close()
		store = cached
	}
	s, err := openService(ctx, store, memory.DefaultAllocator)
	if err != nil {
		return err
	}
	defer s.close()

	sent := &tally{visits: visits{}}
	if err := sent.load(ctx, s, loadedIDs); err != nil {
		return err
	}
	loadedVersion := s.committer.Head().Version
	began := time.Now()
	if err := sent.visit(ctx, s, mergesEach, visitedIDs); err != nil {
		return err
	}
	elapsed := time.Since(began)
	if err := sent.verify(ctx, s); err != nil {
		return err
	}

	const merges = callers * mergesEach
	versions := s.committer.Head().Version - loadedVersion
	fmt.Printf("%d MERGEs by %d callers: %.0f a second, %.1f members a version, %d redos\n",
		merges, callers, merges/elapsed.Seconds(), merges/float64(versions), s.redos.Load())
	fmt.Printf("all %d rows are correct\n", len(sent.visits))
	return nil
}

// A tally calls the service, and counts the visits that the service has acknowledged.
type tally struct {
	mu     sync.Mutex
	visits visits
}

// send makes one call.
func (t *tally) send(ctx context.Context, s *service, more visits) error {
	if err := s.count(ctx, more); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.visits.add(more)
	return nil
}

// load inserts the ids below n, without visits.
func (t *tally) load(ctx context.Context, s *service, n int64) error {
	all := visits{}
	for id := range n {
		all[id] = 0
	}
	return t.send(ctx, s, all)
}

// visit lets all callers send their MERGEs at the same time. Each MERGE has two random ids below n.
func (t *tally) visit(ctx context.Context, s *service, merges int, n int64) error {
	var group errgroup.Group
	for range callers {
		group.Go(func() error {
			for range merges {
				if err := t.send(ctx, s, visits{rand.N(n): 1, rand.N(n): 1}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// verify compares the table with the tally.
func (t *tally) verify(ctx context.Context, s *service) error {
	stored, err := s.readTable(ctx)
	if err != nil {
		return err
	}
	if !maps.Equal(stored, t.visits) {
		return fmt.Errorf("the table's %d rows differ from the %d acknowledged ones", len(stored), len(t.visits))
	}
	return nil
}
