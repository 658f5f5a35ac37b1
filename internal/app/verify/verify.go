package verify

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// Options choose what [Table] checks.
type Options struct {
	Source    rows.Source
	Columns   []*schema.Column    // a struct includes its fields; nil means all
	Where     *vectorized.Program // chooses files by their partition values; nil means all
	Sample    int64               // how many files are checked; 0 means all
	Seed      uint64              // chooses the sample
	MaxListed int                 // limits each list of the report
	Zone      *time.Location      // of the table's writers; nil means unknown
	Allocator memory.Allocator    // nil means memory.DefaultAllocator

	// Progress is called after each file; may be nil. It starts again at 1 if a checkpoint turns out to be damaged.
	Progress func(done, total int64)
}

// A Report is the result of [Table]. Its lists are in log order.
type Report struct {
	Files   int64 // of the table, or those that Options.Where chooses
	Checked int64 // files that were read completely
	Rows    int64 // live rows of the checked files

	FalseFiles      int64
	FalseStatistics int64
	False           []Falsehood

	// Only [Restate] sets these.
	IncompleteFiles int64    // whose statistics are true, but some are missing
	Incomplete      []string // paths
	Restated        int64    // files with new statistics: the false and the incomplete ones, unless they are unreadable

	UnreadableFiles int64
	Unreadable      []Failure
}

// A Failure is a file that couldn't be read.
type Failure struct {
	Path string
	Err  error
}

// Table checks the files of a snapshot. It only fails if the log can't be read, or the context ends.
func Table(ctx context.Context, s *deltalog.Snapshot, o Options) (*Report, error) {
	return checkFiles(ctx, s, o, nil)
}

// checkFiles implements [Table], and with a visitor [Restate].
func checkFiles(ctx context.Context, s *deltalog.Snapshot, o Options, visit Visitor) (report *Report, err error) {
	o.Allocator = zeroed.Allocator(o.Allocator)
	err = s.WithFallback(ctx, func(s *deltalog.Snapshot) error { // passes match files by position
		table, padded, err := asStored(s)
		if err != nil {
			return err
		}
		v := &verifier{
			Options:  o,
			snapshot: s,
			table:    table,
			padded:   padded,
			layouts:  layoutsOf(table, dataColumns(table, o.Columns)),
			reader:   newReader(table, o),
		}
		defer v.reader.close()
		if visit != nil {
			if err := v.prepareRestating(); err != nil {
				return err
			}
		}
		report, err = v.run(ctx, visit)
		return err
	})
	return report, err
}

// A verifier checks one snapshot.
type verifier struct {
	Options
	snapshot *deltalog.Snapshot
	table    *schema.Table          // see asStored
	padded   map[*schema.Field]bool // the fields of table that are char(n)
	layouts  []*colstats.Layout
	reader   *reader

	// These are set if files get new statistics.
	writer  *datafile.Table
	written []colstats.Demand // what the writer's statistics need
}

func (v *verifier) run(ctx context.Context, visit Visitor) (*Report, error) {
	chosen, err := v.choose(ctx)
	if err != nil {
		return nil, err
	}
	count := int64(chosen.GetCardinality())
	wanted := count
	if v.Sample > 0 {
		wanted = min(v.Sample, count)
	}
	files := func(ctx context.Context) iter.Seq2[*file, error] {
		random := rand.New(rand.NewPCG(v.Seed, 0))
		return v.files(ctx, &sample{among: chosen, wanted: wanted, left: count, random: random})
	}
	report := &Report{Files: count}
	for result, err := range ordered.Map(ctx, v.reader.workers, files, v.check, nil) {
		if err != nil {
			return nil, err
		}
		report.add(result, v.MaxListed)
		if v.Progress != nil {
			v.Progress(report.Checked+report.UnreadableFiles, wanted)
		}
		if visit == nil {
			continue
		}
		if err := visit(result.add, result.restated); err != nil {
			return nil, err
		}
	}
	return report, nil
}

func (r *Report) add(file *result, maxListed int) {
	if len(file.falsehoods) > 0 {
		r.FalseFiles++
		r.FalseStatistics += int64(len(file.falsehoods))
		listed := min(len(file.falsehoods), maxListed-len(r.False))
		r.False = append(r.False, file.falsehoods[:listed]...)
	}
	if file.restated != "" {
		r.Restated++
	}
	if file.incomplete {
		r.IncompleteFiles++
		if len(r.Incomplete) < maxListed {
			r.Incomplete = append(r.Incomplete, file.add.Path)
		}
	}
	if file.failure == nil {
		r.Checked++
		r.Rows += file.rows
		return
	}
	r.UnreadableFiles++
	if len(r.Unreadable) < maxListed {
		r.Unreadable = append(r.Unreadable, *file.failure)
	}
}

// asStored returns the schema of a snapshot with plain strings in place of the data columns of type char(n), and these
// fields. The engine ignores their bounds, because it pads the values. Other readers compare them as they are stored.
func asStored(s *deltalog.Snapshot) (table *schema.Table, padded map[*schema.Field]bool, err error) {
	if _, err := s.Table(); err != nil { // its error says what is damaged
		return nil, nil, err
	}
	m := s.Metadata
	if table, err = schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration); err != nil {
		return nil, nil, err
	}
	padded = map[*schema.Field]bool{}
	for _, c := range dataColumns(table, nil) {
		if c.Field.Char > 0 {
			c.Field.Char = 0
			padded[c.Field] = true
		}
	}
	return table, padded, nil
}

// dataColumns returns the chosen columns and all fields below them. It leaves out partition columns, whose values come
// from the log, so that no row can contradict them.
func dataColumns(table *schema.Table, chosen []*schema.Column) (columns []*schema.Column) {
	var walk func(parent []string, fields []*schema.Field, all bool)
	walk = func(parent []string, fields []*schema.Field, all bool) {
		for _, f := range fields {
			c, err := table.Lookup(append(slices.Clone(parent), f.Name)...)
			if err != nil || c.Partition { // on error, two names differ only in case, and no query can use either
				continue
			}
			samePath := func(other *schema.Column) bool { return slices.Equal(other.Path, c.Path) }
			wanted := all || slices.ContainsFunc(chosen, samePath)
			if wanted {
				columns = append(columns, c)
			}
			if f.Type.Kind == schema.Struct {
				walk(c.Path, f.Type.Nested.Fields, wanted)
			}
		}
	}
	walk(nil, table.Fields, chosen == nil)
	return columns
}
