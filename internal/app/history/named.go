package history

import (
	"context"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// namedReads are the reads that the caller declared for the commits of a branch.
type namedReads struct {
	reads []conflict.Read
	files []conflict.ReadFile // of the common version, that may hold such rows: the table must still have them
	text  string
}

// newNamedReads finds the files that named predicates may have read in the common version. It returns nil if none are
// named.
func newNamedReads(
	ctx context.Context, reads []conflict.Read, read *deltalog.Snapshot, env predicate.Env, o Options,
) (*namedReads, error) {
	if len(reads) == 0 {
		return nil, nil
	}
	n := &namedReads{reads: reads}
	var texts []string
	for _, r := range reads {
		texts = append(texts, r.String())
	}
	n.text = texts[0]
	if len(texts) > 1 {
		n.text = "(" + strings.Join(texts, ") OR (") + ")"
	}
	program, err := conflict.CompileReads(read.Metadata, env, reads, vectorized.Options{Workers: o.Workers})
	if err != nil {
		return nil, err
	}
	wanted := deltalog.BatchOptions{Stats: colstats.Options{Zone: o.Zone}, Prune: program.Prune(), Paths: true}
	batches := read.Batches(ctx, program.Layout(), wanted)
	_, err = program.Scan(ctx, batches, func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		for i := range b.Len() {
			if r.May[i/64]>>(i%64)&1 == 0 {
				continue
			}
			path, err := b.Path(i)
			if err != nil {
				return err
			}
			n.files = append(n.files, conflict.ReadFile{Path: path})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("the files of version %d: %w", read.Version, err)
	}
	return n, nil
}
