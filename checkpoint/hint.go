package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/logstore"
)

// Our readers do without a wrong _last_checkpoint, but delta-rs can't open a table whose hint names a checkpoint that
// the log lacks. A restored or partly copied log may have such a hint. Trino is stricter still: it doesn't list the
// log, but derives the names of the files from the hint. This file finds and replaces a hint that misleads either.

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
// readers list the log from there. p is the table's protocol, or nil if the caller needs no check of sidecars.
//
// Writers finish a checkpoint before they name it. So a listing that follows the reading shows the checkpoint of any
// concurrent writer's hint.
func (h storedHint) fault(ctx context.Context, store logstore.Store, p *action.Protocol) (string, error) {
	if !h.read {
		return "", nil
	}
	if h.last == nil || h.hasUselessField() {
		return "is damaged", nil
	}
	version := h.last.Version
	found, err := listComplete(ctx, store, version, version)
	if err != nil {
		return "", err
	}
	if len(found) == 0 {
		return fmt.Sprintf("names a checkpoint of version %d that is missing or incomplete", version), nil
	}
	i := slices.IndexFunc(found, h.last.names)
	if i < 0 {
		return fmt.Sprintf("doesn't name the files of any complete checkpoint of version %d", version), nil
	}
	if h.last.V2Path != "" || h.last.Parts > 0 || !allowsV2(p) {
		return "", nil
	}
	// A V2 checkpoint may have the classic name. Without its path, Trino ignores the sidecars, and finds no files.
	if has, err := found[i].showsSidecars(ctx, store); !has {
		return "", err
	}
	return fmt.Sprintf("lacks the path of the V2 checkpoint of version %d", version), nil
}

// allowsV2 reports whether a table may have V2 checkpoints. p may be nil.
func allowsV2(p *action.Protocol) bool {
	return p != nil && slices.Contains(p.ReaderFeatures, "v2Checkpoint")
}

// hasUselessField reports whether a valid hint has zero parts, or a v2Checkpoint without a path. Our parser treats such
// a field as missing, but Trino then opens no file.
func (h storedHint) hasUselessField() (useless bool) {
	unset := map[string]bool{"parts": h.last.Parts == 0, "v2Checkpoint": h.last.V2Path == ""}
	text, _ := jsonscan.Text(h.text) // the parser has accepted it
	_, _ = jsonscan.Object(text, 0, func(key []byte, start, end int) error {
		useless = useless || unset[string(key)] && string(text[start:end]) != "null"
		return nil
	})
	return useless
}

// names reports whether the hint gives the exact file names of a checkpoint, which must be of the hint's version.
func (l *LastCheckpoint) names(c listedCheckpoint) bool {
	if l.V2Path != "" { // Trino appends the path to the log's folder, and rejects parts beside it
		return l.Parts == 0 && c.name.Parts == 0 && l.V2Path == c.name.String()
	}
	return c.name == Name{Version: l.Version, Parts: l.Parts}
}

// HintFault is like [storedHint.fault] for the current hint.
func HintFault(ctx context.Context, store logstore.Store, p *action.Protocol) (string, error) {
	return readHint(ctx, store).fault(ctx, store, p)
}

// MendHint replaces a faulty hint by one for the newest checkpoint. p is the table's protocol.
func MendHint(ctx context.Context, store logstore.Store, p *action.Protocol) error {
	store = hedge.Store(store)
	return readHint(ctx, store).mend(ctx, store, p, nil)
}

// mend is like MendHint. own describes a checkpoint that the caller has just written, or is nil.
func (h storedHint) mend(ctx context.Context, store logstore.Store, p *action.Protocol, own *LastCheckpoint) error {
	fault, err := h.fault(ctx, store, p)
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
	name  Name           // without a part's number
	files []string       // relative to the table's root, parts in order
	entry logstore.Entry // of the last file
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
			complete = append(complete, listedCheckpoint{name: name, files: files[name], entry: e})
		}
	}
	return complete, nil
}

// showsSidecars reports whether the checkpoint is known to have sidecars. A file that is damaged, too large or gone by
// now proves no fault of the hint, so it is no error.
func (c listedCheckpoint) showsSidecars(ctx context.Context, store logstore.Store) (bool, error) {
	top, err := openTop(ctx, store, c.files, Options{})
	has := false
	if err == nil {
		has, err = top.hasSidecars(ctx)
	}
	top.Close() // only read: nothing is lost when closing fails
	if errors.Is(err, ErrCorrupt) || errors.Is(err, action.ErrLimit) || errors.Is(err, logstore.ErrNotFound) {
		return false, nil
	}
	return has, err
}

func (c *Checkpoint) hasSidecars(ctx context.Context) (bool, error) {
	for _, err := range c.lines(ctx, c.top, []string{"sidecar"}, nil) {
		return err == nil, err
	}
	return false, nil
}

// describe returns a hint for the checkpoint, like the one that [Write] returns.
func (c listedCheckpoint) describe(ctx context.Context, store logstore.Store) (*LastCheckpoint, error) {
	opened, err := Open(ctx, store, c.files, Options{})
	if err != nil {
		return nil, err
	}
	defer opened.Close() // only read: nothing is lost when closing fails
	last := &LastCheckpoint{Version: c.name.Version, Parts: c.name.Parts, Size: opened.Rows(), SizeInBytes: opened.size}
	totals, err := opened.Totals(ctx)
	if err != nil {
		return nil, err
	}
	last.NumAdds = totals.Files
	if c.name.JSON {
		last.SizeInBytes += c.entry.Size
	}
	for _, t := range opened.tombstones {
		last.SizeInBytes += t.size
	}
	hasSidecars, err := opened.hasSidecars(ctx)
	if err != nil {
		return nil, err
	}
	if c.name.UUID != "" || c.name.Parts == 0 && hasSidecars {
		last.V2Path = path.Base(c.entry.Name)
		last.V2Bytes = c.entry.Size
		last.V2ModificationTime = c.entry.ModTime.UnixMilli()
	}
	return last, nil
}
