package maintenance

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// A Schedule writes the checkpoints of one table by the rule that an open table uses. A checkpoint is due once the
// newer commits take longer to read than the last checkpoint, or after about 1,000 commits or a day. The property
// delta.checkpointInterval replaces that rule. In both cases, a slow checkpoint is followed by a pause, so that copying
// the old files takes about a tenth of the time. The pause ends early if the commits pile up.
//
// Pass the same [deltalog.Log] as to the table's conflict.Index and committers. The schedule then keeps the commits
// after a checkpoint within what the index holds. If checkpoints are too slow for that, committers slow down while one
// is being written.
//
// Each checkpoint gets a checksum file, unless Options.NoChecksum is set. Later checkpoints, clean-ups and vacuums
// compare the log with that file. If the table has no such file yet, the schedule counts its files once.
//
// The zero value works. A Schedule is safe for concurrent use, and writes one checkpoint at a time.
type Schedule struct {
	// Options apply to every checkpoint, except for Version and Automatic. Set them before the first call.
	Options CheckpointOptions
	// Logger gets one warning if checkpoints are large, and one if the table is on its way to a log that other engines
	// can't use. It also gets one for each checkpoint that slows writers down. nil means [slog.Default].
	Logger *slog.Logger

	schedule upkeep.Schedule
	outlook  upkeep.Outlook
}

// After writes the checkpoint of a version if it is due, and otherwise returns nil. Call it in the background with each
// version that you commit, and with the table's metadata. It makes no request unless [Due] is true.
func (s *Schedule) After(
	ctx context.Context, log *deltalog.Log, m *action.Metadata, version int64,
) (written *Written, err error) {
	o := s.Options
	o.Version = &version
	o.Automatic = true
	label := &log.SharedState().Label
	logger := func() *slog.Logger { return labels.Logger(s.Logger, label.Name(), m) } // few calls need it
	s.outlook.Begin(clock(o.Now))
	err = s.schedule.Run(ctx, log, m, version, clock(o.Now), func(last upkeep.Last) (err error) {
		s.outlook.MentionLarge(logger(), last, m)
		upkeep.MentionWaits(logger(), log)
		written, err = writeCheckpoint(ctx, log, o, true)
		return err
	})
	if written != nil && err == nil {
		s.outlook.LookAhead(ctx, logger(), log, clock(o.Now))
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		hedge.Drain(log.Guarded(), time.Now().Add(drainTime))
	}
	return written, label.Named(err)
}

// drainTime is how long a canceled checkpoint waits for its requests. A program cancels it to shut down, and then
// closes the store.
const drainTime = time.Second
