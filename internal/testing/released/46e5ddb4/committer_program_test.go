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
	writerName = "example-committer/1"

	committers = 8
	rounds     = 10
	idsEach    = 100 // that belong to a committer
	idsAtOnce  = 50  // that it updates in a round
)

func CommitterMain() {
	for _, partitionsOnly := range []bool{true, false} {
		if err := report(context.Background(), partitionsOnly); err != nil {
			log.Fatal(err)
		}
	}
}

// report runs the race on a new table, and prints how it went.
func report(ctx context.Context, partitionsOnly bool) error {
	dir, err := os.MkdirTemp("", "committer")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	t, err := createTable(ctx, dir, idsFrom(0, committers*idsEach))
	if err != nil {
		return err
	}
	defer t.close()
	aborts, err := race(ctx, t, partitionsOnly, idsEach)
	if err != nil {
		return err
	}
	check := "with the engine:"
	if partitionsOnly {
		check = "partition values alone:"
	}
	fmt.Printf("%-23s %d commits, %d aborts\n", check, committers*rounds, aborts)
	return nil
}

// race lets each committer update some of its rows in each round, and moves on by one id for the next. The first ids of
// two neighbors are distance apart.
func race(ctx context.Context, t *table, partitionsOnly bool, distance int64) (aborts int64, err error) {
	c, err := newCommitter(t, partitionsOnly)
	if err != nil {
		return 0, err
	}
	var total atomic.Int64
	for round := range int64(rounds) {
		var txns [committers]*conflict.Transaction
		for i := range txns { // all begin at one version, so all but one of them lose
			if txns[i], err = t.index.Begin(ctx); err != nil {
				return 0, err
			}
		}
		var group errgroup.Group
		for i := range int64(committers) {
			group.Go(func() error {
				aborts, err := c.countVisits(ctx, txns[i], idsFrom(i*distance+round, idsAtOnce))
				total.Add(int64(aborts))
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return 0, err
		}
	}
	return total.Load(), nil
}

// idsFrom returns n consecutive ids.
func idsFrom(first int64, n int) []int64 {
	ids := make([]int64, n)
	for i := range ids {
		ids[i] = first + int64(i)
	}
	return ids
}
