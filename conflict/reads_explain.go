package conflict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// explain says why the statistics program keeps one of the winner's files. It returns the reason and, as text, either
// what the file's statistics contain or the conjunct that is the cause.
func (p *probe) explain(w *winner, kept survivor, why vectorized.Reason) (reason Reason, ranges, conjunct string) {
	if conjunct, ok := p.useless(why.Read); ok {
		return PredicateNotUsable, "", abridged(conjunct)
	}
	reason = RangesOverlap
	var known []string
	for _, r := range why.Ranges {
		text := r.String()
		if !r.Bounded && !r.NoNull && !r.AllNull {
			if nulls, ok := w.nullCount(int(kept.index), r.Column); ok && nulls > 0 && !p.needsBounds(r.Column) {
				text = fmt.Sprintf("%s with a null count of %d", r.Column, nulls)
			} else {
				reason = StatisticsMissing
			}
		}
		known = append(known, text)
	}
	return reason, abridged(strings.Join(known, ", ")), ""
}

// maxQuotedBytes limits each text that a conflict quotes, because conflicts end up in logs.
const maxQuotedBytes = 2000

// abridged returns a text, or its beginning and an ellipsis if it is too long for a message.
func abridged(text string) string {
	if len(text) <= maxQuotedBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxQuotedBytes], "") + "…"
}

// brief returns the SQL of a read for a message.
func (r Read) brief() string {
	if r.Expr != nil {
		return abridged(predicate.Summary(r.Expr))
	}
	return abridged(r.SQL)
}

// NameRead makes a read the cause of a conflict.
func (c *Conflict) NameRead(index int, read Read) {
	c.Read = index
	c.Predicate = read.brief()
}

// nameOnlyRead is NameRead for a conflict over a file that was read. If there are several reads, it names none, because
// only the file's rows would show the right one.
func (c *Conflict) nameOnlyRead(reads []Read) {
	if len(reads) == 1 {
		c.NameRead(0, reads[0])
	}
}

// needsBounds reports whether the statistics program needs more of a column than where it is NULL.
func (p *probe) needsBounds(c *schema.Column) bool {
	return slices.ContainsFunc(p.stats.Layout().Demands, func(d colstats.Demand) bool {
		return d.Column == c && d.Bounds
	})
}

// nullCount returns the number of rows of the i-th added file that are NULL in a column. ok is false if the file's
// statistics don't have the exact number.
func (w *winner) nullCount(i int, c *schema.Column) (n int64, ok bool) {
	a, err := w.Add(i)
	if err != nil {
		return 0, false
	}
	return colstats.Statistics(a.Stats).NullCount(c.Physical...)
}

// useless reports whether no conjunct of a read excludes files by their values. It also returns one of the conjuncts.
func (p *probe) useless(read int) (conjunct string, ok bool) {
	// A conjunct that has a template can exclude files. That saves planning all conjuncts of all reads.
	hasTemplate := func(e predicate.Expr) bool { return p.templates.Compile(e, vectorized.Options{}) != nil }
	if p.templates != nil && slices.ContainsFunc(predicate.Conjuncts(p.parsed[read].expr), hasTemplate) {
		return "", false
	}
	if p.isUsableGroup(read) {
		return "", false
	}
	usable := p.usable(read)
	if slices.ContainsFunc(usable, func(asked *predicate.Predicate) bool {
		_, constant := asked.Root.(*predicate.Literal)
		return !constant && !opaque(asked.Root)
	}) {
		return "", false
	}
	if whole := p.filter(read).Whole; whole != nil {
		if asked := whole.Asked(); len(asked) > 0 {
			conjunct = asked[len(asked)-1].SQL
		}
	}
	return conjunct, true
}

// isUsableGroup reports whether a read is in a batch, and all its conjuncts can exclude files. That saves binding the
// read, which may have a long list.
func (p *probe) isUsableGroup(read int) bool {
	all, err := p.alternatives()
	has := func(g predicate.Group) bool { return slices.Contains(g.Reads, int32(read)) }
	return err == nil && slices.ContainsFunc(all.Groups, has) &&
		!slices.ContainsFunc(p.unusable(), func(u vectorized.Unusable) bool { return u.Read == read })
}

// usable returns the conjuncts of a read that can exclude files.
func (p *probe) usable(read int) (usable []*predicate.Predicate) {
	f := p.filter(read)
	if f.Whole == nil {
		for _, c := range f.Conjuncts() {
			if c.Err == nil {
				usable = append(usable, c.Bound)
			}
		}
		return usable
	}
	unusable := map[string]bool{}
	for _, u := range p.unusable() {
		if u.Read == read {
			unusable[u.Conjunct] = true
		}
	}
	for _, asked := range f.Whole.Asked() {
		if !unusable[asked.SQL] {
			usable = append(usable, asked)
		}
	}
	return usable
}

// unusable lists the conjuncts that exclude no file: those that the program cannot use, or, if there is no program,
// those that cannot be bound.
func (p *probe) unusable() (list []vectorized.Unusable) {
	if p.stats != nil {
		list = append(list, p.stats.Unusable()...)
		return list
	}
	filters, _ := p.filters() // none after a panic
	for i, f := range filters {
		conjuncts := f.Conjuncts()
		if len(conjuncts) == 0 { // a syntax error
			list = append(list, vectorized.Unusable{Read: i, Conjunct: p.text(i), Reason: f.Err.Error()})
		}
		for _, c := range conjuncts {
			if c.Err != nil {
				list = append(list, vectorized.Unusable{Read: i, Conjunct: c.Expr.String(), Reason: c.Err.Error()})
			}
		}
	}
	return list
}

// separating returns, for each read, the data columns of the conjuncts that can exclude files.
func (p *probe) separating() [][]*schema.Column {
	columns := make([][]*schema.Column, len(p.txn.Reads))
	for read := range columns {
		for _, conjunct := range p.usable(read) {
			for _, c := range conjunct.Columns() {
				if !c.Partition && !slices.Contains(columns[read], c) {
					columns[read] = append(columns[read], c)
				}
			}
		}
	}
	return columns
}

// opaque reports whether some part of an expression is not evaluated, such as a column of another table.
func opaque(e predicate.Expr) bool {
	if o, ok := e.(*predicate.Opaque); ok {
		_, _, ranged := o.Range()
		return !ranged
	}
	return slices.ContainsFunc(e.Children(), opaque)
}

// failureClass returns the class of a failure of skipping: Spark's error class if there is one, otherwise a Go type.
func failureClass(err error) string {
	if class := predicate.ErrorClass(err); class != "" {
		return class
	}
	return fmt.Sprintf("%T", err)
}
