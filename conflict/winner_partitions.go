package conflict

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/effort"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// partitionError returns an error that Delta meets when it evaluates the partition predicates on each of the winner's
// files, from left to right, or nil if there is none. Questions evaluate cheap conjuncts first, and may exclude a file
// without meeting the error.
func (p *probe) partitionError(w *winner) error {
	if !p.partitioned || p.stats != nil && p.stats.infallible {
		return nil
	}
	parts, err := p.fallible.get(p.findFallible)
	if err != nil {
		return err
	}
	for _, part := range parts {
		if err := w.errorOf(part); err != nil {
			return err
		}
	}
	return nil
}

// A fallible is a part of partition predicates that may raise an error, such as year(day) in year(day) = 2026. Many
// reads share it, so it is evaluated for all of them.
type fallible struct {
	key   expressionKey
	part  *predicate.Predicate // need not be boolean
	users []*predicate.Predicate
}

// An expressionKey identifies a bound expression. Binding has replaced the clock by constants.
type expressionKey struct {
	table  *schema.Table
	zone   *time.Location
	digest [sha256.Size]byte // of the text, which may be long
}

// findFallible returns the distinct parts of the P_i that may raise an error.
func (p *probe) findFallible() (parts []*fallible, err error) {
	all, err := p.alternatives()
	if err != nil {
		return nil, err
	}
	byKey := map[expressionKey]*fallible{}
	for _, user := range p.partitionParts(all.Remainders()) {
		if user == nil {
			continue
		}
		for _, e := range appendFallible(nil, user.Root) {
			key := expressionKey{user.Table, user.Env.Zone, sha256.Sum256([]byte(e.String()))}
			f := byKey[key]
			if f == nil {
				f = &fallible{key: key, part: &predicate.Predicate{Root: e, Table: user.Table, Env: user.Env}}
				byKey[key] = f
				parts = append(parts, f)
			}
			if len(f.users) == 0 || f.users[len(f.users)-1] != user {
				f.users = append(f.users, user)
			}
		}
	}
	return parts, nil
}

// appendFallible appends parts of e, of which one raises an error whenever e does.
func appendFallible(parts []predicate.Expr, e predicate.Expr) []predicate.Expr {
	if !predicate.MayRaise(e) {
		return parts
	}
	if !onlyCompares(e) {
		return append(parts, e)
	}
	for _, child := range e.Children() {
		parts = appendFallible(parts, child)
	}
	return parts
}

// onlyCompares reports whether e raises no other errors than those of its children.
func onlyCompares(e predicate.Expr) bool {
	switch e := e.(type) {
	case *predicate.And, *predicate.Or, *predicate.Not, *predicate.IsNull, *predicate.Compare, *predicate.In,
		*predicate.Batch:
		return true
	case *predicate.Like: // only an escape can make a pattern invalid
		pattern, ok := e.Pattern.(*predicate.Literal)
		return ok && !e.Fold && !strings.ContainsRune(pattern.Value.S, e.Escape)
	case *predicate.Call:
		return e.Name == "startswith"
	}
	return false
}

// maxHarmless limits the expressions that a winner remembers.
const maxHarmless = 256

// errorOf returns the first error that a predicate with a fallible part raises for one of the added files. It remembers
// the parts that raise none, because many checks have the same.
func (w *winner) errorOf(f *fallible) error {
	w.mu.Lock()
	harmless := w.harmless[f.key]
	w.mu.Unlock()
	if harmless {
		return nil
	}
	if failing, err := w.failures(f.part, f.part.Root); err != nil || len(failing) > 0 {
		return cmp.Or(err, w.errorOfUsers(f))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.harmless) == maxHarmless {
		clear(w.harmless)
	}
	put(&w.harmless, f.key, true)
	return nil
}

// errorOfUsers is errorOf for a part that fails for some files. AND and OR may skip the part for them.
func (w *winner) errorOfUsers(f *fallible) error {
	var roots []predicate.Expr
	for _, user := range f.users {
		roots = append(roots, user.Root)
	}
	failing, err := w.failures(f.part, predicate.AnyOf(roots...))
	if err != nil {
		return err
	}
	for _, user := range f.users {
		for _, add := range failing {
			if err := raised(user, add); err != nil {
				return fmt.Errorf("partition predicate %s on %s: %w",
					abridged(user.Root.String()), add.Path, err)
			}
		}
	}
	return nil
}

// failures returns the added files for which an expression raises an error: one for each distinct input of whole.
func (w *winner) failures(part *predicate.Predicate, whole predicate.Expr) (failing []*action.Add, _ error) {
	var names []string
	for _, c := range predicate.ColumnsOf(whole) {
		names = append(names, c.Physical[0])
	}
	files, err := w.distinctPartitions(names)
	for _, add := range files {
		if raised(part, add) != nil {
			failing = append(failing, add)
		}
	}
	return failing, err
}

// raised returns the ANSI error of an expression for the partition of a file, or nil.
func raised(p *predicate.Predicate, add *action.Add) error {
	effort.Tests.Add(1)
	_, err := p.Eval(partitionRow{add, &p.Env})
	if failed, ok := errors.AsType[*predicate.EvalError](err); ok {
		return failed
	}
	return nil
}

// distinctPartitions returns the first added file for each combination of values of some partition columns, which are
// given by their physical names.
func (w *winner) distinctPartitions(names []string) ([]*action.Add, error) {
	key := fmt.Sprintf("%q", names)
	w.mu.Lock()
	files := w.partitions[key]
	if files == nil {
		files = &lazy[[]*action.Add]{}
		put(&w.partitions, key, files)
	}
	w.mu.Unlock()
	return files.get(func() (first []*action.Add, _ error) {
		seen := map[string]bool{}
		var values []byte
		for i, line := range w.scanned() {
			values = appendMembers(values[:0], line.PartitionValues, names)
			if seen[string(values)] {
				continue
			}
			seen[string(values)] = true
			a, err := w.Add(i)
			if err != nil {
				return nil, err
			}
			first = append(first, a)
		}
		return first, nil
	})
}

// appendMembers appends the names and the JSON of some members of an object. Any other JSON is appended as a whole.
func appendMembers(dst, object []byte, names []string) []byte {
	_, err := jsonscan.Object(object, 0, func(name []byte, start, end int) error {
		if slices.Contains(names, string(name)) {
			dst = append(append(dst, name...), object[start:end]...)
		}
		return nil
	})
	if err != nil {
		return append(dst, object...)
	}
	return dst
}

// A partitionRow presents a file as a row of its partition values, which Spark casts from text.
type partitionRow struct {
	add *action.Add
	env *predicate.Env
}

// Value implements [predicate.Row]. Text that is no value of the column's type is NULL here; questions treat it as any
// value.
func (r partitionRow) Value(c *schema.Column) predicate.Value {
	text := r.add.PartitionValues[c.Physical[0]]
	if text == nil || *text == "" {
		return predicate.NullOf(c.Type)
	}
	v, err := predicate.Eval(&predicate.Cast{
		X: &predicate.Literal{Value: predicate.StringOf(*text)}, To: c.Type, Try: true,
	}, r.env, nil)
	if err != nil {
		return predicate.NullOf(c.Type)
	}
	return v
}
