package vectorized

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
)

// A Verdict is what is proven about the live rows of a file: none match, all match, or nothing.
type Verdict uint8

// These are the verdicts. The zero value proves nothing.
const (
	Some Verdict = iota // rows may match; nothing is proven
	None                // no live row matches
	// All means that every live row matches, if the file's statistics are true. They come from the file's writer, and
	// some writers log false ones. Unless partition values alone prove the match, let the file confirm it before you
	// delete rows: by its footer, or by the rows themselves.
	All
)

func (v Verdict) String() string { return [...]string{Some: "Some", None: "None", All: "All"}[v] }

// Options control how a program is compiled and run. The zero value works.
type Options struct {
	Workers int // number of batches that First and Scan evaluate in parallel; 0 means GOMAXPROCS
	// Verdicts enables proofs for the verdict All, which may need more columns. Without it, no verdict is All.
	Verdicts bool
	// Reference evaluates file by file with the slow scalar evaluator. It is the reference for tests of the kernels.
	Reference bool
}

// errNoReads makes the caller distinguish between reading nothing and reading the whole table.
var errNoReads = errors.New("no reads to compile")

// A PanicError reports a panic in this package or in a source. It is a bug, and means that nothing is proven.
type PanicError struct {
	Value any
	Stack []byte
}

func (e *PanicError) Error() string { return fmt.Sprintf("panic: %v", e.Value) }

func recoverTo(err *error) {
	if v := recover(); v != nil {
		*err = &PanicError{Value: v, Stack: debug.Stack()}
	}
}

// A Program is a compiled OR of reads. It is immutable and safe for concurrent use.
type Program struct {
	options Options
	layout  *colstats.Layout
	types   []arrow.DataType // types of the bounds, by demand; nil for types without bounds
	numbers []int            // numbers of the columns in the compiler, by demand. Plan nodes refer to these numbers
	width   int              // one more than the largest number of a column
	nodes   []*planNode      // immutable, so programs share them
	reads   []read

	partition int32 // plan node: the partition predicate of some read may be TRUE
	may       int32 // plan node: some read may be TRUE
	partial   int32 // plan node: the OR of the reads may be FALSE or NULL; the constant always without Options.Verdicts

	unusable      func() []Unusable // computed when first called
	partitionOnly func() *Program   // computed when first called; nil in a program from a template
}

// A read has the parts of the program for one read, or for a group of reads of one shape.
type read struct {
	first           int                  // number of the read, or of the group's first read
	members         []int32              // of a group: the read of each row; otherwise nil
	rows            *node                // of a group: its batch; nil if all members have the same result
	partition, data int32                // plan nodes for the two halves
	columns         []int                // numbers of the columns of both halves, as far as the layout has them
	exact           *predicate.Predicate // partition half, or nil
}

// Compile compiles the reads of one transaction. A file may match if some read may match it. All reads must be bound to
// the same table. A nil read reads the whole table, and no reads at all are an error. An error proves nothing.
func Compile(reads []*predicate.Predicate, o Options) (p *Program, err error) {
	defer recoverTo(&err)
	return CompileAll(predicate.Gather(reads), o)
}

// CompileAll is like [Compile], for the result of [predicate.BindAll]. That is faster for many reads.
func CompileAll(reads *predicate.Alternatives, o Options) (p *Program, err error) {
	defer recoverTo(&err)
	if reads.Len() == 0 {
		return nil, errNoReads
	}
	if reads.Err != nil {
		return nil, reads.Err
	}
	c := newCompiler()
	c.table, c.given = reads.Table, reads
	for _, g := range reads.Groups {
		c.add(g)
	}
	p = c.program(o, wholeReads)
	p.unusable = sync.OnceValue(c.unusable)
	p.partitionOnly = sync.OnceValue(func() *Program {
		only := c.partitions(o)
		only.unusable, only.partitionOnly = p.unusable, func() *Program { return only }
		return only
	})
	return p, nil
}

// partitions returns the program for the partition halves of the reads. If making it fails, every file may match
// (invariant 1).
func (c *compiler) partitions(o Options) (p *Program) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer func() {
		if recover() != nil {
			whole := newCompiler()
			whole.add(predicate.Group{})
			p = whole.program(o, partitionHalves)
		}
	}()
	return c.program(o, partitionHalves)
}

// Layout returns the layout that batches for this program need. The caller must not modify it.
func (p *Program) Layout() *colstats.Layout { return p.layout }

// MatchesAll reports whether every file may match, whatever its statistics. Then there is no need to decode any
// batches.
func (p *Program) MatchesAll() bool { return p.may == always }

// Unfiltered returns the first read that every file may match, whatever its statistics, or -1 if there is none.
func (p *Program) Unfiltered() int {
	for _, r := range p.reads {
		if r.partition == always && r.data == always {
			return r.first
		}
	}
	return -1
}

// PartitionOnly returns a program that checks only the partition predicates of the reads, like Delta without data
// skipping.
func (p *Program) PartitionOnly() *Program {
	if p.partitionOnly == nil {
		return p.withoutData()
	}
	return p.partitionOnly()
}

// A Result has one bit per file of a batch, LSB first, in (n+63)/64 words. Bits past the last file are zero.
type Result struct {
	Partition []uint64 // the partition of the file may match some read
	May       []uint64 // the file may match some read; a subset of Partition
	All       []uint64 // every live row of the file matches; a subset of May. Nil without Options.Verdicts
}

// Verdict returns the verdict for file i. It is never All without Options.Verdicts.
func (r Result) Verdict(i int) Verdict {
	switch {
	case !colstats.IsSet(r.May, i):
		return None
	case colstats.IsSet(r.All, i):
		return All
	}
	return Some
}

// Eval evaluates a batch. The batch must have the layout of the program. The result belongs to s and is valid until s
// is used again. An error proves nothing: callers must treat every file of the batch as a match.
func (p *Program) Eval(b *colstats.Batch, s *Scratch) (result Result, err error) {
	return p.eval(b, s, everyZone)
}

// eval is like Eval, but evaluates only the given zones. Files in other zones must not match.
func (p *Program) eval(b *colstats.Batch, s *Scratch, zones uint64) (result Result, err error) {
	defer recoverTo(&err)
	if err := s.run.start(p, b); err != nil {
		return Result{}, err
	}
	r := &s.run
	words := (r.n + 63) / 64
	s.partition, s.may = grow(s.partition, words), grow(s.may, words)
	if p.options.Verdicts {
		result.All = grow(s.all, words)
		s.all = result.All
	}
	for files, ok := r.next(chunkFiles); ok; files, ok = r.next(chunkFiles) {
		partition, may := window(s.partition, r.lo, r.hi), window(s.may, r.lo, r.hi)
		if err := r.partitions(partition, files); err != nil {
			return Result{}, err
		}
		if zones>>(r.lo/colstats.ZoneLen)&1 == 0 {
			clear(may)
		} else {
			r.survivors(may, partition)
		}
		if result.All != nil {
			all := window(result.All, r.lo, r.hi)
			r.answer(all, p.partial, may)
			for w := range all {
				all[w] = may[w] &^ all[w]
			}
		}
	}
	result.Partition, result.May = s.partition, s.may
	return result, nil
}

// EvalEach is like [Program.Eval], but evaluates each read separately. It sets dst[i] to the files that read i may
// match, one bit per file. dst must have one bitmap per read. The bitmaps may be nil; they are reused if they are large
// enough.
func (p *Program) EvalEach(dst [][]uint64, b *colstats.Batch, s *Scratch) (err error) {
	defer recoverTo(&err)
	if err := s.run.start(p, b); err != nil {
		return err
	}
	if n := p.numReads(); len(dst) < n {
		return fmt.Errorf("dst has %d bitmaps for %d reads: pass one for each read", len(dst), n)
	}
	r := &s.run
	words := (r.n + 63) / 64
	s.partition = grow(s.partition, words)
	for _, read := range p.reads {
		dst[read.first] = grow(dst[read.first], words)
		for i, member := range read.members {
			if i == 0 || member != read.members[i-1] {
				dst[member] = grow(dst[member], words)
				clear(dst[member])
			}
		}
	}
	for files, ok := r.next(chunkFiles); ok; files, ok = r.next(chunkFiles) {
		partition := window(s.partition, r.lo, r.hi)
		// Checks the partition predicates of all reads for errors.
		if err := r.partitions(partition, files); err != nil {
			return err
		}
		for i := range p.reads {
			read := &p.reads[i]
			r.answer(partition, read.partition, files)
			r.answer(window(dst[read.first], r.lo, r.hi), read.data, partition)
			r.distribute(dst, read)
		}
	}
	return nil
}

// numReads returns the number of reads that the program was compiled from.
func (p *Program) numReads() (n int) {
	for _, r := range p.reads {
		n = max(n, r.first+1)
		if len(r.members) > 0 {
			n = max(n, int(slices.Max(r.members))+1)
		}
	}
	return n
}

// grow returns a slice of n elements. It reuses s if s is large enough.
func grow[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

// Verdicts sets dst[i] to the verdict for file i. dst must hold b.Len() verdicts. After an error, all verdicts are
// Some.
func (p *Program) Verdicts(dst []Verdict, b *colstats.Batch, s *Scratch) (err error) {
	clear(dst)
	defer func() {
		if err != nil {
			clear(dst)
		}
	}()
	defer recoverTo(&err)
	r, err := p.Eval(b, s)
	if err != nil {
		return err
	}
	if len(dst) < b.Len() {
		return fmt.Errorf("dst has %d verdicts for %d files: pass one for each file", len(dst), b.Len())
	}
	for i := range b.Len() {
		dst[i] = r.Verdict(i)
	}
	return nil
}
