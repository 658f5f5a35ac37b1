package change

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/confirm"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// readsData reports whether a predicate has a column that isn't a partition column.
func readsData(bound *predicate.Predicate) bool {
	return slices.ContainsFunc(bound.Columns(), func(c *schema.Column) bool { return !c.Partition })
}

// confirmAll tests the log's claim that all rows of a file match, which may rest on false statistics. It marks all rows
// if the partition values or the file confirm the claim, or if the file is gone. Otherwise it marks none.
func (v *View) confirmAll(ctx context.Context, c *compiledRead, f File) (Marks, error) {
	if !c.readsData {
		return Marks{All: true}, nil
	}
	matcher, err := c.whole()
	if err != nil {
		return Marks{}, err
	}
	if all, err := matcher.MatchesHulls(f.PartitionValues, nil); err != nil || all {
		return Marks{All: all}, err
	}
	kept := v.proofs.of(v.definition, f.Add)
	if kept.gone {
		return Marks{All: true}, nil
	}
	if v.stillProves(ctx, kept, c, matcher, f) {
		return Marks{All: true, fileRows: kept.fileRows}, nil
	}

	shown, err := v.ask(ctx, c, matcher, f.Add)
	if f.DeletionVector != nil && (confirm.IsUnreadable(err) || confirm.IsLoss(err)) { // the data file may be intact
		shown, err = v.ask(ctx, c, matcher, withoutVector(f).Add)
	}
	switch {
	case confirm.IsGone(err):
		v.warnOnce("%s is missing, so only the log's statistics show that all its rows match", f, err)
		v.proofs.keep(v.definition, proof{add: f.Add, gone: true})
		return Marks{All: true}, nil
	case errors.Is(err, action.ErrOutside), errors.Is(err, logstore.ErrOutside): // these errors name their options
		return Marks{}, err
	case confirm.IsUnreadable(err):
		return Marks{}, fmt.Errorf("%w: the log's statistics can be false, so make the file readable", err)
	case err != nil || shown.matched != c.text():
		return Marks{}, err
	}
	v.proofs.keep(v.definition, shown)
	return Marks{All: true, fileRows: shown.fileRows}, nil
}

// withDeleteAdvice adds a last resort to a delete's error from [View.Matching], if confirmAll has found the file
// damaged. A file that is only forbidden or unsupported is healthy, and moving it would make the delete believe false
// statistics. Change data may need the rows even of a file that goes whole.
func (v *View) withDeleteAdvice(err error) error {
	damaged := confirm.IsUnreadable(err) && errors.Is(err, leaf.ErrCorrupt) && !confirm.IsRefusal(err)
	if !damaged || v.Txn.Metadata.Enabled("delta.enableChangeDataFeed") {
		return err
	}
	return fmt.Errorf("%w. If it is lost for good, move it out of the table instead", err)
}

// stillProves reports whether what a file has shown earlier proves that all its live rows match a read. In doubt, the
// file is asked again.
func (v *View) stillProves(ctx context.Context, kept proof, c *compiledRead, matcher *rows.Matcher, f File) bool {
	if kept.hulls == nil {
		return false
	}
	if kept.matched != c.text() {
		if all, err := matcher.MatchesHulls(f.PartitionValues, kept.hulls); err != nil || !all {
			return false
		}
	}
	if kept.deleted.Cardinality() == 0 || kept.add.Key() == f.Key() {
		return true
	}
	// RESTORE can bring back rows that the proof doesn't cover.
	deleted, err := v.Source.Vector(ctx, f.DeletionVector, -1)
	return err == nil && kept.deleted.SubsetOf(deleted)
}

// ask reads a file to find out whether all its live rows match. If so, the result has the read as matched. It fails
// like [confirm.Read].
func (v *View) ask(ctx context.Context, c *compiledRead, matcher *rows.Matcher, f *action.Add) (shown proof, _ error) {
	leave, err := filecache.AwaitOpen(ctx, v.Source.Table, f.Size)
	if err != nil {
		return proof{}, err
	}
	defer leave()
	err = confirm.Read(ctx, v.Source, f, func(data *rows.File) error {
		seen := datacolumn.Hulls{}
		all, fileRows, err := matcher.MatchesAll(ctx, data, seen)
		if all {
			shown = proof{add: f, fileRows: fileRows, matched: c.text(), hulls: seen, deleted: data.Deleted}
		}
		return err
	})
	return shown, err
}

// withoutVector returns a file with all its physical rows. If these all match a read, its live rows do.
func withoutVector(f File) File {
	add := *f.Add
	add.DeletionVector = nil
	return File{Add: &add}
}

// warnOnce warns of the first file that a call removes although it can't read it, once for each format.
func (v *View) warnOnce(format string, f File, cause error) {
	const rest = ". Removing the file can't be undone until it is readable again. Further such files aren't listed: %v"
	if v.proofs.isFirstWarning(format) {
		v.table.Warn(fmt.Sprintf(format+rest, f.Path, cause))
	}
}
