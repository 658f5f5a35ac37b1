package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// Expired commits may be the only record of a live file. So before they go, they are compared with the checkpoint that
// replaces them. The two disagree if the checkpoint
//
//   - lacks a file that was added and not removed, or has it with another deletion vector;
//   - has a file that was removed and not added again;
//   - has other columns than the last commit that set them.
//
// Writers differ in what a remove matches: Trino names no deletion vector, and delta-rs before 1.0 respells paths. So
// any remove of a data file excuses its absence, and only an exact remove forbids its presence. Tombstones don't
// matter, because they expire. A file that only the checkpoint names loses nothing by the clean-up.

// A fileID identifies the file of an add or a remove. If two hashes collide, a fault goes unnoticed.
type fileID struct {
	data  uint64 // the data file, however its path is spelled
	loose uint64 // that, and the deletion vector
	exact uint64 // the path as it is spelled, and the deletion vector
}

// A comparison follows a stretch. It holds hashes of the files of about two versions, however many commits there are.
type comparison struct {
	*stretch
	seed maphash.Seed

	inBase  map[uint64]bool   // the loose and exact hashes of the checkpoint's files
	suspect map[uint64]uint64 // by data file: the loose hash of an add that it lacks, or the exact one of a remove
}

// compare fails with [deltalog.ErrMismatch] if the stretch contradicts its checkpoint.
func (s *stretch) compare(ctx context.Context, log *deltalog.Log, found *Findings) error {
	s.log = log
	s.found = found
	x := &comparison{stretch: s, seed: maphash.MakeSeed(), inBase: map[uint64]bool{}, suspect: map[uint64]uint64{}}
	if err := x.run(ctx); err != nil {
		return fmt.Errorf("comparing the expired commits with a checkpoint: %w", err)
	}
	return nil
}

func (x *comparison) run(ctx context.Context) error {
	if err := visitCheckpoint(ctx, x.log.Guarded(), x.base.names, x.noteInBase); err != nil {
		return err
	}
	if err := x.eachRecord(ctx, x.follow); err != nil {
		return err
	}
	if x.altered != nil && columnsDiffer(x.altered, x.metadata) {
		return x.mismatch(x.base.names[0] + " has other columns than the commits")
	}
	if len(x.suspect) == 0 {
		return nil
	}
	return x.judge(ctx)
}

func (x *comparison) noteInBase(r record) error {
	id := x.idOf(r)
	x.inBase[id.loose] = true
	x.inBase[id.exact] = true
	return nil
}

// follow moves on by a record.
func (x *comparison) follow(r record) error {
	id := x.idOf(r)
	if hash, contradicts := x.test(r, id); contradicts {
		x.suspect[id.data] = hash
	} else {
		delete(x.suspect, id.data)
	}
	return nil
}

// test reports whether the checkpoint contradicts a record, if no later one names the data file.
func (x *comparison) test(r record, id fileID) (hash uint64, contradicts bool) {
	switch r.kind {
	case adds:
		return id.loose, !x.inBase[id.loose]
	case removes:
		return id.exact, x.inBase[id.exact]
	}
	return 0, false
}

// judge reads the stretch again for the paths of the suspects. It fails at the first one whose files exist. Otherwise a
// vacuum or a person has deleted them, and the commits can't bring their rows back.
func (x *comparison) judge(ctx context.Context) error {
	probes, probing := errgroup.WithContext(ctx)
	probes.SetLimit(comparedAhead)
	err := x.eachRecord(probing, func(r record) error {
		if x.isSuspect(r) {
			probes.Go(func() error { return x.confirmGone(probing, r) })
		}
		return probing.Err()
	})
	return cmp.Or(probes.Wait(), err)
}

func (x *comparison) isSuspect(r record) bool {
	id := x.idOf(r)
	hash, contradicts := x.test(r, id)
	return contradicts && x.suspect[id.data] == hash
}

// confirmGone returns the mismatch of a suspect, unless its data file or its deletion vector is gone. A file outside
// the table's folder may exist.
func (x *comparison) confirmGone(ctx context.Context, r record) error {
	for _, name := range namedBy(r.path, r.vector) {
		f, err := x.log.Guarded().Open(ctx, name)
		switch {
		case errors.Is(err, logstore.ErrNotFound):
			return nil
		case err == nil:
			f.Close() // only opened: nothing is lost when closing fails
		case !refusal.Is(err):
			return err
		}
	}
	return x.mismatch(x.describe(r))
}

func (x *comparison) describe(r record) string {
	fault := "%s has %s, which no commit removes, but %s lacks that file or has another deletion vector"
	if r.kind == removes {
		fault = "%s removes %s, but %s has that file"
	}
	return fmt.Sprintf(fault+" (files that differ: %d)", r.source, r.path, x.base.names[0], len(x.suspect))
}

func (x *comparison) mismatch(fault string) error {
	return fmt.Errorf("%s, and %w. Compare the table's rows with their source. If the checkpoint is wrong, move it "+
		"and the other wrong ones out of the log, and run `deltaskip checkpoint`. To accept the table as it reads "+
		"now, delete the files in %s of the versions before %d, which discards the evidence",
		fault, deltalog.ErrMismatch, deltalog.Dir, x.base.version)
}

// columnsDiffer compares only what decides how rows are read, because writers of checkpoints respell the rest of the
// metadata. A schema that can't be parsed shows nothing.
func columnsDiffer(a, b *action.Metadata) bool {
	first, invalidFirst := schema.Parse(a.SchemaString, a.PartitionColumns, a.Configuration)
	second, invalidSecond := schema.Parse(b.SchemaString, b.PartitionColumns, b.Configuration)
	if invalidFirst != nil || invalidSecond != nil {
		return false
	}
	same := func(x, y *schema.Field) bool {
		return x.Name == y.Name && x.PhysicalName == y.PhysicalName && x.Type.String() == y.Type.String()
	}
	return !slices.EqualFunc(first.Fields, second.Fields, same) || !slices.Equal(a.PartitionColumns, b.PartitionColumns)
}

func (x *comparison) idOf(r record) fileID {
	type file struct {
		path, vector string
		offset       int32
		loose        bool
	}
	exact := file{path: r.path}
	if r.vector != nil {
		exact.vector = r.vector.StorageType + r.vector.PathOrInlineDV
	}
	if r.vector != nil && r.vector.Offset != nil {
		exact.offset = *r.vector.Offset
	}
	loose := exact
	loose.path = withoutEscapes(r.path)
	loose.loose = true
	return fileID{
		data:  maphash.String(x.seed, loose.path),
		loose: maphash.Comparable(x.seed, loose),
		exact: maphash.Comparable(x.seed, exact),
	}
}

// withoutEscapes decodes a path until nothing changes. Each checkpoint of an old delta-rs may decode it once more.
func withoutEscapes(path string) string {
	for {
		decoded := logpath.Canonical(path)
		if len(decoded) >= len(path) {
			return decoded
		}
		path = decoded
	}
}
