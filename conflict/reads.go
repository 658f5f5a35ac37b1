package conflict

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A probe asks which of a winner's added files a transaction's reads may have seen. These are the files for which P_i
// AND D_i may be TRUE for some read i. P_i are the read's conjuncts over partition columns, and D_i are the others. A
// probe is safe for concurrent use. It computes only what a check turns out to need.
//
//	Read ─ parse ─┬─ a template, or the program of a prepared read ──► stats, without binding
//	              └─ BindAll ─┬─ reads of one shape, as a batch ────► stats: P_i AND D_i
//	                          ├─ other reads, as wholes ────────────► the same; both also for rows in mode Exact
//	                          └─ conjunct by conjunct ─┬─ off: P_i, only for mode Off and if statistics fail
//	                                                   └─ the conjuncts that exclude no file, for messages
type probe struct {
	checker *Checker
	txn     *Transaction
	options vectorized.Options // for stats
	table   *schema.Table      // nil if there is no table, or its schema can't be read
	// templates is nil if the reads may use an alias. It changes what names mean, and neither templates nor prepared
	// reads know it.
	templates   *vectorized.Templates
	partitioned bool
	parsed      []parsedRead // for each read; empty if table is nil

	// stats asks for P_i AND D_i. If it is nil in a mode other than Off, failure is the reason.
	stats   *question
	failure error

	bindings  lazy[*predicate.Alternatives]
	fallible  lazy[[]*fallible]
	opaque    lazy[bool]
	partition lazy[*question]
	rows      lazy[*rows.Matcher]

	// Memory for parsed and stats in the most common case.
	onlyRead  [1]parsedRead
	templated question
}

// A lazy is a value that is computed when it is first needed. Unlike [sync.OnceValues], it allocates nothing.
type lazy[T any] struct {
	once  sync.Once
	value T
	err   error
}

// get returns the result of the first call's compute. A panic is an error.
func (l *lazy[T]) get(compute func() (T, error)) (T, error) {
	l.once.Do(func() {
		defer host.Recover(&l.err)
		l.value, l.err = compute()
	})
	return l.value, l.err
}

// A question is a compiled program, with what may save running it.
type question struct {
	*vectorized.Program
	key   layoutKey
	loose int // the first read that every file may match, so that no batch has to be decoded; -1 if there is none

	infallible bool // it is known that no conjunct raises an error, for any partition
}

// programOptions returns the options for the programs of a check.
func (c *Checker) programOptions() vectorized.Options {
	return vectorized.Options{Workers: c.o.Workers}
}

func (c *Checker) newQuestion(reads []*predicate.Predicate) (*question, error) {
	program, err := vectorized.Compile(reads, c.programOptions())
	if err != nil {
		return nil, err
	}
	return new(c.questionOf(program)), nil
}

func (c *Checker) questionOf(program *vectorized.Program) question {
	return question{Program: program, key: keyOf(program.Layout(), c.colstats()), loose: program.Unfiltered()}
}

// errNoTable is the failure for a transaction that creates a table from a query: it has read nothing of the table.
var errNoTable = errors.New("there was no table to read")

// newProbe prepares a transaction's reads for a table's metadata; m is nil if there is no table. newProbe doesn't fail
// if a read cannot be bound: the probe then asks for less (invariant 2).
func (c *Checker) newProbe(t *Transaction, m *action.Metadata, o vectorized.Options) *probe {
	p := &probe{checker: c, txn: t, options: o}
	p.stats, p.failure = p.compile(m)
	return p
}

// compile parses the reads, and returns the question for statistics. In mode Off it only looks for errors.
func (p *probe) compile(m *action.Metadata) (_ *question, err error) {
	defer host.Recover(&err)
	if m == nil {
		return nil, errNoTable
	}
	p.partitioned = len(m.PartitionColumns) > 0
	s, err := schemaOf(m)
	if err != nil {
		return nil, err
	}
	parsed := slices.Grow(p.onlyRead[:0], len(p.txn.Reads))
	env := p.txn.env()
	for _, r := range p.txn.Reads {
		parsed = append(parsed, r.parse(s.table, env))
	}
	if slices.ContainsFunc(parsed, parsedRead.isWidened) { // all rows may match in only one of the meanings
		p.options.Verdicts = false
	}
	p.table, p.parsed = s.table, parsed
	if p.txn.Env.Alias == "" {
		p.templates = s.templates
	}
	c := p.checker
	if len(parsed) != 1 || parsed[0].err != nil || p.templates == nil || c.o.Mode == Off {
		return p.bindAndCompile()
	}
	if program := s.templates.Compile(parsed[0].expr, p.options); program != nil {
		p.templated = c.questionOf(program)
		p.templated.infallible = true
		return &p.templated, nil
	}
	if read := p.txn.Reads[0]; read.isConstant() {
		return read.prepared.question(p)
	}
	return p.bindAndCompile()
}

// bindAndCompile is compile for any reads.
func (p *probe) bindAndCompile() (*question, error) {
	all, err := p.complete()
	if err != nil {
		return nil, err
	}
	if p.checker.o.Mode == Off {
		return nil, nil
	}
	program, err := vectorized.CompileAll(all, p.options)
	if err != nil {
		return nil, err
	}
	return new(p.checker.questionOf(program)), nil
}

// complete returns the bound reads, or the error of the first one that can't be parsed or bound.
func (p *probe) complete() (*predicate.Alternatives, error) {
	all, err := p.alternatives()
	if err != nil {
		return nil, err
	}
	if all.Err != nil || slices.ContainsFunc(p.parsed, func(r parsedRead) bool { return r.err != nil }) {
		_, err := p.bound()
		return nil, err
	}
	return all, nil
}

// hasOpaque reports whether a part of some read can't be evaluated, or may have another result each time.
func (p *probe) hasOpaque() (bool, error) {
	return p.opaque.get(func() (bool, error) {
		all, err := p.complete()
		if err != nil {
			return true, err
		}
		return slices.ContainsFunc(all.Groups, func(g predicate.Group) bool {
			return opaque(g.Predicate.Root) || !g.Predicate.Deterministic()
		}), nil
	})
}

// alternatives returns the bound reads, with TRUE in place of one that can't be parsed. There are none if the table is
// unknown.
func (p *probe) alternatives() (*predicate.Alternatives, error) {
	return p.bindings.get(func() (*predicate.Alternatives, error) {
		env := p.txn.env()
		env.Joined = p.joined()
		reads := make([]predicate.Expr, len(p.parsed))
		for i, r := range p.parsed {
			reads[i] = r.expr
			if r.err != nil {
				reads[i] = predicate.Lit(true)
			}
		}
		return predicate.BindAll(reads, p.table, env), nil
	})
}

// filters returns each read, bound by itself. A read with a syntax error has no conjuncts. The list is empty if the
// table is unknown, or if binding panics.
func (p *probe) filters() (filters []*predicate.Filter, err error) {
	if _, err := p.alternatives(); err != nil {
		return nil, err
	}
	for i := range p.parsed {
		filters = append(filters, p.filter(i))
	}
	return filters, nil
}

// filter returns a read, bound by itself. It has no conjuncts if nothing could be bound.
func (p *probe) filter(read int) (f *predicate.Filter) {
	all, err := p.alternatives()
	switch {
	case err != nil || read >= len(p.parsed):
		return &predicate.Filter{}
	case p.parsed[read].err != nil:
		return &predicate.Filter{Err: p.parsed[read].err}
	}
	defer func() {
		if err != nil {
			f = &predicate.Filter{Err: err}
		}
	}()
	defer host.Recover(&err)
	return all.Read(read)
}

// joined reports whether a qualified name that the table lacks is a column of another table, rather than a mistake.
func (p *probe) joined() bool { return p.txn.Env.Joined || !p.checker.strict }

// bound returns the reads as wholes, and the first error. A read that cannot be bound is nil.
func (p *probe) bound() ([]*predicate.Predicate, error) {
	filters, err := p.filters()
	bound := make([]*predicate.Predicate, len(filters))
	for i, f := range filters {
		bound[i] = f.Whole
		if err == nil {
			err = f.Err
		}
	}
	return bound, err
}

// text returns the SQL of a read, for messages.
func (p *probe) text(read int) string { return p.txn.Reads[read].brief() }

// partitionParts returns the partition predicate of each filter; a nil one keeps every file.
func (p *probe) partitionParts(filters []*predicate.Filter) []*predicate.Predicate {
	list := make([]*predicate.Predicate, len(filters))
	for i, f := range filters {
		if p.partitioned {
			list[i] = p.txn.partitionPart(f)
		}
	}
	return list
}

// off returns the question for the P_i alone, which is Delta's answer. It is nil if they cannot be asked for; then
// every file counts (invariant 1). It is a second compilation because the P_i are not the partition conjuncts of stats:
// Delta doesn't combine the conjuncts of a read as Spark's optimizer does.
func (p *probe) off() *question {
	q, _ := p.partition.get(func() (*question, error) {
		filters, err := p.filters()
		if err != nil {
			return nil, err
		}
		parts := p.partitionParts(filters)
		for i, f := range filters {
			// A batch stands for a read per row. Each has its own P_i, even if the rows were written out as one OR.
			if p.partitioned && p.txn.Reads[i].batch && f.Whole != nil {
				parts[i] = f.Whole.OfPartition()
			}
		}
		return p.checker.newQuestion(parts)
	})
	return q
}

// matcher returns the matcher for the rows of files, which mode Exact uses.
func (p *probe) matcher() (*rows.Matcher, error) {
	return p.rows.get(func() (*rows.Matcher, error) {
		c := p.checker
		o := rows.Options{Allocator: c.o.Memory, Zone: c.o.PartitionZone, Limits: c.o.Limits, AnyReader: true}
		if p.stats != nil {
			o.Program = p.stats.Program
		}
		all, err := p.complete()
		if err != nil {
			return nil, err
		}
		return rows.CompileAll(all, o)
	})
}

// clockSlack is the largest assumed difference between the clocks of two machines, and between the start of a query and
// that of its transaction.
const clockSlack = time.Hour

// maxMillis is a time in the year 5138. A greater ReadTimestamp is in another unit than milliseconds, and says nothing.
const maxMillis = 1e14

// env returns the environment in which the reads were evaluated, as far as it is known. If the caller doesn't specify
// when the query ran, it ran at some time between the version that it read and now, so current_date() may be yesterday.
func (t *Transaction) env() predicate.Env {
	env := t.Env
	env.Joined = true
	if env.Now.IsZero() && t.ReadTimestamp != nil && *t.ReadTimestamp < maxMillis {
		began := *t.ReadTimestamp
		if t.CommitInfo != nil && t.CommitInfo.Timestamp() != nil { // of a recorded transaction, by another clock
			began = min(began, *t.CommitInfo.Timestamp())
		}
		env.Since, env.Now = time.UnixMilli(began).Add(-clockSlack), time.Now().Add(clockSlack)
	}
	return env
}

// partitionPart returns the partition predicate that Delta's own check derives from a read, or nil if there is none.
// Delta takes the conjuncts one by one, except for those of a query. Conjuncts that cannot be bound may be TRUE for any
// file and are left out.
func (t *Transaction) partitionPart(f *predicate.Filter) *predicate.Predicate {
	if f.Whole != nil && t.scans() {
		return t.ofPartition(f.Whole)
	}
	var one *predicate.Predicate
	var bound []predicate.Expr
	for _, conjunct := range f.Conjuncts() {
		if conjunct.Err == nil {
			one = conjunct.Bound
			bound = append(bound, one.Root)
		}
	}
	if one == nil {
		return nil
	}
	return t.ofPartition(&predicate.Predicate{Root: predicate.AllOf(bound...), Table: one.Table, Env: one.Env})
}

// lacksReadFiles reports whether the transaction has predicates, but doesn't say which files they chose. A nil
// ReadFiles is a zero value, and must not prove that no winner deleted a row that was read.
func (t *Transaction) lacksReadFiles() bool {
	return len(t.Reads) > 0 && t.ReadFiles == nil && !t.ReadWholeTable
}

// inferReadFiles counts as read every file that a winner removes and that the loser's predicates may have chosen. The
// log has the statistics of these files at the read version. If that version can't be read, the winner's removes
// decide, which usually have no more than partition values.
func (c *Checker) inferReadFiles(ctx context.Context, t *candidate, w *winner) error {
	if len(w.Removes) == 0 || t.read.inferred || !t.txn.lacksReadFiles() {
		return nil
	}
	p := t.probe(c)
	q := p.stats                      // nil if the reads exclude no file
	if q == nil && p.failure == nil { // mode Off: Delta chooses the files to read by statistics, too
		bound, _ := p.bound()
		q, _ = c.newQuestion(bound)
	}
	if q != nil && t.bound == t.txn.Metadata && c.inferFromLog(ctx, t, q) == nil {
		t.read.inferred = true
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// Only these options lift a conflict over a file that was just read. Without them, the first such file decides.
	lifts := c.o.RemovedRows || c.o.Rearranged || c.o.Compaction
	for r := range w.keptRemoves(ctx, q, c.colstats()) {
		file := &ReadFile{Path: r.Path, PartitionValues: r.PartitionValues, DeletionVector: r.DeletionVector.UniqueID()}
		if t.countRemovedAsRead(file) && !lifts {
			break
		}
	}
	return ctx.Err()
}

// inferFromLog counts as read the files of the read version that a question keeps.
func (c *Checker) inferFromLog(ctx context.Context, t *candidate, q *question) error {
	began := time.Now()
	s, err := c.snapshotAt(ctx, t.txn.ReadVersion)
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	defer c.reportScan(ctx, s.Version, reasonReadFiles, began)
	paths, err := fileindex.ScanPaths(ctx, s, q.Program, c.colstats())
	if err != nil {
		return err
	}
	for _, path := range paths {
		t.countAsRead(&ReadFile{Path: path})
	}
	return nil
}

// countAsRead adds a file to the read files, unless the transaction depends on it already. It reports whether
// it did.
func (t *candidate) countAsRead(f *ReadFile) bool {
	file := dataFileOf(f.Path)
	if t.knows(file) {
		return false
	}
	put(&t.read.files, file, f)
	return true
}

// countRemovedAsRead is like countAsRead for a file whose path comes from a winner's remove. The log may spell that
// path in another way. The winner has then doubled the file's rows, so no check by rows may lift a conflict over it.
func (t *candidate) countRemovedAsRead(f *ReadFile) bool {
	isNew := t.countAsRead(f)
	if isNew && !strays.HasOneSpelling(f.Path) {
		put(&t.read.split, dataFileOf(f.Path), true)
	}
	return isNew
}
