package released

import (
	"context"
	"fmt"
	"log"
	"os"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/conflict"
)

const (
	committers = 8
	rounds     = 10
	rowsEach   = 100
)

func CommitterMain() {
	for _, partitionsOnly := range []bool{true, false} {
		if err := report(context.Background(), conflict.Engine{PartitionsOnly: partitionsOnly}); err != nil {
			log.Fatal(err)
		}
	}
}

// report runs the race on a new table, and prints how it went.
func report(ctx context.Context, engine conflict.Engine) error {
	dir, err := os.MkdirTemp("", "committer")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	aborts, err := race(ctx, table{dir}, engine, rowsEach)
	if err != nil {
		return err
	}
	check := "with the engine:"
	if engine.PartitionsOnly {
		check = "partition values alone:"
	}
	fmt.Printf("%-23s %d commits, %d aborts\n", check, committers*rounds, aborts)
	return nil
}

// race creates a table, and lets each committer update its rows once in each round. The first ids of two neighbors are
// distance apart.
func race(ctx context.Context, t table, engine conflict.Engine, distance int64) (aborts int64, err error) {
	if err := t.create(); err != nil {
		return 0, err
	}
	c, err := newCommitter(t, engine)
	if err != nil {
		return 0, err
	}
	var total atomic.Int64
	for range rounds {
		start, err := t.snapshot() // all begin at one version, so all but one of them lose
		if err != nil {
			return 0, err
		}
		var group errgroup.Group
		for i := range int64(committers) {
			group.Go(func() error {
				aborts, err := c.countVisits(ctx, start, i*distance, i*distance+rowsEach-1)
				total.Add(aborts)
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return 0, err
		}
	}
	return total.Load(), nil
}
