package rowbuild

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/schema"
)

// Options are those fields of records.JSONOptions that concern single values. They have no defaults here.
type Options struct {
	AddColumns         bool
	CheckName          func(name string) error
	CheckZeros         func(column arrow.Field) error
	IgnoreUnknown      bool
	IgnoreUnknownNulls bool
	Unchecked          bool
	Zone               *time.Location
	EpochUnit          time.Duration
	TruncateTimes      bool
	MaxLineBytes       int
	MaxColumns         int

	// LiteralsAsText lets a string that isn't inferred take a number or a boolean of JSON, as it is written. Only the
	// command has it.
	LiteralsAsText bool
}

// A Builder collects rows. It appends JSON values to columns in one pass, and allocates nothing for most of them.
//
// Its methods take a text and the position of a value in it, and return the position after the value. After a fault,
// the columns have parts of a row.
type Builder struct {
	Options   Options
	Root      *Column
	Discarded int64 // the sizes of all rows that Discard has dropped

	optional []optionalColumn
	scratch  []byte       // the last string that had escapes
	onKey    func([]byte) // see WatchKeys; may be nil

	depth int      // of the value that is being read
	work  int      // values since the last check of the size
	moved int64    // bytes that nesting has moved in the current variant
	added int      // columns and fields that were inferred
	undo  []func() // takes back what the current row has inferred
}

// NewBuilder returns a parser for rows with the given columns.
func NewBuilder(fields []*schema.Field, o Options) *Builder {
	p := &Builder{Options: o, Root: newRoot(fields)}
	if o.Unchecked {
		p.Root.dropRules()
	}
	for _, c := range p.Root.Children {
		c.setOutermost(c)
		if m := c.Field.Metadata; m.FindKey("delta.generationExpression") >= 0 || m.FindKey("CURRENT_DEFAULT") >= 0 {
			p.MakeOptional(c)
		}
	}
	return p
}

// MakeOptional leaves a column out of the batches whose lines lack it.
func (p *Builder) MakeOptional(c *Column) {
	p.optional = append(p.optional, optionalColumn{Column: c})
}

// tryRow calls add, and takes back its values, columns and types if it fails.
func (p *Builder) tryRow(add func() *Fault) *Fault {
	rows := p.Root.Len
	p.undo = p.undo[:0]
	f := add()
	if f != nil {
		p.Root.Truncate(rows)
		for _, undo := range slices.Backward(p.undo) {
			undo()
		}
	}
	return f
}

// Schema returns the columns so far. It makes the types of new ones final.
func (p *Builder) Schema() *arrow.Schema {
	p.settle()
	return arrow.NewSchema(arrowFields(p.Root.typed()), nil)
}

// Flush returns the rows since the last call, and makes the types of new columns final. mem may be nil. The caller
// releases the result.
func (p *Builder) Flush(mem memory.Allocator) arrow.RecordBatch {
	p.settle()
	columns := p.Root.typed()
	for _, c := range p.optional {
		if c.absent && p.Root.Len > 0 {
			columns = slices.DeleteFunc(columns, func(other *Column) bool { return other == c.Column })
		}
	}
	defer p.Root.Truncate(0)
	return newBatch(columns, p.Root.Len, mem)
}

// Discard drops the rows, and leaves the types of new columns open.
func (p *Builder) Discard() {
	p.Root.rememberIntegers()
	p.Discarded += int64(p.Root.Size())
	p.Root.Truncate(0)
}

// An optionalColumn gets its values elsewhere if rows lack it, such as from its default.
type optionalColumn struct {
	*Column
	absent bool // the rows of this batch lack it
}

// checkSize bounds the memory of a batch, which NULLs can make far larger than its text. work is how many values were
// just added. The check looks at all columns, so it is made only now and then.
func (p *Builder) checkSize(work int) *Fault {
	p.work += work
	if p.work < 1024 || p.Options.MaxLineBytes == 0 { // structs have no limit
		return nil
	}
	p.work = 0
	if limit := max(4*p.Options.MaxLineBytes, 128<<20); p.Root.Size() > limit {
		f := Faultf("the row takes more memory than the limit of %d MiB, which MaxLineBytes raises", limit>>20)
		f.Full = p.Root.Len > 0
		return f
	}
	return nil
}
