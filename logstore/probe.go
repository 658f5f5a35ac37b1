package logstore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/deltaskip/deltaskip/internal/run/cleanup"
)

// ErrNotExclusive reports that a store let one name be created twice. Two commits could then take the same version.
var ErrNotExclusive = errors.New(
	"the store lacks atomic create-if-absent (a conditional put, If-None-Match), which commits require")

// Probe tests whether PutIfAbsent of s works as documented. It creates a file in folder dir and deletes it again. The
// file's name starts with a dot, so that readers of the log ignore it, and states its purpose.
//
// The store passes even if the deletion fails, because commits don't depend on deletions. The file then stays until a
// cleanup of the log deletes it.
func Probe(ctx context.Context, s Store, dir string) error { return ProbeThen(ctx, s, dir, func() {}) }

// ProbeThen is like [Probe]. If the store passes, ProbeThen calls then while the file is being deleted, which saves a
// round trip.
func ProbeThen(ctx context.Context, s Store, dir string, then func()) error {
	name := fmt.Sprintf("%s/.probe-of-put-if-absent-%016x.tmp", dir, rand.Uint64())
	err := probe(ctx, s, name)
	var deleting sync.WaitGroup
	deleting.Go(func() { cleanup.Run(ctx, func(ctx context.Context) { _ = s.Delete(ctx, name) }) })
	if err == nil {
		then()
	}
	deleting.Wait()
	return err
}

func probe(ctx context.Context, s Store, name string) error {
	if err := s.PutIfAbsent(ctx, name, []byte("first")); err != nil {
		return fmt.Errorf("probing: %w", err)
	}
	switch err := s.PutIfAbsent(ctx, name, []byte("second")); {
	case err == nil:
		return ErrNotExclusive
	case !errors.Is(err, ErrExists):
		return fmt.Errorf("probing: %w", err)
	}
	data, _, err := s.Get(ctx, name, 64)
	if err != nil {
		return fmt.Errorf("probing: %w", err)
	}
	if string(data) != "first" {
		return fmt.Errorf("a rejected write replaced the file: %w", ErrNotExclusive)
	}
	return nil
}
