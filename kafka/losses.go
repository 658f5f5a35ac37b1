package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// Where the sink can see that a commit may make rows wrong, it stops before that commit, unless the user has accepted
// this kind of loss by its name.
//
// A start with the same settings must stop again. So a doubt rests only on the topic, the table and the notes, and the
// sink commits nothing that would remove its evidence.

// The names of the losses.
const (
	lostMessages    = "lost-messages"
	lostTombstones  = "lost-tombstones"
	lostNotes       = "lost-notes"
	keyDiffers      = "key-differs"
	lostKey         = "lost-key"
	severalTables   = "several-tables"
	noSchemas       = "no-schemas"
	roundedTimes    = "rounded-times"
	monthsAsDays    = "months-as-days"
	replacedNulls   = "replaced-nulls"
	missedDeletes   = "missed-deletes"
	staleRows       = "stale-rows"
	missingValues   = "missing-values"
	erasedValues    = "erased-values"
	staleValues     = "stale-values"
	unorderedEvents = "unordered-events"
	lateEvents      = "late-events"
	skippedEvents   = "skipped-events"
)

// Losses returns the names that [Config.AcceptLoss] takes. docs/kafka.md explains them.
func Losses() []string {
	return []string{
		lostMessages, lostTombstones, lostNotes,
		keyDiffers, lostKey, severalTables,
		noSchemas, roundedTimes, monthsAsDays, replacedNulls,
		missedDeletes, staleRows,
		missingValues, erasedValues, staleValues,
		unorderedEvents, lateEvents, skippedEvents,
	}
}

func (c *Config) checkLosses() error {
	for _, name := range c.AcceptLoss {
		if !slices.Contains(Losses(), name) {
			return fmt.Errorf("--accept-loss has no name %q: choose from %s", name, strings.Join(Losses(), ", "))
		}
	}
	return nil
}

func (c *Config) accepts(loss string) bool {
	return slices.Contains(c.AcceptLoss, loss) || loss == lostMessages && c.SkipLost
}

// A doubt is a reason to believe that a commit would make rows wrong.
type doubt struct {
	loss   string
	reason string // what would be wrong
	remedy string // the setting to change. It leads up to the flag
}

func (d doubt) Error() string { return d.reason }

// forSentMessages ends a remedy that is a setting of the source.
const forSentMessages = ". That doesn't change the messages in the topic, and a new snapshot must repair their rows"

// allow returns the error with which the table stops at a doubt. If its loss is accepted, allow logs it once, and
// returns nil.
func (s *Sink) allow(d doubt) error {
	if !s.config.accepts(d.loss) {
		return fatalf("%w: %s. %s. To write these messages as they are, set --accept-loss %s",
			ErrLoss, d.reason, d.remedy, d.loss)
	}
	if !s.hasTold(d.loss) {
		s.mirror.warnings.Store(d.loss, true)
		s.config.Logger.Warn(fmt.Sprintf("accepting the loss %s: %s. %s", d.loss, d.reason, d.remedy))
	}
	return nil
}

// hasTold reports whether a loss is accepted and logged. The sink needn't look for it any more.
func (s *Sink) hasTold(loss string) bool {
	_, logged := s.mirror.warnings.Load(loss)
	return logged
}

// isFromDebezium reports whether a message surely is a change event. A field __deleted, or the name of a schema, may
// only look like Debezium's.
func (c *Config) isFromDebezium(m *kgo.Record) bool {
	return c.Format == Debezium || format.HasChangeHeaders(m)
}

// allowAt is like allow, for a doubt about a change event. If the table stops, it has the messages before that one.
// If the message may be no change event, the doubt is only a warning.
func (b *builder) allowAt(ctx context.Context, m *kgo.Record, d doubt) error {
	if !b.config.isFromDebezium(m) {
		b.warnOnce("if the messages are Debezium's events: " + d.reason + ". " + d.remedy)
		return nil
	}
	if stop := b.allow(d); stop != nil {
		return b.stopBefore(ctx, m, stop)
	}
	return nil
}

// stopBefore commits the messages before one, and returns the error with which the table stops there.
func (b *builder) stopBefore(ctx context.Context, m *kgo.Record, stop error) error {
	if !b.replaying { // half of a replay would bring back old values
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	return errorAt(m, stop)
}
