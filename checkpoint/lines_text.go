package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// A textFile is the top level of a V2 checkpoint in JSON, with one action per line.
type textFile struct {
	name    string
	store   logstore.Store
	entry   logstore.Entry // zero until the file has been read
	actions []textAction
	bytes   int64 // memory of actions
}

type textAction struct {
	text []byte
	line int // counted from 1
	kind logline.Kind
}

// kindNames has the action name for each kind of line.
var kindNames = map[logline.Kind]string{
	logline.Add: "add", logline.Remove: "remove", logline.Metadata: "metaData",
	logline.Protocol: "protocol", logline.Txn: "txn", logline.DomainMetadata: "domainMetadata",
	logline.CheckpointMetadata: "checkpointMetadata", logline.Sidecar: "sidecar",
}

func openText(ctx context.Context, store logstore.Store, name string, limit int64) (*textFile, error) {
	t := &textFile{name: name, store: store}
	data, e, err := store.Get(ctx, name, limit)
	if errors.Is(err, logstore.ErrTooLarge) {
		return nil, t.fail(0, &action.LimitError{
			What: "a checkpoint in JSON", Size: e.Size, Unit: "bytes", Max: limit, Option: "MaxJSONBytes",
		})
	}
	if err != nil {
		return nil, t.fail(0, err)
	}
	t.entry = e
	var line logline.Line
	for text, err := range action.Texts(bytes.NewReader(data), len(data)) {
		if err != nil {
			return nil, t.fail(text.Line, corrupt("%v", err))
		}
		if err := line.Scan(text.Data); err != nil {
			return nil, t.fail(text.Line, corrupt("%v", err))
		}
		if line.Kind == logline.Add || line.Kind == logline.Remove {
			if err := logpath.CheckInside(line.Path); err != nil {
				return nil, t.fail(text.Line, err)
			}
		}
		t.actions = append(t.actions, textAction{bytes.Clone(text.Data), text.Line, line.Kind})
		t.bytes += int64(len(text.Data)) + int64(unsafe.Sizeof(textAction{}))
	}
	if len(t.actions) == 0 { // left behind by a writer that failed
		return nil, t.fail(0, corrupt("no action"))
	}
	return t, nil
}

// fail adds the file name and line number to an error, and drops the file from a disk cache. Line 0 stands for the
// whole file.
func (t *textFile) fail(line int, err error) error {
	caching.Forget(t.store, t.entry)
	if line > 0 {
		err = fmt.Errorf("line %d: %w", line, err)
	}
	return &Error{File: t.name, RowGroup: -1, Err: err}
}

// lines yields the actions of the given kinds. It reports whether to continue.
func (t *textFile) lines(ctx context.Context, kinds []string, seen Seen, yield func([]byte, error) bool) bool {
	var line logline.Line
	for i, a := range t.actions {
		if i%(1<<12) == 0 && ctx.Err() != nil {
			yield(nil, ctx.Err())
			return false
		}
		if !slices.Contains(kinds, kindNames[a.kind]) {
			continue
		}
		if seen != nil && (a.kind == logline.Add || a.kind == logline.Remove) {
			if err := line.Scan(a.text); err != nil {
				yield(nil, t.fail(a.line, corrupt("%v", err)))
				return false
			}
			if seen(line.Path, line.DeletionVector) {
				continue
			}
		}
		if !yield(a.text, nil) {
			return false
		}
	}
	return true
}
