package datafile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// AddRows returns the add action for a data file that the caller wrote, with the statistics of its rows. file describes
// the data file: its name relative to the table's root, its size, and when it was written. The batches have all of its
// rows, and their partition columns have the same value in every row.
func (t *Table) AddRows(ctx context.Context, file logstore.Entry, batches ...arrow.RecordBatch) (*action.Add, error) {
	if err := logstore.CheckName(file.Name); err != nil {
		return nil, err
	}
	s := t.newStatistics()
	values := map[string]*string{}
	var key string
	for _, batch := range batches {
		r, err := t.writtenRecords(batch)
		if err != nil {
			return nil, err
		}
		s.add(r.columns, r.len, nil)
		groups := r.groups()
		switch {
		case len(groups) > 1 || len(groups) == 1 && key != "" && groups[0].key != key:
			err = fmt.Errorf("%s has rows of several partitions: write a file for each", file.Name)
		case len(groups) == 1 && key == "":
			key = groups[0].key
			values, _, err = t.partition(r, 0)
		}
		r.release()
		if err != nil {
			return nil, err
		}
	}
	if len(values) < len(t.partitions) {
		return nil, fmt.Errorf("%s has no row, so its partition is unknown", file.Name)
	}
	return t.add(file.Name, file.Size, file.ModTime, values, s), nil
}

// writtenRecords passes rows through the gate that a file has already. The file can't be changed, so the types of the
// batch must be ones that readers can read, and nothing in the file is generated or filled in.
func (t *Table) writtenRecords(batch arrow.RecordBatch) (*records, error) {
	r, err := t.convert(batch, converter{mem: zeroed.Allocator(nil), accepts: readable})
	if err != nil {
		return nil, err
	}
	defer r.release()
	for _, i := range t.fileColumns {
		if r.columns[i] == nil && hasExpression(t.columns[i]) {
			return nil, rowError(-1, lacksExpression).inField(t.columns[i].Name)
		}
	}
	if err := t.completeAndCheck(r, nil, zeroed.Allocator(nil)); err != nil {
		return nil, err
	}
	return t.records(r), nil
}

// FileOptions control how a data file is read. The zero value works.
type FileOptions struct {
	Allocator memory.Allocator // allocates all Arrow buffers; nil means memory.DefaultAllocator
	// PartitionValues are the partition values of the file, by column name, as the protocol writes them; nil is NULL.
	// If the map is nil, they are taken from the names of the folders, such as "date=2026-01-31".
	PartitionValues map[string]*string
	// FooterOnly takes the statistics from the footer of the file, which is faster than reading its rows, but proves
	// less. What it doesn't prove is left out: the bounds of floats, because of NaN, the null counts of lists and maps,
	// and all bounds that the writer of the file left out. Only the columns for which the table declares a rule are
	// read. In the others, text that isn't UTF-8 and decimals with too many digits go unnoticed.
	FooterOnly bool
}

// AddFile returns the add action for a parquet file in the table's store, with statistics. It fails if the file is
// missing or damaged. If the file doesn't fit the table, the error is a [*RowError].
//
// The file's columns must have the table's physical names, in the same letter case, and its types or narrower ones. It
// may lack nullable columns. Its rows must meet the same rules as those that a [Writer] gets.
func (t *Table) AddFile(ctx context.Context, store logstore.Store, name string, o FileOptions) (*action.Add, error) {
	o.Allocator = zeroed.Allocator(o.Allocator)
	values, err := t.partitionOfFile(name, o.PartitionValues)
	if err != nil {
		return nil, err
	}
	data, err := hedge.Store(store).Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer data.Close()
	f := &foreignFile{t: t, o: o, data: data, stats: t.newStatistics(), constants: make([]arrow.Array, len(t.columns))}
	defer datacolumn.Release(f.constants)
	if err := leaf.Guard(func() error { return f.inspect(ctx, values) }); err != nil {
		if _, ok := errors.AsType[*RowError](err); !ok {
			err = fmt.Errorf("%s: %w", name, err)
		}
		return nil, err
	}
	modified := data.Entry().ModTime
	if modified.IsZero() {
		modified = time.Now()
	}
	return t.add(name, data.Size(), modified, values, f.stats), nil
}

// A foreignFile is a file of another writer that is being added.
type foreignFile struct {
	t       *Table
	o       FileOptions
	data    logstore.File
	parquet *datacolumn.File
	stats   *statistics

	// These are parallel to the table's columns.
	columns   []*datacolumn.Column // nil for those that are not read
	constants []arrow.Array        // partition values, as arrays of length 1; nil for other columns
}

// inspect checks the file, and collects its statistics.
func (f *foreignFile) inspect(ctx context.Context, partition map[string]*string) (err error) {
	t := f.t
	for k, c := range t.partitions {
		i := t.partitionColumns[k]
		zone := cmp.Or(t.zone, time.UTC)
		f.constants[i], err = datacolumn.ExactPartitionValue(t.schema, c, partition, zone, f.o.Allocator)
		if err != nil {
			return &RowError{
				Row: -1, Column: c.String(), Reason: "the partition value doesn't fit", Err: errors.Unwrap(err),
			}
		}
	}
	if f.parquet, err = datacolumn.Open(f.data, f.data.Size(), leaf.Limits{}, t.schema, t.zone); err != nil {
		return err
	}
	if err := f.findColumns(); err != nil {
		return err
	}
	if f.o.FooterOnly {
		if err := f.readFooter(); err != nil {
			return err
		}
		needed := func(c *datacolumn.Column) bool { return c != nil }
		if !slices.ContainsFunc(f.columns, needed) && (t.rules == nil || len(t.rules.constraints) == 0) {
			return nil
		}
	}
	d := datacolumn.Decoder{File: f.parquet, Columns: f.columns, Allocator: f.o.Allocator}
	return d.Decode(ctx, f.parquet.AllGroups(), f.addBatch)
}

// findColumns finds the table's columns in the file, and checks that the file's schema fits.
func (f *foreignFile) findColumns() error {
	t := f.t
	f.columns = make([]*datacolumn.Column, len(t.columns))
	for i, field := range t.columns {
		c, err := t.schema.Lookup(field.Name)
		if err != nil {
			return err
		}
		if f.columns[i], err = t.fileColumn(f.parquet, c, i); err != nil {
			misfit := &RowError{Row: -1, Column: c.String(), Reason: err.Error()}
			if e, ok := errors.AsType[*datacolumn.Error](err); ok {
				misfit.Column, misfit.Reason = e.Column, e.Err.Error()
			}
			return misfit
		}
	}
	// Spark leaves the last two in the data files of a table with a change data feed.
	hidden := []string{
		t.schema.Configuration[propRowIDs], t.schema.Configuration[propCommitVersions], "_change_type", "__is_cdc",
	}
	if err := checkFields(f.parquet, f.parquet.Root, t.schema.Fields, t.columns, f.columns, hidden...); err != nil {
		return err
	}
	for _, i := range t.partitionColumns {
		if f.columns[i].Node == nil {
			f.columns[i] = nil
		}
	}
	return nil
}

// addBatch calls addRows, and counts the row of an error in the whole file.
func (f *foreignFile) addBatch(b *datacolumn.Batch) error {
	r := &storedRows{len: b.Len, columns: b.Arrays}
	b.Arrays = nil // r replaces some of them, and releases all
	defer r.release()
	err := f.addRows(r)
	if e, ok := errors.AsType[*RowError](err); ok && e.Row >= 0 {
		e.Row += b.Position(0)
	}
	return err
}

// addRows checks rows of the file. Unless the statistics come from the footer, it takes the rows into account for them.
func (f *foreignFile) addRows(r *storedRows) error {
	t := f.t
	for _, i := range t.partitionColumns {
		if r.columns[i] != nil { // the file has the column, and readers ignore it
			r.set(i, emptyToNull(r.columns[i], f.o.Allocator))
			if err := checkConstant(r.columns[i], f.constants[i], t.columns[i]); err != nil {
				return err
			}
		}
		values, err := datacolumn.Repeat(f.constants[i], r.len, f.o.Allocator)
		if err != nil {
			return err
		}
		r.set(i, values)
	}
	rules, err := t.rules.current()
	if err != nil {
		return err
	}
	if err := t.check(r, rules); err != nil || f.o.FooterOnly {
		return err
	}
	records := t.records(r)
	defer records.release()
	f.stats.add(records.columns, r.len, nil)
	return nil
}

// checkConstant returns an error about a value of a partition column that differs from the one in partition.
func checkConstant(a, partition arrow.Array, f *schema.Field) *RowError {
	want := partitionKey(nil, partition, f, 0)
	var have []byte
	for row := range a.Len() {
		if have = partitionKey(have[:0], a, f, row); !bytes.Equal(have, want) {
			const reason = "the file has the value %s, and its partition %s"
			return rowError(row, reason, a.ValueStr(row), partition.ValueStr(0)).inField(f.Name)
		}
	}
	return nil
}

// partitionKey is like appendKey, but ignores the padding of char(n).
func partitionKey(dst []byte, a arrow.Array, f *schema.Field, i int) []byte {
	if texts, ok := a.(*array.String); ok && f.Char > 0 && a.IsValid(i) {
		return appendBytes(append(dst, 1), strings.TrimRight(texts.Value(i), " "))
	}
	return appendKey(dst, a, i)
}

// readFooter takes over the statistics that the footer proves. It leaves only those columns to be read that may break a
// rule.
func (f *foreignFile) readFooter() error {
	t, leaves := f.t, f.stats.leaves()
	columns := make([]*schema.Column, len(leaves))
	for i, n := range leaves {
		columns[i] = n.column
	}
	o := rows.Options{Allocator: f.o.Allocator}
	groups, summaries, err := rows.Summarise(&rows.File{Data: f.data}, t.schema, columns, o)
	if err != nil {
		return err
	}
	f.stats.rows = f.parquet.Rows
	for i, n := range leaves {
		sum := &summaries[i]
		for _, nulls := range sum.Nulls {
			n.nulls, n.unknown = n.nulls+nulls, n.unknown || nulls < 0
		}
		if n.bounds != nil && provesBounds(n.column, groups, sum) {
			n.bounds.add(sum.Lower, present(sum.Lower))
			n.bounds.add(sum.Upper, present(sum.Upper))
		}
		sum.Release()
	}
	for i, field := range t.columns {
		if !t.isPartition(i) && field.MaxLength() == 0 && !declaresRules(field.Type) && !t.rules.uses(field) &&
			(field.Nullable || f.lacksNulls(f.columns[i].Node)) {
			f.columns[i] = nil
		}
	}
	return nil
}

// lacksNulls reports whether the footer proves that a column of the table has no NULL.
func (f *foreignFile) lacksNulls(node *leaf.Node) bool {
	for g := 0; node.Optional && g < f.parquet.RowGroups(); g++ {
		if node.Leaf < 0 {
			return false
		}
		if chunks, err := f.parquet.Chunks(g, node); err != nil || chunks[0].Nulls != 0 {
			return false
		}
	}
	return true
}

// provesBounds reports whether the bounds in a footer hold for all rows. Those of floats don't, because NaN may lie
// outside them. A row group without bounds may have any values, unless it has only NULL.
func provesBounds(c *schema.Column, groups []int64, sum *datacolumn.FooterSummary) bool {
	if c.Type.Kind == schema.Float || c.Type.Kind == schema.Double || sum.Lower == nil {
		return false
	}
	for g, n := range groups {
		if sum.Nulls[g] != n && (sum.Lower.IsNull(g) || sum.Upper.IsNull(g)) {
			return false
		}
	}
	return true
}

// partitionOfFile returns the partition values of a file by physical name. They are the given ones, which are by column
// name, or else those in the names of its folders.
func (t *Table) partitionOfFile(name string, given map[string]*string) (map[string]*string, error) {
	inFolders, err := folderValues(name)
	if err != nil && given == nil {
		return nil, err
	}
	values := map[string]*string{}
	for _, c := range t.partitions {
		fail := func(format string, args ...any) (map[string]*string, error) {
			return nil, rowError(-1, format, args...).inField(c.Field.Name)
		}
		inFolder, named := inFolders[c.Path[0]]
		if !named {
			inFolder, named = inFolders[c.Physical[0]]
		}
		// The folder of a timestamp is named after the local time of its writer.
		certain := inFolder == nil || c.Type.Kind != schema.Timestamp || strings.HasSuffix(*inFolder, "Z")
		value, ok := given[c.Path[0]]
		if given == nil {
			value, ok = inFolder, named
		}
		if value != nil && *value == "" {
			value = nil
		}
		switch {
		case !ok:
			return fail("the partition value of %s is missing: set it in PartitionValues", name)
		case value == nil && !c.Nullable:
			return fail("the partition value is NULL, and the column is NOT NULL")
		case given == nil && !certain:
			return fail("the directory's name doesn't tell the time zone of %q: set the value in PartitionValues, "+
				"with a Z for UTC", *value)
		case given != nil && named && certain && t.contradict(c, value, inFolder):
			return fail("the partition value contradicts the directory of %s", name)
		}
		values[c.Physical[0]] = value
	}
	return values, nil
}

// contradict reports whether two texts are different values of a partition column.
func (t *Table) contradict(c *schema.Column, a, b *string) bool {
	var keys [2][]byte
	for i, text := range []*string{a, b} {
		value, err := datacolumn.ExactPartitionValue(t.schema, c, map[string]*string{c.Physical[0]: text},
			cmp.Or(t.zone, time.UTC), zeroed.Allocator(nil))
		if err != nil {
			return false
		}
		keys[i] = partitionKey(nil, value, c.Field, 0)
		value.Release()
	}
	return !bytes.Equal(keys[0], keys[1])
}

// folderValues returns the values in the names of a file's folders, such as "date=2026-01-31", by column name.
func folderValues(name string) (map[string]*string, error) {
	values := map[string]*string{}
	for dir := range strings.SplitSeq(path.Dir(name), "/") {
		column, value, ok := strings.Cut(dir, "=")
		if !ok {
			continue
		}
		column, err := url.PathUnescape(column)
		if err == nil {
			value, err = url.PathUnescape(value)
		}
		if err != nil {
			return nil, fmt.Errorf("directory %s: %w", dir, err)
		}
		values[column] = &value
		if value == nullFolder {
			values[column] = nil
		}
	}
	return values, nil
}
