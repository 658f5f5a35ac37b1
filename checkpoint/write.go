package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/sidecars"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// A State is the content of a checkpoint: a table at one version.
type State struct {
	Version  int64
	Protocol *action.Protocol
	Metadata *action.Metadata
	Table    *schema.Table                    // parsed from Metadata
	Others   []action.Action                  // of types *action.Txn and *action.DomainMetadata
	Adds     iter.Seq2[*action.Add, error]    // nil means none
	Removes  iter.Seq2[*action.Remove, error] // tombstones; nil means none

	// If Previous is set, the state also has the adds and removes of that older checkpoint, except those that Seen
	// reports. [Write] reuses the sidecars and row groups of Previous that haven't changed, if this package wrote them
	// the same way.
	Previous *Checkpoint
	Seen     Seen
	// SeenHashes must return the result of deltalog.Snapshot.SeenHashes, for the snapshot whose files Seen reports.
	// Otherwise leave it nil: with a missing hash, or another kind of hash, the checkpoint may have a file twice.
	// Write may reorder the slice. Without it, Write copies the sidecars of tombstones.
	SeenHashes func() ([]uint64, error)
	// Check is optional. [Write] calls it before it creates a file, and stops if it fails. By then, counting the
	// adds of Previous needs no request for the rows that are reused.
	Check func() error
}

// A StatsForm selects how a checkpoint stores the statistics of adds.
type StatsForm uint8

const (
	// StatsAsAsked follows the table properties delta.checkpoint.writeStatsAsJson and
	// delta.checkpoint.writeStatsAsStruct. Both are true when absent, as in Delta on Spark.
	StatsAsAsked StatsForm = iota
	StatsAsJSON
	StatsAsStruct // loses what the struct can't hold
	StatsAsBoth
)

// WriteOptions control how a checkpoint is written. The zero value works.
type WriteOptions struct {
	Allocator memory.Allocator // makes every Arrow buffer; nil means memory.DefaultAllocator

	// V2 writes a UUID-named checkpoint with sidecars. The table must have the feature v2Checkpoint. Otherwise the
	// checkpoint is classic: a single file, or Parts files if Parts is at least 2. Each action goes to the part that
	// Spark would choose. A table with the feature v2Checkpoint must not have checkpoints in parts.
	V2    bool
	Parts int

	// IfAbsent leaves the work of other writers alone. If there is a classic checkpoint of this version, Write fails
	// with an error that matches [logstore.ErrExists]. If _last_checkpoint names a newer checkpoint, it stays as it is.
	// If it doesn't give the files of a complete checkpoint, it is replaced by one that names the newest checkpoint.
	// IfAbsent can't be combined with Parts, because the parts of a writer that crashed would never be completed.
	IfAbsent bool

	// VerifySidecars reads the sidecars that are reused completely. Otherwise Write reads only a few columns of them,
	// and passes on damage in the others. Of the sidecars of tombstones, it then verifies only one.
	VerifySidecars bool

	Stats StatsForm

	RowGroupRows int // actions per row group, at most 64 Ki; 0 means 16 Ki adds, or 128 Ki removes
	// SidecarRows is the number of actions per sidecar. 0 means as many as a row group has, or up to eight times as
	// many adds if the checkpoint writes many. A sidecar is a single row group, so a larger one takes more memory.
	SidecarRows int

	Workers int // blocks of actions that are converted at once, at most four; 0 means GOMAXPROCS
	// Progress counts the actions that have been written or reused, unless it is nil.
	Progress *atomic.Int64

	// TombstonesSince leaves out removes from before this time, because they have expired. Zero keeps all.
	// A sidecar of tombstones that is reused stays whole, so it may have expired ones.
	TombstonesSince time.Time

	// Zone is the time zone in which partition values of timestamp columns were written, if the values name none. nil
	// means unknown: partitionValues_parsed then lacks these columns.
	Zone *time.Location

	// These two make the output reproducible. NewID returns the unique part of the next file name of a V2 checkpoint, a
	// UUID; nil means random UUIDs. Now is the modification time of the files; zero means the current time.
	NewID func() string
	Now   time.Time
}

// Write writes a checkpoint of a state, then _last_checkpoint, whose content it returns. It replaces an existing file
// with the name of a classic checkpoint. Files are built in memory unless the store is a [logstore.Creator]. Apart from
// that, Write holds a few compressed row groups, and the metadata of all row groups that goes at the end of a file. It
// iterates over the state's adds and removes in another goroutine.
//
// Tombstones come before adds, in each file and among the sidecars. Otherwise Trino's next checkpoint would lack the
// files that have deletion vectors.
//
// If only _last_checkpoint fails, the checkpoint is complete, and Write returns both that content and the error.
//
// Files follow the table properties delta.parquet.compression.codec and delta.parquet.format.version. Without a valid
// codec they use Snappy, like Spark's checkpoints.
func Write(ctx context.Context, store logstore.Store, s *State, o WriteOptions) (*LastCheckpoint, error) {
	return WriteConfirmed(ctx, store, s, o, func() error { return nil })
}

// WriteConfirmed is like [Write], but calls confirm after it has read everything, and just before readers can see the
// checkpoint. If confirm fails, they never do.
func WriteConfirmed(
	ctx context.Context, store logstore.Store, s *State, o WriteOptions, confirm func() error,
) (*LastCheckpoint, error) {
	store = hedge.Store(store)
	w, err := newWriter(store, s, o)
	if err != nil {
		return nil, err
	}
	w.confirm = confirm
	if err := w.write(ctx); err != nil {
		return nil, fmt.Errorf("writing version %d: %w", s.Version, err)
	}
	if err := w.writeHint(ctx); err != nil {
		return &w.last, err
	}
	return &w.last, nil
}

// writeHint updates _last_checkpoint after the checkpoint is written.
func (w *writer) writeHint(ctx context.Context) error {
	if w.o.IfAbsent {
		if h := readHint(ctx, w.store); h.last != nil && h.last.Version > w.last.Version {
			return h.mend(ctx, w.store, w.s.Protocol, &w.last)
		}
	}
	return putHint(ctx, w.store, &w.last)
}

// A writer writes one checkpoint.
type writer struct {
	store   logstore.Store
	s       *State
	o       WriteOptions
	columns *columns
	format  *encoder.Format
	reuse   reuse
	last    LastCheckpoint
	files   []*fileWriter // files being written
	confirm func() error  // see WriteConfirmed

	removeGroupRows int // like o.RowGroupRows, for removes
}

// defaultRemoveGroupRows gives row groups of tombstones about the bytes of those of adds. Each row group takes 10 KB
// or more in the footer, which every reader of a classic checkpoint has to load.
const defaultRemoveGroupRows = 128 << 10

func newWriter(store logstore.Store, s *State, o WriteOptions) (*writer, error) {
	if s.Protocol == nil || s.Metadata == nil || s.Table == nil {
		return nil, errors.New("a state without protocol, metadata or table")
	}
	if o.V2 && !allowsV2(s.Protocol) {
		return nil, errors.New("the table does not have the feature v2Checkpoint")
	}
	if o.Parts < 0 || o.Parts > 1 && o.V2 {
		return nil, fmt.Errorf("%d parts: only a classic checkpoint has some", o.Parts)
	}
	if o.Parts > 1 && allowsV2(s.Protocol) {
		return nil,
			errors.New("a table with the feature v2Checkpoint must not have checkpoints in parts: set V2")
	}
	if o.Parts > 1 && o.IfAbsent {
		return nil, errors.New("IfAbsent with several parts")
	}
	if o.NewID == nil {
		o.NewID = func() string { return uuid.NewV4().String() }
	}
	if o.Now.IsZero() {
		o.Now = time.Now()
	}
	o.Allocator = zeroed.Allocator(o.Allocator)
	if o.Workers <= 0 {
		o.Workers = runtime.GOMAXPROCS(0)
	}
	if o.Progress == nil {
		o.Progress = new(atomic.Int64)
	}
	o.RowGroupRows = min(o.RowGroupRows, colstats.MaxBatchLen)
	removeGroupRows := o.RowGroupRows
	if o.RowGroupRows <= 0 {
		o.RowGroupRows = sidecars.UsualRows
		removeGroupRows = defaultRemoveGroupRows
	}
	state := *s
	if state.Adds == nil {
		state.Adds = func(func(*action.Add, error) bool) {}
	}
	if state.Removes == nil {
		state.Removes = func(func(*action.Remove, error) bool) {}
	}
	w := &writer{store: store, s: &state, o: o, last: LastCheckpoint{Version: s.Version}}
	w.removeGroupRows = removeGroupRows
	w.reuse.loader = newLoader(s.Previous)
	w.columns = newColumns(w.s, o)
	var err error
	if w.format, err = w.columns.format(w.s, o); err != nil {
		return nil, err
	}
	return w, nil
}

// discard drops the files that are being written.
func (w *writer) discard() {
	for _, f := range w.files {
		f.discard()
	}
	w.files = nil
}

func (w *writer) write(ctx context.Context) error {
	defer w.reuse.close()
	if err := w.planReuse(ctx); err != nil {
		return err
	}
	if w.s.Check != nil {
		if err := w.s.Check(); err != nil {
			return err
		}
	}
	if w.o.V2 {
		return w.writeV2(ctx)
	}
	return w.writeClassic(ctx)
}

func (w *writer) writeClassic(ctx context.Context) error {
	defer w.discard()
	name := Name{Version: w.s.Version}
	if w.o.Parts > 1 {
		name.Parts, w.last.Parts = w.o.Parts, w.o.Parts
	}
	for i := range max(1, name.Parts) {
		if name.Parts > 0 {
			name.Part = i + 1
		}
		if err := w.begin(ctx, logDir+"/"+name.String()); err != nil {
			return err
		}
	}
	for b, err := range w.blocks(ctx) {
		if err == nil {
			err = w.files[b.part].append(b, 0, b.rows)
		}
		if err != nil {
			return err
		}
	}
	if err := w.confirm(); err != nil {
		return err
	}
	for _, f := range w.files {
		if err := w.end(f); err != nil {
			return err
		}
		if err := f.commit(); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) writeV2(ctx context.Context) error {
	written, err := w.writeSidecars(ctx)
	if err != nil {
		return err
	}
	if err := w.checkReusedSidecars(ctx); err != nil {
		return err
	}
	if err := w.confirm(); err != nil {
		return err
	}
	text := func(n int64) *string { s := fmt.Sprint(n); return &s }
	top := []action.Action{
		&action.CheckpointMetadata{Version: w.s.Version, Tags: map[string]*string{
			"sidecarNumActions": text(w.last.Size), "sidecarSizeInBytes": text(w.last.SizeInBytes),
			"numOfAddFiles": text(w.last.NumAdds),
		}},
		w.s.Protocol, w.s.Metadata,
	}
	top = append(top, w.s.Others...)
	for _, s := range tombstonesFirst(slices.Concat(w.reuse.sidecars, written)) {
		top = append(top, s)
	}
	var data []byte
	for _, a := range top {
		data = append(action.Append(data, a), '\n')
	}
	w.last.Size += int64(len(top))
	w.last.SizeInBytes += int64(len(data))
	name := Name{Version: w.s.Version, UUID: w.o.NewID(), JSON: true}.String()
	w.last.V2Path = name
	w.last.V2Bytes = int64(len(data))
	w.last.V2ModificationTime = w.o.Now.UnixMilli()
	return w.store.Put(hedge.Harmless(ctx), logDir+"/"+name, data) // the name is unique
}
