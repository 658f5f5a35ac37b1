package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// Our readers do without a wrong _last_checkpoint, but delta-rs can't open a table whose hint names a checkpoint that
// the log lacks. A restored or partly copied log may have such a hint. This file finds and replaces it.

// maxHintBytes limits the size of _last_checkpoint. Spark's hint includes the table's schema.
const maxHintBytes = 16 << 20

// A storedHint is one reading of _last_checkpoint.
type storedHint struct {
	read bool // false if the file is missing, or the request has failed
	text []byte
	last *LastCheckpoint // nil unless the text is valid
}

func readHint(ctx context.Context, store logstore.Store) storedHint {
	text, _, err := store.Get(ctx, lastCheckpointName, maxHintBytes)
	if err != nil {
		return storedHint{}
	}
	last, _ := ParseLastCheckpoint(text) // fault reports an invalid text
	return storedHint{read: true, text: text, last: last}
}

// fault says what is wrong with the hint, or returns an empty string. A missing or outdated hint is no fault, because
// readers list the log from there.
//
// Writers finish a checkpoint before they name it. So a listing that follows the reading shows the checkpoint of any
// concurrent writer's hint.
func (h storedHint) fault(ctx context.Context, store logstore.Store) (string, error) {
	if !h.read {
		return "", nil
	}
	if h.last == nil {
		return "is damaged", nil
	}
	found, err := listComplete(ctx, store, h.last.Version, h.last.Version)
	if err != nil || slices.ContainsFunc(found, h.last.names) {
		return "", err
	}
	return fmt.Sprintf("names a checkpoint of version %d that is missing or incomplete", h.last.Version), nil
}

// names reports whether the hint names a checkpoint, which must be of the hint's version.
func (l *LastCheckpoint) names(c listedCheckpoint) bool {
	if l.V2Path != "" {
		return path.Base(l.V2Path) == path.Base(c.files[0])
	}
	return max(l.Parts, 1) == len(c.files) // some writers count a single file as one part
}

// hintFault is like [storedHint.fault] for the current hint.
func hintFault(ctx context.Context, store logstore.Store) (string, error) {
	return readHint(ctx, store).fault(ctx, store)
}

// mendHint replaces a faulty hint by one for the newest checkpoint.
func mendHint(ctx context.Context, store logstore.Store) error {
	store = hedge.Store(store)
	return readHint(ctx, store).mend(ctx, store, nil)
}

// mend is like mendHint. own describes a checkpoint that the caller has just written, or is nil.
func (h storedHint) mend(ctx context.Context, store logstore.Store, own *LastCheckpoint) error {
	fault, err := h.fault(ctx, store)
	if fault == "" {
		return err
	}
	newest, err := describeNewest(ctx, store, own)
	if newest == nil {
		return err
	}
	// Stores can't replace a file conditionally. Reading it again leaves only one round trip in which the hint of a
	// concurrent writer may be lost.
	now := readHint(ctx, store)
	if now.last != nil && now.last.Version >= newest.Version && !bytes.Equal(now.text, h.text) {
		return nil
	}
	return putHint(ctx, store, newest)
}

func putHint(ctx context.Context, store logstore.Store, last *LastCheckpoint) error {
	// A late copy may bring back an older hint, as a slow writer may. Readers list the log from there.
	return store.Put(hedge.Harmless(ctx), lastCheckpointName, last.Append(nil))
}

// describeNewest returns a hint for the newest checkpoint that can be opened, or nil. own is as in [storedHint.mend].
func describeNewest(ctx context.Context, store logstore.Store, own *LastCheckpoint) (*LastCheckpoint, error) {
	var from int64
	if own != nil {
		from = own.Version + 1
	}
	found, err := listComplete(ctx, store, from, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	for _, c := range slices.Backward(found) {
		last, err := c.describe(ctx, store)
		if !errors.Is(err, ErrCorrupt) && !errors.Is(err, logstore.ErrNotFound) {
			return last, err
		}
	}
	return own, nil
}

// A listedCheckpoint is a checkpoint whose top-level files are all in the log.
type listedCheckpoint struct {
	name  Name     // without a part's number
	files []string // relative to the table's root, parts in order
}

// listComplete returns the checkpoints of versions first to last, from the oldest to the newest.
func listComplete(ctx context.Context, store logstore.Store, first, last int64) ([]listedCheckpoint, error) {
	var complete []listedCheckpoint
	files := map[Name][]string{}
	start := fmt.Sprintf("%s/%020d", logDir, first) // sorts before the names of all files of that version
	end := fmt.Sprintf("%s/%020d~", logDir, last)   // sorts after them
	for e, err := range store.List(ctx, logDir, start) {
		if err != nil {
			return nil, fmt.Errorf("listing the log: %w", err)
		}
		if e.Name > end {
			break
		}
		name, ok := ParseName(path.Base(e.Name))
		if !ok {
			continue
		}
		name.Part = 0 // so that all parts have the same key
		files[name] = append(files[name], e.Name)
		if len(files[name]) >= name.Parts {
			complete = append(complete, listedCheckpoint{name, files[name]})
		}
	}
	return complete, nil
}

// describe returns a hint for the checkpoint. The hint has no path of a V2 checkpoint, which the protocol allows.
func (c listedCheckpoint) describe(ctx context.Context, store logstore.Store) (*LastCheckpoint, error) {
	opened, err := Open(ctx, store, c.files, Options{})
	if err != nil {
		return nil, err
	}
	defer opened.Close() // only read: nothing is lost when closing fails
	return &LastCheckpoint{Version: c.name.Version, Parts: c.name.Parts, Size: opened.Rows()}, nil
}
