package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A ListedFile has what a reader needs to get the rows of a data file: pass it to Table.ReadListed of package
// datafile. It lacks the statistics and tags that a commit has to keep: to change files, get their adds from
// [Transaction.SelectFiles].
type ListedFile struct {
	Path string // percent-encoded, as in the log; [action.FileName] returns the name of the file
	Size int64  // bytes
	// PartitionValues are by physical column name. Both nil and the empty string are NULL. The data file may lack these
	// columns. Files may share this map and its values, so don't change them.
	PartitionValues map[string]*string
	// DeletionVector names the rows that a reader must leave out. It is nil if there are none.
	DeletionVector *action.DeletionVector

	BaseRowID               *int64 // nil without row tracking
	DefaultRowCommitVersion *int64 // likewise

	Verdict vectorized.Verdict // All if every live row is proven to match, and otherwise Some
}

// errListStopped ends a scan whose caller needs no more files.
var errListStopped = errors.New("stopped")

// ListFiles yields the files of a snapshot in which one of the reads may match a row, in log order. For all files, pass
// the read "true". env has the same meaning as Transaction.Env, and its zero value works.
//
// ListFiles reads only the statistics that the reads use, and its memory doesn't grow with the number of files. Leaving
// the loop stops the scan. Iteration ends at the first error, and then any file that was not yielded may match as well.
// At a damaged page, the listing goes on from an older checkpoint or from the commits, if the log still has them.
// The order may change then, and the listing needs a few bytes of memory for each file that it yielded before.
func ListFiles(
	ctx context.Context, s *deltalog.Snapshot, env predicate.Env, reads ...Read,
) iter.Seq2[ListedFile, error] {
	return func(yield func(ListedFile, error) bool) {
		program, err := compileListing(s, env, reads)
		if err != nil {
			yield(ListedFile{}, err)
			return
		}
		err = yieldFiles(ctx, s, program, yield)
		if err != nil && !errors.Is(err, errListStopped) {
			yield(ListedFile{}, fmt.Errorf("listing the files of version %d: %w", s.Version, err))
		}
	}
}

// compileListing checks the arguments of [ListFiles], and returns its program.
func compileListing(s *deltalog.Snapshot, env predicate.Env, reads []Read) (_ *vectorized.Program, err error) {
	defer host.Recover(&err)
	switch {
	case s == nil:
		return nil, errors.New("conflict: to list files, pass the result of deltalog's Log.Snapshot")
	case len(reads) == 0:
		return nil, errors.New(`conflict: to list files, pass at least one read: Read{SQL: "true"} matches all`)
	}
	txn := &Transaction{Reads: reads, Env: env}
	p := defaultChecker.newProbe(txn, s.Metadata, vectorized.Options{Verdicts: true})
	if err := p.mistake(); err != nil {
		return nil, err
	}
	return p.stats.Program, nil
}

// YieldFiles runs a listing. A panic of the scan becomes its error, but only while the caller's loop waits for a file:
// Go forbids recovering from a panic of that loop, and yielding after its end.
func yieldFiles(
	ctx context.Context, s *deltalog.Snapshot, program *vectorized.Program, yield func(ListedFile, error) bool,
) (err error) {
	waiting := true
	defer func() {
		if waiting {
			err = cmp.Or(host.Recovered(recover()), err)
		}
	}()
	visit := func(b *fileindex.Batch) error {
		waiting = false
		for i := range b.Len {
			if !yield(listedFileOf(b, i), nil) {
				return errListStopped
			}
		}
		waiting = true
		return nil
	}
	return fileindex.EachBatch(ctx, s, program, deltalog.BatchOptions{}, storedadds.ReaderFields, visit)
}

func listedFileOf(b *fileindex.Batch, i int) ListedFile {
	return ListedFile{
		Path:                    b.Paths[i],
		Size:                    b.Sizes[i],
		PartitionValues:         b.Partitions.At(i),
		DeletionVector:          b.Vectors.At(i),
		BaseRowID:               b.BaseRowIDs.At(i),
		DefaultRowCommitVersion: b.CommitVersions.At(i),
		Verdict:                 b.Verdict(i),
	}
}
