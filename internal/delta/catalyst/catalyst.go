package catalyst

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Reading has all meanings of a printed predicate.
type Reading struct {
	Conjuncts []predicate.Expr // TRUE wherever some meaning is
	Doubts    []string         // the parts that have several meanings, or can't be read
	NeedsZone bool             // some of the doubts are due to the unknown zone of the session

	Merge bool     // it has columns of another table, which Conjuncts leave out
	Keys  []string // the columns that must equal the other table's columns of the same name
	// Assumed has the columns that count as the table's, although they may be those of a MERGE's source.
	Assumed []string
}

// isExact reports whether the conjuncts are the only meaning of the text.
func (r *Reading) isExact() bool { return !r.Merge && len(r.Doubts) == 0 }

// Cover reads the printed conjuncts of a predicate, for a job whose reads must not be underestimated. env.Zone is the
// zone of the job's session, or nil if that is unknown. It fails if the table has none of the columns.
func Cover(printed []string, table *schema.Table, env predicate.Env) (*Reading, error) {
	if !slices.ContainsFunc(printed, func(text string) bool { return namesColumn(text, table) }) {
		return nil, fmt.Errorf("%.200s is neither SQL nor a printed condition on columns of the table",
			strings.Join(printed, " AND "))
	}
	return read(printed, table, env, false), nil
}

// CoverMerge is like [Cover] for a predicate that is known to be the condition of a MERGE.
func CoverMerge(printed []string, table *schema.Table, env predicate.Env) *Reading {
	return read(printed, table, env, true)
}

// Exact is like [Cover], for a predicate that chooses the rows to change or to return. It fails unless the text has
// exactly one meaning.
func Exact(printed []string, table *schema.Table, env predicate.Env) (predicate.Expr, error) {
	r, err := Cover(printed, table, env)
	switch {
	case err != nil:
		return nil, err
	case r.isExact():
		return predicate.AllOf(r.Conjuncts...), nil
	case r.Merge:
		return nil, errors.New("the condition seems to have a column of another table: write it as SQL, " +
			"without the ids and with quotes around strings, such as site = 'a'")
	}
	refusal := fmt.Sprintf("%.200s may have several meanings, because Spark prints constants without their quotes, "+
		"types and zones: write it as SQL, without the ids", r.Doubts[0])
	if r.NeedsZone {
		return nil, fmt.Errorf("%s, such as ts < TIMESTAMP '2026-01-31 12:00:00+01:00', or %w", refusal, ErrNeedsZone)
	}
	return nil, fmt.Errorf("%s, such as site IN ('a', 'b')", refusal)
}

// ErrNeedsZone matches an error of [Exact] about a text that depends on the unknown zone. It ends the message.
var ErrNeedsZone = errors.New("name the time zone in which Spark printed it")

// namesColumn reports whether a text has a column of the table with an id.
func namesColumn(text string, table *schema.Table) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(table.Fields, func(f *schema.Field) bool {
		return strings.Contains(text, strings.ToLower(f.Name)+"#")
	})
}

func read(printed []string, table *schema.Table, env predicate.Env, isMerge bool) *Reading {
	r := &reader{Reading: &Reading{}, table: table, env: env}
	if len(printed) == 1 && !isMerge {
		if e := edited(printed[0], table); e != nil && r.isValid(e) {
			return &Reading{Conjuncts: []predicate.Expr{e}}
		}
	}
	var conjuncts []*node
	for _, text := range printed {
		conjuncts = parse(text, table).operands(conjuncts, "AND")
	}
	j := newJoin(conjuncts)
	r.Merge = isMerge || j.hasSource
	r.Keys = j.keys
	for _, n := range conjuncts {
		if r.Merge && !j.isOfTarget(n) {
			continue
		}
		if r.Merge || j.comparesColumns {
			r.Assumed = j.addUnproven(r.Assumed, n)
		}
		if c := r.condition(n); c.wide != always {
			r.Conjuncts = append(r.Conjuncts, c.wide)
		}
	}
	return r.Reading
}
