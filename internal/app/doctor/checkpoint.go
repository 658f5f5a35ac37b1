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
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore"
)

const checkpointCheck = "checkpoint"

// examineCheckpoint opens the newest checkpoint. Then it compares a snapshot with checksum files, and reads all of the
// snapshot's checkpoint.
func examineCheckpoint(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot) (Finding, bool) {
	damaged, damage := openNewest(ctx, log)
	if damage != nil && !isDamage(damage) {
		return Finding{checkpointCheck, Skipped, "it was not read: " + damage.Error()}, true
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
	_, inCheckpoint := errors.AsType[*checkpoint.Error](err)
	var detail string
	switch {
	case mismatch != nil && mismatch.CheckpointWrong:
		detail = fmt.Sprintf("%v. The checkpoint is wrong, so readers miss rows: %s. Changes since that checkpoint "+
			"have missed these rows, too", mismatch, remedy(mismatch.Checkpoint))
	case errors.Is(err, deltalog.ErrMismatch):
		detail = "maintenance has stopped: " + err.Error()
	case err == nil && damage != nil && len(damaged) == 0:
		detail = damage.Error() + ". Other files of the log can replace it"
	case err == nil && damage != nil:
		others := "Other"
		if hasOlderFiles(ctx, log, damaged) {
			others = "Older"
		}
		detail = fmt.Sprintf("%s. %s files of the log can replace it: %s",
			damage, others, remedy(damaged...))
	case errors.Is(err, checkpoint.ErrCorrupt), inCheckpoint && errors.Is(err, logstore.ErrNotFound):
		detail = err.Error() + ": restore the file from a backup"
	case mismatch != nil:
		detail = fmt.Sprintf("%v. The checksum file is wrong, as after a file was added or removed twice. No row is "+
			"lost, but Spark may refuse to write checkpoints: stop the writers, and run `deltaskip checkpoint`. If "+
			"the newest version has one already, first make any commit", mismatch)
	case err != nil:
		return Finding{checkpointCheck, Skipped, "it was not read to its end: " + err.Error()}, true
	}
	return Finding{checkpointCheck, Warning, detail}, detail != ""
}

// examineHint looks for the checkpoint that _last_checkpoint names.
func examineHint(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot) (Finding, bool) {
	fault, _ := checkpoint.HintFault(ctx, log.Guarded(), s.Protocol) // examineCheckpoint reports a listing that fails
	detail := fmt.Sprintf("_last_checkpoint %s, so other engines may fail to open the table. If the log was copied or "+
		"restored, check that it has its newest commits. Then run `deltaskip checkpoint`", fault)
	return Finding{checkpointCheck, Warning, detail}, fault != ""
}

// examineUnopened looks for the cause of a snapshot's failure in the newest checkpoint.
func examineUnopened(ctx context.Context, log *deltalog.Log) (Finding, bool) {
	damaged, err := openNewest(ctx, log)
	detail := fmt.Sprintf("%v: restore the file from a backup", err)
	switch {
	case !errors.Is(err, errIncomplete): // snapshots have tried the other files after any other damage
	case hasOlderFiles(ctx, log, damaged):
		detail += ". Or, since older files of the log can replace it, " + remedy(damaged...)
	default:
		detail += ". Or, only if that version has another checkpoint, " + remedy(damaged...)
	}
	return Finding{checkpointCheck, Warning, detail}, isDamage(err)
}

// hasOlderFiles reports whether the version of some checkpoint files can be read without any of its checkpoints.
func hasOlderFiles(ctx context.Context, log *deltalog.Log, files []string) bool {
	name, _ := checkpoint.ParseName(path.Base(files[0]))
	if name.Version > 0 {
		s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: new(name.Version - 1), LowMemory: true})
		if err != nil {
			return false
		}
		s.Close() // only opened: nothing is lost when closing fails
	}
	_, err := log.Commit(ctx, name.Version)
	return err == nil
}

// remedy says how to replace checkpoints, given one file of each. It spares other checkpoints of their version, which
// may be the only way to read the table. It names no sidecar, because a checkpoint without its sidecar would still keep
// `deltaskip checkpoint` from writing another.
func remedy(files ...string) string {
	var patterns []string
	for _, file := range files {
		if name, _ := checkpoint.ParseName(path.Base(file)); name.Parts > 0 {
			file = fmt.Sprintf("%s/%020d.checkpoint.*.%010d.parquet", deltalog.Dir, name.Version, name.Parts)
		}
		patterns = append(patterns, file)
	}
	return fmt.Sprintf("move %s out of the log, and run `deltaskip checkpoint`", strings.Join(patterns, " and "))
}

var errIncomplete = errors.New("it lacks the protocol or the metadata")

func isDamage(err error) bool {
	return errors.Is(err, checkpoint.ErrCorrupt) || errors.Is(err, action.ErrCorrupt) ||
		errors.Is(err, logstore.ErrNotFound) || errors.Is(err, errIncomplete)
}

// openNewest opens the checkpoints of the newest version that has one, because snapshots skip a damaged checkpoint
// without a word. It returns one file of each damaged checkpoint. A version's only checkpoint is returned in any case,
// because the caller may yet find damage in its pages.
func openNewest(ctx context.Context, log *deltalog.Log) (damaged []string, damage error) {
	hinted := upkeep.ReadLast(ctx, log).Version
	newest, err := listNewest(ctx, log.Guarded(), hinted)
	if err == nil && len(newest) == 0 && hinted > 0 {
		newest, err = listNewest(ctx, log.Guarded(), 0)
	}
	if err != nil {
		return nil, err
	}
	several := len(newest) > 1
	for _, names := range newest {
		file := names[0]
		err := open(ctx, log.Guarded(), names, several)
		if err != nil && !strings.Contains(err.Error(), file) { // such as an error about a sidecar
			err = filename.Wrap("reading", file, err)
		}
		if err != nil && !isDamage(err) {
			return nil, err
		}
		if err != nil || !several {
			damaged = append(damaged, file)
		}
		damage = cmp.Or(damage, err)
	}
	return damaged, damage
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

// open opens a checkpoint with its sidecars, and reads the actions that every reader needs. With whole, it reads all.
func open(ctx context.Context, store logstore.Store, names []string, whole bool) error {
	c, err := checkpoint.Open(ctx, store, names, checkpoint.Options{})
	if err != nil {
		return err
	}
	defer c.Close() // only read: nothing is lost when closing fails
	kinds := map[string]bool{}
	lines := c.Actions(ctx)
	if whole {
		lines = c.CheckedLiveActions(ctx)
	}
	for text, err := range lines {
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
	checked := state.Previous.CheckedLiveActions(ctx)
	return cmp.Or(readAll(checked), readAll(s.Adds(ctx)), readAll(s.Removes(ctx)))
}

func readAll[A any](actions iter.Seq2[A, error]) error {
	for _, err := range actions {
		if err != nil {
			return err
		}
	}
	return nil
}
