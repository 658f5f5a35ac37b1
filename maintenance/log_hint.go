package maintenance

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

const hintName = deltalog.Dir + "/_last_checkpoint"

// errStaleHint ends a clean-up that would leave _last_checkpoint without its checkpoint.
var errStaleHint = errors.New("the log isn't cleaned, because other engines follow an outdated _last_checkpoint")

// mendHint replaces a _last_checkpoint that is damaged, or that doesn't name the files of a complete checkpoint.
func mendHint(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, found *Findings) error {
	switch err := checkpoint.MendHint(ctx, log.Guarded(), s.Protocol); {
	case err == nil:
	case refusal.Is(asRefusal(err)):
		found.warnRefused("the version has a checkpoint, but _last_checkpoint may be wrong", err)
	default:
		return fmt.Errorf("checking _last_checkpoint: %w", err)
	}
	return nil
}

// A hintReading lets the steps of a job share one request for _last_checkpoint.
type hintReading struct {
	once sync.Once
	text []byte
	err  error
}

func (h *hintReading) get(ctx context.Context, store logstore.Store) ([]byte, error) {
	const limit = 16 << 20
	h.once.Do(func() { h.text, _, h.err = store.Get(ctx, hintName, limit) })
	return h.text, h.err
}

// dropStaleHint prepares the deletion of the checkpoints from one version up to, but without, another. If writers
// couldn't replace _last_checkpoint, it may name one of them, and some engines would then fail to open the table.
// Without a hint they list the log, so it also does no harm if a writer has just renewed it.
func (c *logCleaner) dropStaleHint(ctx context.Context, from, before int64) error {
	if c.o.DryRun {
		return nil
	}
	if stale, err := c.hintMayName(ctx, from, before); !stale {
		return err
	}
	err := c.store.Delete(ctx, hintName)
	if err != nil && !errors.Is(err, logstore.ErrNotFound) {
		return fmt.Errorf("%w: %w", errStaleHint, asRefusal(err))
	}
	return nil
}

func (c *logCleaner) hintMayName(ctx context.Context, from, before int64) (bool, error) {
	text, err := c.hint.get(ctx, c.store)
	switch {
	case errors.Is(err, logstore.ErrNotFound):
		return false, nil
	case refusal.Is(asRefusal(err)):
		return c.hintIsOld(ctx)
	case err != nil:
		return false, err
	}
	hint, invalid := checkpoint.ParseLastCheckpoint(text)
	return invalid == nil && from <= hint.Version && hint.Version < before, nil
}

// hintIsOld judges a hint that can't be read. If it was written after the cutoff, it names a checkpoint that stays.
func (c *logCleaner) hintIsOld(ctx context.Context) (bool, error) {
	for e, err := range c.store.List(ctx, deltalog.Dir, deltalog.Dir+"/_") {
		if err != nil {
			return false, err
		}
		if e.Name == hintName {
			return !e.ModTime.After(c.cutoff), nil
		}
	}
	return false, nil
}
