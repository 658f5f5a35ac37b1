package feed

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/property"
)

// A part is some of the changes of a version, all in one file. A part without a file marks the end of the version.
type part struct {
	version int64
	time    time.Time
	shape   *shape

	file       *action.Add // the rows in its deletion vector don't count
	changeType string      // empty if the file is a change data file
	// among restricts the part to the rows in a deletion vector; nil means no restriction.
	among *action.DeletionVector
}

// A planner turns commits into parts.
type planner struct {
	log    *deltalog.Log
	first  int64
	target *deltalog.Head
	head   *deltalog.Head // has the protocol and the metadata of the last commit
	shape  *shape         // for head; nil before the first commit
}

// parts yields the parts of some commits.
func (p *planner) parts(ctx context.Context, steps iter.Seq2[deltalog.Step, error]) iter.Seq2[part, error] {
	return func(yield func(part, error) bool) {
		next := p.first
		for step, err := range steps {
			if gap, ok := errors.AsType[*deltalog.GapError](err); ok && gap.CleanedUp {
				// The gap isn't wrapped, because it matches deltalog.ErrCorrupt.
				cause := fmt.Errorf("the log was cleaned up, and lacks version %s", gap.Missing[0])
				err = &Error{Version: gap.Missing[0].First, Err: gone(cause)}
			} else if errors.Is(err, deltalog.ErrReplaced) {
				err = &Error{Version: next, Err: gone(err)}
			}
			next++
			if err != nil {
				yield(part{}, err)
				return
			}
			var parts []part
			if err = p.advance(ctx, step.Commit); err == nil {
				parts, err = p.partsOf(step.Commit)
			}
			if err != nil {
				yield(part{}, &Error{Version: step.Version, Err: err})
				return
			}
			for _, part := range append(parts, part{}) {
				part.version, part.time = step.Version, step.Time
				part.shape = p.shape
				if !yield(part, nil) {
					return
				}
			}
		}
	}
}

// advance takes over the protocol and the metadata of a commit.
func (p *planner) advance(ctx context.Context, c *deltalog.Commit) (err error) {
	before := p.head
	if c.Version > before.Version {
		if p.head, err = before.After(c); err != nil {
			return err
		}
	}
	switch {
	case c.Metadata == nil && p.shape != nil:
		return nil
	case c.Metadata == nil:
	case c.Version > before.Version: // includes the first version, if a follower has waited for it
		if err := checkCompatible(before, p.head); err != nil {
			return fmt.Errorf("%w: %w: start again from this version, with its schema", ErrSchemaChanged, err)
		}
	case slices.ContainsFunc(c.Removes, func(r *action.Remove) bool { return r.DataChange }) && c.Version > 0:
		if err := p.checkRemoved(ctx); err != nil {
			return err
		}
	}
	in := p.target
	if checkCompatible(p.head, in) != nil { // columns were added since the query began, or an error lies ahead
		in = p.head
	}
	p.shape, err = newShape(in)
	return err
}

// checkRemoved checks that the files which the first version removes can be read in its own schema.
func (p *planner) checkRemoved(ctx context.Context) error {
	h, err := p.log.HeadAt(ctx, p.first-1)
	if _, ok := errors.AsType[*deltalog.VersionError](err); ok {
		return gone(err)
	}
	if err != nil {
		return err
	}
	if err := checkReadable(h, p.head); err != nil {
		return fmt.Errorf("%w: %w: %s", ErrSchemaChanged, err, startOver)
	}
	return nil
}

// partsOf returns the files with the changes of a commit. Parts with deletes come before parts with inserts.
func (p *planner) partsOf(c *deltalog.Commit) (parts []part, err error) {
	for _, f := range c.CDC {
		parts = append(parts, part{file: &action.Add{Path: f.Path, PartitionValues: f.PartitionValues, Size: f.Size}})
	}
	if len(parts) > 0 || operation.SummaryOf(c.Info).MergedNothing() {
		return parts, nil
	}
	var files fileActions
	removed := map[string]*action.Remove{}
	for _, r := range c.Removes {
		if r.DataChange {
			removed[logpath.Canonical(r.Path)] = r
			files.removes = true
		} else {
			files.quietRemoves = true
		}
	}
	var inserts []part
	for a, err := range c.Adds() {
		if err != nil {
			return nil, err
		}
		if !a.DataChange {
			files.quietAdds = true
			continue
		}
		path := logpath.Canonical(a.Path)
		r := removed[path]
		if r == nil {
			inserts = append(inserts, part{file: a, changeType: Insert})
			files.newFiles = true
			continue
		}
		delete(removed, path)
		if a.DeletionVector != nil {
			old := *a
			old.DeletionVector = r.DeletionVector
			parts = append(parts, part{file: &old, changeType: Delete, among: a.DeletionVector})
		}
		if r.DeletionVector != nil { // a restore brings rows back
			inserts = append(inserts, part{file: a, changeType: Insert, among: r.DeletionVector})
		}
	}
	if err := p.checkNoCopies(c.Info, files); err != nil {
		return nil, err
	}
	for _, r := range c.Removes {
		if removed[logpath.Canonical(r.Path)] != r {
			continue
		}
		file, err := removedFile(r, p.shape.partitions)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part{file: file, changeType: Delete})
	}
	return append(parts, inserts...), nil
}

// fileActions says which kinds of adds and removes a commit has.
type fileActions struct {
	removes, newFiles       bool // with dataChange; a file that is also removed isn't new
	quietRemoves, quietAdds bool // without dataChange
}

// checkNoCopies refuses a commit without change data files that may have copied rows from one file to another. Such
// rows would be reported as deleted, as inserted, or as both.
func (p *planner) checkNoCopies(info *action.CommitInfo, files fileActions) error {
	protocol, metadata := p.head.Protocol, p.head.Metadata
	// Rows that only move have dataChange false at both ends. If only one end has it, the other is among the changes.
	oneEnd := files.quietAdds && !files.quietRemoves && files.removes ||
		files.quietRemoves && !files.quietAdds && files.newFiles
	rewrites := files.removes && files.newFiles && !operation.ReplacesRows(info, protocol, metadata)
	switch {
	case !oneEnd && !rewrites:
		return nil
	case operation.RecordsChanges(protocol, metadata):
		return fmt.Errorf("%w: the version rewrote rows, and its writer left out the change data files: %s",
			ErrNotRecorded, startOver)
	}
	return fmt.Errorf("%w: the version rewrote rows while table property %s was off: set it to true, %s",
		ErrNotRecorded, property.ChangeDataFeed, startOver)
}

// removedFile returns the file that a remove refers to, given the physical names of the partition columns.
func removedFile(r *action.Remove, partitions []string) (*action.Add, error) {
	file := &action.Add{Path: r.Path, PartitionValues: map[string]*string{}, DeletionVector: r.DeletionVector}
	if r.Size != nil {
		file.Size = *r.Size
	}
	complete := r.PartitionValues != nil && r.ExtendedFileMetadata != nil && *r.ExtendedFileMetadata
	for _, name := range partitions {
		value, ok := r.PartitionValues[name]
		if !ok && !complete { // Spark leaves NULLs out of removes
			return nil, fmt.Errorf("%w: the remove of %s lacks partition values: %s", ErrNotRecorded, r.Path, startOver)
		}
		file.PartitionValues[name] = value
	}
	return file, nil
}
