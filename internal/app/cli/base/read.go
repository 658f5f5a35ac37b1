package base

import (
	"bufio"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ParseRead is like [ParseCondition], for what another job has read. It also takes the predicates of a table's history.
// The result may match more rows than the job did, so it must not select rows to print or to change.
func ParseRead(text string, table *schema.Table, env predicate.Env) (*Condition, error) {
	c, err := parseLogged(text, table, env)
	if c == nil && err == nil {
		c, err = conditionParser{table: table, env: env, printed: coverPrinted}.parse(text)
	}
	if err != nil {
		return nil, err
	}
	env = c.Env(env)
	env.Joined = true
	e := c.Expr
	if c.Operation == "MERGE" {
		e = withSource(e, table, env)
	}
	if ambiguous := predicate.CheckQuotes(e, table); ambiguous != nil {
		if _, err := predicate.Bind(e, table, env); err != nil { // the quotes are the likely cause
			return nil, ambiguous
		}
		e = predicate.BothQuotings(e, table, env)
	}
	if e != c.Expr {
		c.Expr = e
		c.Text = e.String()
		c.Widened = true
	}
	return c, nil
}

// parseLogged returns nil unless a text needs [history.ParseLogged].
func parseLogged(text string, table *schema.Table, env predicate.Env) (*Condition, error) {
	if len(text) > maxPastedBytes {
		return nil, nil
	}
	logged, err := history.ParseLogged(strings.TrimSpace(text), table, env)
	if logged == nil {
		return nil, err
	}
	return &Condition{Text: logged.Expr.String(), Expr: logged.Expr, Widened: true, Assumption: assumption(logged)}, nil
}

// coverPrinted reads the conjuncts that Spark has printed, with all their meanings.
func coverPrinted(printed []string, table *schema.Table, env predicate.Env) (*Condition, error) {
	r, err := catalyst.Cover(printed, table, env)
	if err != nil {
		return nil, err
	}
	var conjuncts []predicate.Expr
	for _, key := range r.Keys { // remedies name them. With <=> they exclude nothing, not even NULL
		conjuncts = append(conjuncts, predicate.EqNullSafe(predicate.Col(key), ofSource(key, table, env)))
	}
	e := predicate.AllOf(append(conjuncts, r.Conjuncts...)...)
	c := &Condition{Text: e.String(), Expr: e, Doubtful: len(r.Doubts) > 0, Assumption: printedAssumption(r)}
	c.Widened = r.Merge || c.Assumption != ""
	if r.Merge {
		c.Operation = "MERGE"
	}
	return c, nil
}

// printedAssumption returns the sentences that say how a printed predicate was read, or "".
func printedAssumption(r *catalyst.Reading) string {
	var sentences []string
	if len(r.Doubts) > 0 {
		sentences = append(sentences, fmt.Sprintf("The printed text %.200s may have several meanings, and all of them "+
			"count. For a narrower read, give the predicate as the job wrote it.", OnOneLine(r.Doubts[0])))
	}
	if r.NeedsZone {
		sentences = append(sentences, "Spark prints times in the zone of its session. To name it, add --zone NAME.")
	}
	if len(r.Assumed) > 0 {
		sentences = append(sentences, "These names were taken for columns of the table: "+strings.Join(r.Assumed, ", ")+
			". If one is a column of a MERGE's source, the answer may be wrong: give the statement instead.")
	}
	return strings.Join(sentences, " ")
}

// assumption returns the sentences that say how a logged predicate was read, or "".
func assumption(logged *history.Logged) string {
	switch {
	case logged.Cut:
		return "The predicate counts as a read of the whole table, because the log has only its beginning. Give it " +
			"as the job wrote it."
	case logged.Unreadable:
		return "The predicate counts as a read of the whole table, because its text from delta-rs may have several " +
			"meanings. Give it as the job wrote it."
	}
	return ""
}

// AddAssumption adds the condition's assumption to a list, unless it has none or the list has it.
func (c *Condition) AddAssumption(list []string) []string {
	if c.Assumption == "" || slices.Contains(list, c.Assumption) {
		return list
	}
	return append(list, c.Assumption)
}

// NoteAssumptions prints how predicates with several meanings were read.
func NoteAssumptions(w *bufio.Writer, list []string) {
	for _, text := range list {
		Wrap(w, 0, 0, text)
	}
}

// withSource qualifies the names in the condition of a MERGE that the table doesn't have: they are the source's. If
// there are none, it returns e itself.
func withSource(e predicate.Expr, table *schema.Table, env predicate.Env) predicate.Expr {
	if c, ok := e.(*predicate.Column); ok && len(c.Name) == 1 {
		_, err := predicate.BindValue(c, table, env)
		if strings.HasPrefix(predicate.ErrorClass(err), "UNRESOLVED_COLUMN") {
			return ofSource(c.Name[0], table, env)
		}
	}
	children := slices.Clone(e.Children())
	for i, child := range children {
		children[i] = withSource(child, table, env)
	}
	if slices.Equal(children, e.Children()) {
		return e
	}
	return predicate.WithChildren(e, children)
}

// ofSource returns a column of a MERGE's source. Its qualifier is neither the table's alias nor one of its columns.
func ofSource(name string, table *schema.Table, env predicate.Env) predicate.Expr {
	source := "source"
	for strings.EqualFold(source, env.Alias) || has(table, &predicate.Column{Name: []string{source}}) {
		source += "_"
	}
	return predicate.Col(source, name)
}
