package rows

import (
	"cmp"
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/schema"
)

// This file gives a dry run the refusal that a stray remove would cause: see package strays.

// doubts are the first refusals among the files of a dry run.
type doubts struct {
	ofChanged error // for a commit that may copy the rows of any file that it changes
	ofKept    error // for one that only keeps the files in which rows are left
}

// note checks the files of one part.
func (d *doubts) note(ctx context.Context, v *change.View, files []change.TriedFile) error {
	if d.ofKept != nil || !v.Txn.MayHaveStrays() {
		return nil
	}
	var changed, kept []*action.Add
	for _, f := range files {
		changed = append(changed, f.Add)
		if !f.IsRemoved() {
			kept = append(kept, f.Add)
		}
	}
	err := v.Txn.CheckReuse(ctx, changed)
	if !errors.Is(err, strays.ErrDoubted) {
		return err
	}
	d.ofChanged = cmp.Or(d.ofChanged, err)
	if err = v.Txn.CheckReuse(ctx, kept); !errors.Is(err, strays.ErrDoubted) {
		return err
	}
	d.ofKept = err
	return nil
}

// refusalOfDelete returns the refusal of a delete. One that only removes whole files keeps no rows.
func (d *deleteJSON) refusalOfDelete() error {
	if d.FilesMarked+d.FilesRewritten == 0 {
		return nil
	}
	return d.doubts.ofChanged
}

// refusalOfOverwrite returns the refusal of an overwrite, which copies rows only if it rewrites a file.
func (d *deleteJSON) refusalOfOverwrite() error {
	if d.FilesRewritten == 0 {
		return d.doubts.ofKept
	}
	return d.doubts.ofChanged
}

// refusalOfUpdate returns the refusal of a change that replaces the rows of a read. It removes the old rows, so it also
// gets the other refusals of a delete.
func (a *app) refusalOfUpdate(ctx context.Context, t *base.Writable, read conflict.Read) error {
	ignore := func(context.Context, *change.View, change.TriedFile) error { return nil }
	planned, err := a.planDelete(ctx, t, change.Deletion{Where: read}, ignore)
	if err != nil {
		return err
	}
	return planned.doubts.ofChanged
}

// refusalOfUpsert is refusalOfUpdate for the keys of a batch. A predicate finds many keys slowly, so it searches them
// only if another engine has recently removed files.
func (a *app) refusalOfUpsert(ctx context.Context, t *base.Writable, batch arrow.RecordBatch, key []string) error {
	txn, err := t.Begin(ctx)
	if err != nil || !txn.MayHaveStrays() {
		return err
	}
	keys := columnsOf(batch, key)
	defer keys.Release()
	var columns []string
	for _, f := range keys.Schema().Fields() {
		columns = append(columns, schema.QuoteName(f.Name))
	}
	read, err := conflict.ReadKeys(columns, keys)
	if errors.Is(err, conflict.ErrKeyType) { // no predicate has these keys, so only the real run finds their files
		return nil
	}
	if err != nil {
		return err
	}
	return a.refusalOfUpdate(ctx, t, read)
}
