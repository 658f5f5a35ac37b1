package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/sink"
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
}

// A StatsForm selects how a checkpoint stores the statistics of adds.
type StatsForm uint8

const (
	// StatsAsAsked follows the table properties delta.checkpoint.writeStatsAsJson (true when absent) and
	// delta.checkpoint.writeStatsAsStruct (false when absent).
	StatsAsAsked StatsForm = iota
	StatsAsJSON
	StatsAsStruct // loses what the struct can't hold
	StatsAsBoth
)

// WriteOptions control how a checkpoint is written. The zero value works.
type WriteOptions struct {
	Allocator memory.Allocator // makes every Arrow buffer; nil means memory.DefaultAllocator

	// V2 writes a UUID-named checkpoint with sidecars. The table must have the feature v2Checkpoint. Otherwise the
	// checkpoint is classic: a single file, or Parts files if Parts is at least 2. Row groups are dealt to them in turn.
	V2    bool
	Parts int

	// IfAbsent leaves the work of other writers alone. If there is a classic checkpoint of this version, Write fails with an
	// error that matches [logstore.ErrExists]. If _last_checkpoint names a newer version, it stays as it is. IfAbsent can't be
	// combined with Parts, because the parts of a writer that crashed would never be completed.
	IfAbsent bool

	Stats StatsForm

	// ClusterBy sorts the adds by the lower bounds of these columns, so that row groups cover narrow ranges and most of them
	// can be pruned. Adds without a bound come last. Sorting holds all adds in memory. If ClusterBy is empty, adds keep
	// their order.
	ClusterBy []*schema.Column

	RowGroupRows int // adds per row group, at most 64 Ki; 0 means 16 Ki
	SidecarRows  int // adds per sidecar; 0 means 128 Ki

	// TombstonesSince leaves out removes from before this time, because they have expired. Zero keeps all.
	TombstonesSince time.Time

	// Zone is the time zone in which partition values of timestamp columns were written, if the values name none. nil means
	// unknown: partitionValues_parsed then lacks these columns.
	Zone *time.Location

	// These two make the output reproducible. NewID returns the unique part of the next file name of a V2 checkpoint, a
	// UUID; nil means random UUIDs. Now is the modification time of the files; zero means the current time.
	NewID func() string
	Now   time.Time
}

// Write writes a checkpoint of a state, then _last_checkpoint, whose content it returns. It replaces an existing file with
// the name of a classic checkpoint. Files are built in memory unless the store is a [logstore.Creator]. Apart from that,
// Write holds the adds of one row group, and the metadata of all row groups that goes at the end of a file.
func Write(ctx context.Context, store logstore.Store, s *State, o WriteOptions) (*LastCheckpoint, error) {
	w, err := newWriter(store, s, o)
	if err != nil {
		return nil, err
	}
	if w.o.V2 {
		err = w.writeV2(ctx)
	} else {
		err = w.writeClassic(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("checkpoint: writing version %d: %w", s.Version, err)
	}
	if o.IfAbsent && hintsAt(ctx, store) > s.Version {
		return &w.last, nil
	}
	if err := store.Put(ctx, lastCheckpointName, w.last.Append(nil)); err != nil {
		return nil, fmt.Errorf("checkpoint: %w", err)
	}
	return &w.last, nil
}

// hintsAt returns the version in _last_checkpoint, or -1 if there is none that can be read.
func hintsAt(ctx context.Context, store logstore.Store) int64 {
	data, _, err := store.Get(ctx, lastCheckpointName, maxChecked)
	if err != nil {
		return -1
	}
	last, err := ParseLastCheckpoint(data)
	if err != nil {
		return -1
	}
	return last.Version
}

// A writer writes one checkpoint.
type writer struct {
	store logstore.Store
	s     *State
	o     WriteOptions
	json  bool       // write statistics as text
	tree  *statsTree // writes statistics as a struct; nil if that isn't wanted
	last  LastCheckpoint
	files []*fileWriter    // files being written
	mem   reusingAllocator // for their builders
}

func newWriter(store logstore.Store, s *State, o WriteOptions) (*writer, error) {
	if s.Protocol == nil || s.Metadata == nil || s.Table == nil {
		return nil, errors.New("checkpoint: a state without protocol, metadata or table")
	}
	if o.V2 && !slices.Contains(s.Protocol.ReaderFeatures, "v2Checkpoint") {
		return nil, errors.New("checkpoint: the table does not have the feature v2Checkpoint")
	}
	if o.Parts < 0 || o.Parts > 1 && o.V2 {
		return nil, fmt.Errorf("checkpoint: %d parts: only a classic checkpoint has some", o.Parts)
	}
	if o.Parts > 1 && o.IfAbsent {
		return nil, errors.New("checkpoint: IfAbsent with several parts")
	}
	if o.NewID == nil {
		o.NewID = uuid.NewString
	}
	if o.Now.IsZero() {
		o.Now = time.Now()
	}
	if o.Allocator == nil {
		o.Allocator = memory.DefaultAllocator
	}
	if o.RowGroupRows <= 0 {
		o.RowGroupRows = 16 << 10
	}
	o.RowGroupRows = min(o.RowGroupRows, colstats.MaxBatchLen)
	if o.SidecarRows <= 0 {
		o.SidecarRows = 128 << 10
	}
	state := *s
	if state.Adds == nil {
		state.Adds = func(func(*action.Add, error) bool) {}
	}
	if state.Removes == nil {
		state.Removes = func(func(*action.Remove, error) bool) {}
	}
	w := &writer{store: store, s: &state, o: o, mem: reusingAllocator{mem: o.Allocator}, last: LastCheckpoint{Version: s.Version}}
	asStruct := o.Stats == StatsAsStruct || o.Stats == StatsAsBoth
	w.json = o.Stats == StatsAsJSON || o.Stats == StatsAsBoth
	if o.Stats == StatsAsAsked {
		w.json = !strings.EqualFold(s.Metadata.Configuration["delta.checkpoint.writeStatsAsJson"], "false")
		asStruct = s.Metadata.Enabled("delta.checkpoint.writeStatsAsStruct")
	}
	if asStruct {
		w.tree = newStatsTree(s.Table, o.ClusterBy, o.Zone)
	}
	return w, nil
}

// discard drops the files that are being written.
func (w *writer) discard() {
	for _, f := range w.files {
		f.discard()
	}
	w.files = nil
	w.mem.release()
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
		if err := w.begin(ctx, logDir+"/"+name.String(), true); err != nil {
			return err
		}
	}
	for _, a := range append([]action.Action{w.s.Protocol, w.s.Metadata}, w.s.Others...) {
		if err := w.files[0].append(a); err != nil {
			return err
		}
	}
	at := 0
	for a, err := range w.fileActions(ctx) {
		if err != nil {
			return err
		}
		f := w.files[at]
		if err := f.append(a); err != nil {
			return err
		}
		if f.rows == w.o.RowGroupRows {
			at = (at + 1) % len(w.files)
		}
	}
	for _, f := range w.files {
		if _, err := w.end(f); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) writeV2(ctx context.Context) error {
	var sidecars []*action.Sidecar
	defer w.discard()
	rows := 0
	endSidecar := func() error {
		f := w.files[0]
		size, err := w.end(f)
		if err != nil {
			return err
		}
		sidecars = append(sidecars, &action.Sidecar{Path: path.Base(f.name), SizeInBytes: size, ModificationTime: w.o.Now.UnixMilli()})
		w.files, rows = nil, 0
		return nil
	}
	for a, err := range w.fileActions(ctx) {
		if err != nil {
			return err
		}
		if w.files == nil {
			name := fmt.Sprintf("%s/%020d.checkpoint.%s.parquet", sidecarDir, w.s.Version, w.o.NewID())
			if err := w.begin(ctx, name, false); err != nil {
				return err
			}
		}
		if err := w.files[0].append(a); err != nil {
			return err
		}
		if rows++; rows == w.o.SidecarRows {
			if err := endSidecar(); err != nil {
				return err
			}
		}
	}
	if w.files != nil {
		if err := endSidecar(); err != nil {
			return err
		}
	}
	text := func(n int64) *string { s := fmt.Sprint(n); return &s }
	top := []action.Action{
		&action.CheckpointMetadata{Version: w.s.Version, Tags: map[string]*string{
			"sidecarNumActions": text(w.last.Size), "sidecarSizeInBytes": text(w.last.SizeInBytes), "numOfAddFiles": text(w.last.NumAdds),
		}},
		w.s.Protocol, w.s.Metadata,
	}
	top = append(top, w.s.Others...)
	for _, s := range sidecars {
		top = append(top, s)
	}
	var data []byte
	for _, a := range top {
		data = append(action.Append(data, a), '\n')
	}
	w.last.Size += int64(len(top))
	w.last.SizeInBytes += int64(len(data))
	name := Name{Version: w.s.Version, UUID: w.o.NewID(), JSON: true}
	return w.store.Put(ctx, logDir+"/"+name.String(), data)
}

// fileActions yields the adds in the order in which they are written, and then the removes.
func (w *writer) fileActions(ctx context.Context) iter.Seq2[action.Action, error] {
	adds := w.s.Adds
	return func(yield func(action.Action, error) bool) {
		n := 0
		next := func(a action.Action, err error) bool {
			if n++; err == nil && n%(1<<12) == 0 {
				err = ctx.Err()
			}
			return yield(a, err) && err == nil
		}
		if len(w.o.ClusterBy) > 0 {
			adds = w.clustered()
		}
		for a, err := range adds {
			if !next(a, err) {
				return
			}
			w.last.NumAdds++
		}
		for r, err := range w.s.Removes {
			if err == nil && w.expired(r) {
				continue
			}
			if !next(r, err) {
				return
			}
		}
	}
}

// expired reports whether a tombstone has expired. A tombstone without a time was written long ago, so it has.
func (w *writer) expired(r *action.Remove) bool {
	if w.o.TombstonesSince.IsZero() {
		return false
	}
	return r.DeletionTimestamp == nil || *r.DeletionTimestamp < w.o.TombstonesSince.UnixMilli()
}

// clustered yields the adds, sorted by the lower bounds of the ClusterBy columns.
func (w *writer) clustered() iter.Seq2[*action.Add, error] {
	return func(yield func(*action.Add, error) bool) {
		layout := &colstats.Layout{Table: w.s.Table}
		for _, c := range w.o.ClusterBy {
			layout.Demands = append(layout.Demands, colstats.Demand{Column: c, Bounds: true})
		}
		type keyed struct {
			add   *action.Add
			batch *colstats.Batch
			row   int
		}
		var all []keyed
		var batches []*colstats.Batch
		defer func() { releaseAll(batches) }()
		b := colstats.NewBuilder(layout, colstats.Options{Allocator: w.o.Allocator, Zone: cmp.Or(w.o.Zone, time.UTC)})
		flush := func() {
			batch := b.Flush()
			batches = append(batches, batch)
			for i := range batch.Len() {
				k := &all[len(all)-batch.Len()+i]
				k.batch, k.row = batch, i
			}
		}
		for a, err := range w.s.Adds {
			if err == nil {
				err = b.Append(&colstats.File{PartitionValues: a.PartitionValues, Stats: a.Stats})
			}
			if err != nil {
				flush()
				yield(nil, err)
				return
			}
			all = append(all, keyed{add: a})
			if b.Len() == colstats.MaxBatchLen {
				flush()
			}
		}
		flush()
		slices.SortStableFunc(all, func(x, y keyed) int {
			for i := range layout.Demands {
				if c := compareLower(x.batch.Facts(i), x.row, y.batch.Facts(i), y.row); c != 0 {
					return c
				}
			}
			return 0
		})
		for _, k := range all {
			if !yield(k.add, nil) {
				return
			}
		}
	}
}

// compareLower orders files by a column's lower bound. Files without one come last.
func compareLower(f *colstats.Facts, i int, g *colstats.Facts, j int) int {
	switch has, too := colstats.IsSet(f.Bounded, i), colstats.IsSet(g.Bounded, j); {
	case !has && !too:
		return 0
	case !has:
		return 1
	case !too:
		return -1
	}
	switch a := f.Lower.(type) {
	case *array.Int8:
		return compareAt(a, i, g.Lower, j)
	case *array.Int16:
		return compareAt(a, i, g.Lower, j)
	case *array.Int32:
		return compareAt(a, i, g.Lower, j)
	case *array.Int64:
		return compareAt(a, i, g.Lower, j)
	case *array.Float32:
		return compareAt(a, i, g.Lower, j)
	case *array.Float64:
		return compareAt(a, i, g.Lower, j)
	case *array.Date32:
		return compareAt(a, i, g.Lower, j)
	case *array.Timestamp:
		return compareAt(a, i, g.Lower, j)
	case *array.String:
		return compareAt(a, i, g.Lower, j)
	case *array.Decimal128:
		return a.Value(i).Cmp(g.Lower.(*array.Decimal128).Value(j))
	}
	return 0 // sorting by booleans gains nothing
}

func compareAt[T cmp.Ordered, A interface{ Value(int) T }](a A, i int, b arrow.Array, j int) int {
	return cmp.Compare(a.Value(i), any(b).(A).Value(j))
}

// begin starts a parquet file. It has columns for all actions if all is set, else only for adds and removes.
func (w *writer) begin(ctx context.Context, name string, all bool) error {
	fields := []arrow.Field{w.addField(), removeField}
	if all {
		fields = append(fields, metadataField, protocolField, txnField, domainMetadataField)
	}
	file, err := sink.New(ctx, w.store, name, w.o.IfAbsent)
	if err != nil {
		return err
	}
	s := arrow.NewSchema(fields, nil)
	f := &fileWriter{w: w, name: name, sink: file, builder: array.NewRecordBuilder(&w.mem, s), column: map[string]*array.StructBuilder{}}
	props := parquet.NewWriterProperties(append([]parquet.WriterProperty{
		parquet.WithAllocator(w.o.Allocator), parquet.WithCreatedBy(createdBy), parquet.WithCompression(compress.Codecs.Snappy),
		parquet.WithMaxRowGroupLength(int64(w.o.RowGroupRows)), parquet.WithPageIndexEnabled(true), parquet.WithDataPageSize(dataPageBytes),
		// Values don't repeat in these columns, so dictionaries would only be built and thrown away.
		parquet.WithDictionaryFor("add.path", false), parquet.WithDictionaryFor("add.stats", false),
		parquet.WithDictionaryFor("remove.path", false),
	}, append(w.numberBounds(), pageProperties...)...)...)
	f.parquet, err = pqarrow.NewFileWriter(s, file, props, pqarrow.NewArrowWriterProperties(pqarrow.WithAllocator(w.o.Allocator)))
	if err != nil {
		f.discard()
		return err
	}
	for i, b := range f.builder.Fields() {
		f.column[fields[i].Name] = b.(*array.StructBuilder)
	}
	w.files = append(w.files, f)
	return nil
}

// numberBounds disables dictionaries and compression for the bounds of numeric columns. Two files hardly ever have the same
// bounds, so a dictionary would hold all values, plus the indexes into it. Compression saves little: it finds copies of a
// few bytes each, and a reader would spend more time on decompressing them than on everything else that it does with them.
func (w *writer) numberBounds() (props []parquet.WriterProperty) {
	if w.tree == nil {
		return nil
	}
	var walk func(n *statsNode, path string)
	walk = func(n *statsNode, path string) {
		for _, c := range n.children {
			walk(c, path+"."+c.name)
		}
		if n.typ == nil {
			return
		}
		switch n.typ.ID() {
		case arrow.INT32, arrow.INT64, arrow.TIMESTAMP, arrow.FLOAT32, arrow.FLOAT64, arrow.DECIMAL128:
			props = append(props, parquet.WithDictionaryFor(path, false), parquet.WithCompressionFor(path, compress.Codecs.Uncompressed))
		}
	}
	for _, n := range w.tree.root.children {
		if n.name == "minValues" || n.name == "maxValues" {
			walk(n, "add.stats_parsed."+n.name)
		}
	}
	return props
}

// end completes a file and returns its size.
func (w *writer) end(f *fileWriter) (int64, error) {
	defer f.discard()
	if err := f.endRowGroup(); err != nil {
		return 0, err
	}
	if err := f.parquet.Close(); err != nil {
		return 0, err
	}
	if err := f.sink.Commit(); err != nil {
		return 0, err
	}
	w.last.Size += f.total
	w.last.SizeInBytes += f.sink.Size
	return f.sink.Size, nil
}

// dataPageBytes is the size at which a page ends. The numbers of a row group fit in one page. Reading a single path
// decompresses no more than one.
const dataPageBytes = 128 << 10

// pageProperties is set by tests that need many pages with few rows.
var pageProperties []parquet.WriterProperty

// createdBy identifies this package as the writer of a file. Readers in this package then rely on two facts: no bound is
// NaN, and no maximum ends in "?\uFFFD".
const createdBy = "deltaskip"

// A fileWriter writes one parquet file, row group by row group.
type fileWriter struct {
	w       *writer
	name    string
	sink    *sink.Sink
	parquet *pqarrow.FileWriter
	builder *array.RecordBuilder // nil when released
	column  map[string]*array.StructBuilder
	total   int64 // rows of the file

	// The next row group:
	rows    int
	adds    bool            // its rows are adds
	pending []action.Action // its last rows; the builder has the others
}

// batchRows is how many actions wait for the builder. If a whole row group waited, it would be in memory twice.
const batchRows = 1 << 10

// discard releases what the writer holds, and drops an incomplete file.
func (f *fileWriter) discard() {
	if f.builder != nil {
		f.builder.Release()
		f.builder = nil
	}
	f.sink.Discard()
}

// append adds an action as a row. Adds share no row group with other actions, so readers need not search for them.
func (f *fileWriter) append(a action.Action) error {
	if f.column[a.Name()] == nil {
		return fmt.Errorf("a checkpoint holds no action %s", a.Name())
	}
	if f.rows == f.w.o.RowGroupRows || isAdd(a) != f.adds {
		if err := f.endRowGroup(); err != nil {
			return err
		}
	}
	f.pending, f.adds = append(f.pending, a), isAdd(a)
	f.rows++
	f.total++
	if len(f.pending) == batchRows {
		return f.endBatch()
	}
	return nil
}

func isAdd(a action.Action) bool {
	_, ok := a.(*action.Add)
	return ok
}

func (f *fileWriter) endRowGroup() error {
	if err := f.endBatch(); err != nil || f.rows == 0 {
		return err
	}
	for _, b := range f.column {
		if b.Len() == 0 {
			b.Resize(f.rows) // AppendNulls would reserve up to twice as much
		}
		b.AppendNulls(f.rows - b.Len())
	}
	f.rows = 0
	group := f.builder.NewRecordBatch()
	defer group.Release()
	if err := f.parquet.Write(group); err != nil {
		return err
	}
	return f.sink.Err
}

// endBatch moves the pending actions to the builder.
func (f *fileWriter) endBatch() error {
	if len(f.pending) == 0 {
		return nil
	}
	var facts *colstats.Batch // facts from the partition values of adds
	if tree := f.w.tree; tree != nil && f.adds {
		var err error
		facts, err = tree.facts(f.pending, colstats.Options{Allocator: f.w.o.Allocator, Zone: f.w.o.Zone})
		if err != nil {
			return err
		}
		defer facts.Release()
	}
	if f.adds {
		f.reserve()
	}
	first := f.rows - len(f.pending)
	for i, a := range f.pending {
		b := f.column[a.Name()]
		b.AppendNulls(first + i - b.Len()) // rows of other kinds of actions
		b.Append(true)
		r := row{b: b}
		switch a := a.(type) {
		case *action.Add:
			if err := f.w.add(&r, a, facts, i); err != nil {
				return err
			}
		case *action.Remove:
			r.remove(a)
		case *action.Metadata:
			r.metadata(a)
		case *action.Protocol:
			r.protocol(a)
		case *action.Txn:
			r.txn(a)
		case *action.DomainMetadata:
			r.domainMetadata(a)
		}
	}
	clear(f.pending)
	f.pending = f.pending[:0]
	return nil
}

// reserve makes room for the pending adds, and for the rest of the row group if more adds may follow. Buffers that grow by
// themselves leave as much garbage as they hold.
func (f *fileWriter) reserve() {
	b, rows := f.column["add"], len(f.pending)
	if rows == batchRows {
		rows = f.w.o.RowGroupRows - b.Len()
	}
	if b.Len() == 0 {
		b.Resize(rows)
	}
	i, ok := b.Type().(*arrow.StructType).FieldIdx("stats")
	if !ok {
		return
	}
	size := 0
	for _, a := range f.pending {
		size += len(a.(*action.Add).Stats)
	}
	if texts := b.FieldBuilder(i).(*array.StringBuilder); texts.DataCap()-texts.DataLen() < size {
		estimate := int64(size) * int64(rows) / int64(len(f.pending)) * 17 / 16
		texts.ReserveData(max(size, int(min(estimate, maxReserved))))
	}
}

// maxReserved limits the bytes that are reserved for statistics that may never come.
const maxReserved = 64 << 20
