package conflict

import (
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// CompileReads returns the program by which checks compare reads with the files of a table. It keeps every file that
// one of the reads may cover, and fails if a read can't be parsed or bound. env is as Transaction.Env.
//
// A read may have two meanings: see [predicate.BothQuotings], [predicate.BothCoercions] and
// [predicate.BothOptimizations]. The program then covers both, and never has the verdict All.
func CompileReads(
	metadata *action.Metadata, env predicate.Env, reads []Read, o vectorized.Options,
) (*vectorized.Program, error) {
	p := defaultChecker.newProbe(&Transaction{Reads: reads, Env: env}, metadata, o)
	if err := p.compileError(); err != nil {
		return nil, err
	}
	return p.stats.Program, nil
}

// A parsedRead has the expression of a read, or why there is none.
type parsedRead struct {
	written predicate.Expr
	// expr is TRUE for all rows that the transaction may have matched. It is written, unless that has several meanings.
	// It only serves to choose files and to find conflicts: a delete must not remove more rows than written matches.
	expr predicate.Expr
	err  error
}

// parse decides what a read means for a table. Every check and every selection of files by a Read goes through here.
func (r Read) parse(table *schema.Table, env predicate.Env) parsedRead {
	written, err := r.Expr, r.err
	switch {
	case err != nil:
	case written == nil:
		written, err = predicate.Parse(r.SQL, predicate.ParseOptions{})
	case r.prepared != nil:
		err = r.prepared.checkTable(table)
	}
	if err != nil {
		return parsedRead{err: err}
	}
	e := written
	if r.prepared == nil || r.prepared.table != table { // otherwise Prepare has rejected ambiguous quotes
		e = predicate.BothQuotings(e, table, env)
	}
	if r.batch {
		e = predicate.BothCoercions(e, table, env)
	}
	return parsedRead{written: written, expr: predicate.BothOptimizations(e, table, env)}
}

// isWidened reports whether the read has several meanings.
func (r parsedRead) isWidened() bool { return r.expr != r.written }

// bind binds the read to a table. If the read can't be parsed, the filter has only that error.
func (r parsedRead) bind(table *schema.Table, env predicate.Env) *predicate.Filter {
	if r.err != nil {
		return &predicate.Filter{Err: r.err}
	}
	return predicate.BindFilter(r.expr, table, env)
}

// mistake returns the first error in the reads that their author has to correct.
func (p *probe) mistake() error {
	for i, parsed := range p.parsed {
		if !parsed.isWidened() {
			continue
		}
		if err := predicate.CheckQuotes(parsed.written, p.table); err != nil {
			return p.readError(i, err)
		}
	}
	return p.compileError()
}

// compileError explains why the reads have no program. It returns nil if they have one.
func (p *probe) compileError() error {
	if p.failure == nil {
		return nil
	}
	for i := range p.parsed {
		if err := p.filter(i).Err; err != nil {
			return p.readError(i, err)
		}
	}
	return fmt.Errorf("the reads can't be compared with the table: %w", p.failure)
}

func (p *probe) readError(read int, err error) error {
	return fmt.Errorf("read %d, %s: %w", read, quoteShort(p.text(read)), err)
}
