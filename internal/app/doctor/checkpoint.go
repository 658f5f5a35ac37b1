package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/engine/upkeep"
	"github.com/deltaskip/deltaskip/logstore"
)

const checkpointCheck = "checkpoint"

// examineCheckpoint opens the newest checkpoint. Then it compares a snapshot with checksum files, and reads all of the
// snapshot's checkpoint.
func examineCheckpoint(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot) (Finding, bool) {
	newest, damage := openNewest(ctx, log)
	if damage != nil && !isDamage(damage) {
		return Finding{checkpointCheck, Skipped, "it was not read: " + errtext.Cause(damage)}, true
	}
	var mismatch *deltalog.Mismatch
	err := s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		err := s.Verified(ctx, func(s *deltalog.Snapshot, m *deltalog.Mismatch) error {
			mismatch = m
			return readCheckpoint(ctx, s)
		})
		damage = cmp.Or(damage, err)
		return err
	})
	var detail string
	switch {
	case mismatch != nil && mismatch.CheckpointWrong:
		detail = fmt.Sprintf("%v. The checkpoint is wrong, so readers miss rows: %s. Changes since that checkpoint "+
			"have missed these rows, too", mismatch, remedy(mismatch.Checkpoint))
	case errors.Is(err, deltalog.ErrMismatch):
		detail = "maintenance has stopped: " + errtext.Cause(err)
	case err == nil && damage != nil:
		detail = fmt.Sprintf("%s. Older files of the log can replace it: %s", errtext.Cause(damage), remedy(newest))
	case errors.Is(err, checkpoint.ErrCorrupt):
		detail = errtext.Cause(err) + ": restore the file from a backup"
	case mismatch != nil:
		detail = fmt.Sprintf("%v. The checksum file is wrong, as after a file was added twice. No row is affected, "+
			"but Spark may refuse to write checkpoints: stop the writers, and run `deltaskip checkpoint`. If the "+
			"newest version has one already, first make any commit", mismatch)
	case err != nil:
		return Finding{checkpointCheck, Skipped, "it was not read to its end: " + errtext.Cause(err)}, true
	}
	return Finding{checkpointCheck, Warning, detail}, detail != ""
}

// examineUnopened looks for the cause of a snapshot's failure in the newest checkpoint.
func examineUnopened(ctx context.Context, log *deltalog.Log) (Finding, bool) {
	newest, err := openNewest(ctx, log)
	detail := errtext.Cause(err) + ": restore the file from a backup"
	if errors.Is(err, errIncomplete) { // snapshots have tried the older files after any other damage
		detail += ". Or, if the log still has the commits before it, " + remedy(newest)
	}
	return Finding{checkpointCheck, Warning, detail}, isDamage(err)
}

// remedy says how to replace the checkpoint that has a file. It names no sidecar, because a checkpoint without its
// sidecar would still keep `deltaskip checkpoint` from writing another.
func remedy(file string) string {
	name, _ := checkpoint.ParseName(path.Base(file))
	return fmt.Sprintf("move %s/%020d.checkpoint.* out of the log, and run `deltaskip checkpoint`",
		deltalog.Dir, name.Version)
}

var errIncomplete = errors.New("it lacks the protocol or the metadata")

func isDamage(err error) bool {
	return errors.Is(err, checkpoint.ErrCorrupt) || errors.Is(err, action.ErrCorrupt) ||
		errors.Is(err, logstore.ErrNotFound) || errors.Is(err, errIncomplete)
}

// openNewest opens the checkpoints of the newest version that has one, because snapshots skip a damaged checkpoint
// without a word. It returns the name of one of their files, or "" if there is none.
func openNewest(ctx context.Context, log *deltalog.Log) (file string, _ error) {
	hinted := upkeep.ReadLast(ctx, log).Version
	newest, err := listNewest(ctx, log.Guarded(), hinted)
	if err == nil && len(newest) == 0 && hinted > 0 {
		newest, err = listNewest(ctx, log.Guarded(), 0)
	}
	if err != nil {
		return "", err
	}
	for _, names := range newest {
		file = names[0]
		err := open(ctx, log.Guarded(), names)
		if err != nil && !strings.Contains(err.Error(), file) { // such as an error about a sidecar
			err = errtext.Errorf("%s: %w", file, err)
		}
		if err != nil {
			return file, err
		}
	}
	return file, nil
}

// listNewest returns the files of each complete checkpoint of the newest version, if that isn't before from.
func listNewest(ctx context.Context, store logstore.Store, from int64) (newest [][]string, _ error) {
	var version int64
	parts := map[checkpoint.Name][]string{}
	for e, err := range store.List(ctx, deltalog.Dir, fmt.Sprintf("%s/%020d", deltalog.Dir, from)) {
		if err != nil {
			return nil, err
		}
		name, ok := checkpoint.ParseName(path.Base(e.Name))
		if !ok {
			continue
		}
		name.Part = 0 // so that all parts have the same key
		parts[name] = append(parts[name], e.Name)
		if len(parts[name]) < name.Parts {
			continue
		}
		if name.Version > version {
			version = name.Version
			newest = nil
		}
		newest = append(newest, parts[name])
	}
	return newest, nil
}

// open opens a checkpoint with its sidecars, and reads the actions that every reader needs.
func open(ctx context.Context, store logstore.Store, names []string) error {
	c, err := checkpoint.Open(ctx, store, names, checkpoint.Options{})
	if err != nil {
		return err
	}
	defer c.Close() // only read: nothing is lost when closing fails
	kinds := map[string]bool{}
	for text, err := range c.Actions(ctx) {
		if err != nil {
			return err
		}
		a, err := action.Parse(text)
		if err != nil {
			return err
		}
		kinds[a.Name()] = true
	}
	if !kinds["protocol"] || !kinds["metaData"] {
		return errIncomplete
	}
	return nil
}

// readCheckpoint reads all actions and pages of a snapshot's checkpoint, as a clean-up of the log does.
func readCheckpoint(ctx context.Context, s *deltalog.Snapshot) error {
	state, err := s.StateSinceCheckpoint(ctx)
	if err != nil || state.Previous == nil {
		return err
	}
	return cmp.Or(readAll(state.Previous.CheckedActions(ctx)), readAll(s.Adds(ctx)), readAll(s.Removes(ctx)))
}

func readAll[A any](actions iter.Seq2[A, error]) error {
	for _, err := range actions {
		if err != nil {
			return err
		}
	}
	return nil
}
