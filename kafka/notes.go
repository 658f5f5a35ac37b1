package kafka

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

// notes has what the sink has learned about the source. It changes only with the source's columns, snapshots and
// truncations, and with drift.
//
// Notes are a numbered file in the table's folder, and a txn action has the number. They are no properties of the
// table, because those belong to its owner, and a change of them fails the running transactions of all other engines.
type notes struct {
	Fields fieldsNote `json:"fields"`
	Source sourceNote `json:"source"`
	Drift  driftNote  `json:"drift,omitzero"`
}

const maxNotesBytes = 64 << 20

// A sourceNote describes the table in the database.
type sourceNote struct {
	Table    string       `json:"table,omitempty"`
	Several  bool         `json:"several,omitempty"` // the topic has had events of other tables, too
	Snapshot snapshotNote `json:"snapshot,omitzero"` // the newest one
	Floor    stamp        `json:"floor,omitzero"`    // a truncation has undone all events before it

	HasOwnKey bool   `json:"hasOwnKey,omitempty"` // --key has been the key of its messages
	Defaulted string `json:"defaulted,omitempty"` // a column in which rows have a default that may stand for NULL

	// These are Start and Sent of the last snapshot that has removed rows.
	Pruned     stamp `json:"pruned,omitzero"`
	PrunedSent int64 `json:"prunedSent,omitempty"`
}

func (s *Sink) notesApp() string { return s.config.AppID + "-notes" }

// notesFolder begins with an underscore, so that VACUUM leaves it alone.
func (s *Sink) notesFolder() string {
	return fmt.Sprintf("_deltaskip_kafka/%x", sha256.Sum224([]byte(s.config.AppID)))
}

// readNotes reads the notes that belong to the attempt's progress.
func (a *attempt) readNotes(ctx context.Context) error {
	n, err := a.loadNotes(ctx)
	if err == nil {
		a.takeNotes(n)
	}
	return err
}

func (a *attempt) takeNotes(n notes) {
	a.fields = n.Fields
	a.source = n.Source
	a.drift = n.Drift
	a.showDrift()
}

func (a *attempt) loadNotes(ctx context.Context) (notes, error) {
	number := a.progress.of(a.notesApp())
	if number < 0 {
		return a.notesInProperties()
	}
	name := numberedFile(a.notesFolder(), number)
	text, _, err := a.config.Table.Get(ctx, name, maxNotesBytes)
	if errors.Is(err, logstore.ErrNotFound) {
		if err := a.checkNotes(ctx); err != nil {
			return notes{}, err
		}
		return notes{}, a.allow(doubt{
			loss: lostNotes,
			reason: fmt.Sprintf("the table's directory lacks the file %s, so the sink doesn't know the source's "+
				"earlier columns, snapshots and truncations", name),
			remedy: "If the table was copied, copy that file too. Otherwise, only a new snapshot can repair " +
				"what the sink misses",
		})
	}
	if err != nil {
		return notes{}, fmt.Errorf("reading the sink's notes: %w", err)
	}
	var n notes
	if err := json.Unmarshal(text, &n); err != nil {
		return notes{}, fatalf("the sink can't read its file %s in the table's directory: %w. "+
			"Delete it, and set --accept-loss %s", name, err, lostNotes)
	}
	return n, nil
}

// notesInProperties returns the notes of an earlier release, if there are any.
func (a *attempt) notesInProperties() (notes, error) {
	var n notes
	for kind, note := range map[string]any{"fields": &n.Fields, "source": &n.Source} {
		property := "deltaskip.kafka." + kind + "." + a.config.AppID
		text := a.table.Head().Metadata.Configuration[property]
		if text == "" {
			continue
		}
		if err := json.Unmarshal([]byte(text), note); err != nil {
			return n, fatalf("the sink can't read its property %s: %w. Run: %s",
				property, err, alter("--unset", property))
		}
	}
	return n, nil
}

// checkNotes reads the newest commits, and returns errSchemaChanged if another instance has changed the notes.
func (a *attempt) checkNotes(ctx context.Context) error {
	if a.progress.of(a.notesApp()) < 0 { // most tables never have any, and the search for a missing txn is costly
		return a.table.Refresh(ctx)
	}
	txn, err := a.table.LastBatch(ctx, a.notesApp())
	if err == nil && txn != nil && txn.Version != a.progress.of(a.notesApp()) {
		return errSchemaChanged
	}
	return err
}

func (b *builder) recordSource(ctx context.Context, note sourceNote) error {
	if note == b.source {
		return nil
	}
	return b.record(ctx, notes{Fields: b.fields, Source: note, Drift: b.drift})
}

// recordTries is how often notes may lose against the commits of other instances before the attempt ends.
const recordTries = 5

// record commits new notes. It returns errSchemaChanged if another instance has changed the notes or the columns,
// or if the topic has grown.
func (b *builder) record(ctx context.Context, n notes) error {
	text, err := json.Marshal(n)
	if err != nil {
		return err
	}
	if err := b.lastCommit.wait(); err != nil {
		return err
	}
	if err := b.checkGrowth(ctx); err != nil { // each partition needs its fence
		return err
	}
	last := b.progress.of(b.notesApp())
	number := nextNumber(last)
	if err := b.config.Table.PutIfAbsent(ctx, numberedFile(b.notesFolder(), number), text); err != nil {
		return fmt.Errorf("writing the sink's notes: %w", err)
	}
	for range recordTries {
		err = b.commitNotes(ctx, number)
		if !errors.Is(err, deltaskip.ErrConflict) {
			break
		}
	}
	if err != nil {
		return err
	}
	b.takeNotes(n)
	if last >= 0 {
		deleteNumbered(ctx, b.config.Table, b.notesFolder(), last)
	}
	return nil
}

// commitNotes records the number of the notes, and moves the fence of each partition. Other instances have filled their
// batches by the old notes. The fences make these batches conflict, so their messages are read again.
func (b *builder) commitNotes(ctx context.Context, number int64) error {
	now, err := b.readProgress(ctx)
	if err != nil {
		return err
	}
	if b.checkColumns() != nil || now.of(b.notesApp()) != b.progress.of(b.notesApp()) {
		return errSchemaChanged
	}
	next := progress{b.notesApp(): number}
	for partition := range b.topic.ends {
		next[b.fenceApp(partition)] = b.fenceOf(now, partition) + fenceStep
	}
	if _, err := b.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: now.advance(next)}); err != nil {
		b.forgetOutcome(ctx, err)
		return err
	}
	maps.Copy(b.progress, next)
	return nil
}
