package claims

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// leaseName is a file that exists while a process compacts. It only saves work: of two compactions of one file, the
	// log lets one commit. Its holder writes it again three times in a leaseTime, so an older file is that of a process
	// that has died.
	leaseName = "_delta_log/_deltaskip/compacting"
	leaseTime = 30 * time.Second
)

// lapsed reports whether the holder of a lease counts as dead. So does one whose renewal lies far ahead, by a wrong
// clock.
func lapsed(renewed time.Time, lease time.Duration, now time.Time) bool {
	return now.Sub(renewed).Abs() >= lease
}

// LeaseCompaction takes the lease, and renews it until release is called. release is nil if another process
// holds the lease. If the store refuses the lease, the compaction goes on without it. l may be nil.
func (l *Line) LeaseCompaction(ctx context.Context, store logstore.Store) (release func(), err error) {
	holder := []byte(uuid.NewV4().String()) // by it, the store recognizes its own retry
	if err = store.PutIfAbsent(ctx, leaseName, holder); errors.Is(err, logstore.ErrExists) {
		_, file, unreadable := store.Get(ctx, leaseName, 1<<10)
		if l.Refused(cannotLease, unreadable) {
			return func() {}, nil
		}
		if unreadable != nil || !lapsed(file.ModTime, leaseTime, time.Now()) {
			return nil, nil
		}
		err = store.Put(ctx, leaseName, holder)
	}
	if l.Refused(cannotLease, err) {
		return func() {}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("creating the compaction lease %s: %w", leaseName, err)
	}
	held, end := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for {
			select {
			case <-held.Done():
				return
			case <-time.After(leaseTime / 3):
				_ = store.Put(held, leaseName, holder) // at worst, another process does the same work
			}
		}
	})
	return func() {
		end()
		renewing.Wait()
		cleanup.Run(ctx, func(ctx context.Context) {
			l.Refused(cannotRelease, store.Delete(ctx, leaseName)) // if this fails, the lease runs out
		})
	}, nil
}

// AwaitCompactionLease is like [Line.LeaseCompaction], but tries for as long as the lease of a dead process lasts.
func (l *Line) AwaitCompactionLease(ctx context.Context, store logstore.Store) (release func(), err error) {
	const pause = 200 * time.Millisecond // a busy writer leaves the lease alone for a few versions
	for began := time.Now(); time.Since(began) < leaseTime; {
		if release, err = l.LeaseCompaction(ctx, store); release != nil || err != nil {
			return release, err
		}
		if err := retry.Machine.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
