package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/schema"
)

const keysProperty = "deltaskip.keys"

// routedTableField is what Debezium's router adds to a key if it sends several tables to one topic. No row has it.
const routedTableField = "__dbz__physicalTableIdentifier"

// takeKey makes the columns of a message's key the table's key. So the table follows a change of the primary key.
func (b *builder) takeKey(ctx context.Context, m *kgo.Record) error {
	names, err := b.decoder.KeyColumns(ctx, m)
	switch {
	case err != nil:
		return errorAt(m, err)
	case len(names) == 0 || sameNames(names, b.config.Keys):
		return nil
	case b.mirror.logsChanges:
		b.warnOnce("messages have keys, but the table is a log of changes, because the first ones had none. " +
			"To mirror the source, take a new snapshot into a new topic")
		return nil
	}
	if b.config.upserts() { // the batch has rows for the old key
		if err := b.flush(ctx); err != nil {
			return err
		}
		if len(b.topic.ends) > 1 {
			b.distrustBacklog()
			b.warnOnce("the key of the messages has changed. If a partition lags, its older events may replace the " +
				"wrong rows: take a new snapshot with --prune-by-snapshot")
		}
	}
	if err := b.lastCommit.wait(); err != nil {
		return err
	}
	b.config.Logger.Info("taking the key from the messages", "columns", names)
	b.config.Keys = names
	b.decoder.Keys = names
	b.recalled = nil
	clear(b.checked)
	return nil
}

// refuseLostKey stops at a change of a source table that has lost its primary key. Its rows may now agree in the old
// key, and would replace each other.
func (b *builder) refuseLostKey(ctx context.Context, e *event) error {
	if len(e.message.Key) > 0 {
		return nil
	}
	isChange := e.Debezium && !e.Tombstone && slices.Contains([]string{"", "r", "c", "u", "d"}, e.Op)
	switch {
	case !isChange || e.Source == nil || !b.hasKeys():
	case b.config.KeyFromMessage && (b.table != nil || b.config.upserts()):
		return b.stop(ctx, e, "the message has no key, so the source table has no primary key any more. If some "+
			"columns are still unique, name them in --key in place of --key-from-message, and start again. "+
			"Otherwise, write a log of changes to a new table")
	case b.source.HasOwnKey:
		return b.allowAt(ctx, e.message, doubt{
			loss: lostKey,
			reason: "the messages have lost their key, so the source table has no primary key any more, and rows " +
				"that agree in --key would replace each other",
			remedy: "Unless those columns stay unique, write a log of changes to a new table",
		})
	}
	return nil
}

// checkKey compares the table's key with that of an event's message.
func (b *builder) checkKey(ctx context.Context, e *event) error {
	switch {
	case !b.hasKeys() || e.Op == "t":
		return nil
	case b.config.KeyFromMessage:
		return b.checkTakenKey(e)
	case !e.Debezium || b.hasSeenOtherKey:
		return nil
	}
	names, err := b.decoder.KeyColumns(ctx, e.message)
	if err != nil {
		return errorAt(e.message, err)
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == routedTableField })
	e.hasOwnKey = sameNames(names, b.config.Keys)
	if len(names) == 0 || e.hasOwnKey {
		return nil
	}
	b.hasSeenOtherKey = true
	key := strings.Join(names, ",")
	return b.allowAt(ctx, e.message, doubt{
		loss: keyDiffers,
		reason: fmt.Sprintf("--key is %s, but the key of the messages is %s, so different rows of the source may be "+
			"merged into one, and deletes may be missed", strings.Join(b.config.Keys, ","), key),
		remedy: fmt.Sprintf("Set --key %s or --key-from-message. "+
			"If rows were merged already, take a new snapshot", key),
	})
}

func (b *builder) checkTakenKey(e *event) error {
	for _, name := range b.config.Keys {
		if !b.addsColumns && indexOf(b.columns, name) < 0 {
			return misfit{columnError(name, "the key of the message has it, and the table doesn't")}
		}
	}
	if b.config.upserts() {
		return nil
	}
	if b.table != nil || e.message.Key != nil || b.config.Format != Debezium {
		return misfit{errors.New("the key of the message is not an object or a record, so it names no columns: " +
			"set --key, or set key.converter like value.converter")}
	}
	b.warnOnce("the messages have no key, so the table is a log of changes. " +
		"For a mirror, give the source table a primary key, or set message.key.columns")
	b.mirror.logsChanges = true
	b.mirror.hasPositions = false
	return nil
}

func sameNames(a, b []string) bool {
	isMissing := func(name string) bool { return !hasName(b, name) }
	return len(a) == len(b) && !slices.ContainsFunc(a, isMissing)
}

func hasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(name, other) })
}

// declaredKey returns the value of [keysProperty] for a new table, or "" if its rows can't be sorted by the key.
func declaredKey(keys []string, columns []arrow.Field) string {
	var names []string
	for _, key := range keys {
		i := indexOf(columns, key)
		if i < 0 || arrow.IsFloating(columns[i].Type.ID()) || arrow.IsNested(columns[i].Type.ID()) {
			return ""
		}
		names = append(names, schema.QuoteName(columns[i].Name))
	}
	return strings.Join(names, ",")
}
