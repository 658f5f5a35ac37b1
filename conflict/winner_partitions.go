package conflict

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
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
	partitions, err := p.partitions()
	if err != nil {
		return err
	}
	for _, partition := range partitions {
		if partition == nil || !predicate.MayRaise(partition.Root) {
			continue
		}
		if err := w.errorOf(partition); err != nil {
			return err
		}
	}
	return nil
}

// A predicateKey identifies a bound predicate. Binding has replaced the clock by constants.
type predicateKey struct {
	table *schema.Table
	zone  *time.Location
	text  string
}

// maxHarmless limits the predicates that a winner remembers.
const maxHarmless = 256

// errorOf returns the first error that a partition predicate raises for one of the added files. It remembers the
// predicates that raise none, because many reads and many checks have the same.
func (w *winner) errorOf(partition *predicate.Predicate) error {
	key := predicateKey{partition.Table, partition.Env.Zone, partition.Root.String()}
	w.mu.Lock()
	harmless := w.harmless[key]
	w.mu.Unlock()
	if harmless {
		return nil
	}
	if err := w.evaluate(partition); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.harmless) == maxHarmless {
		clear(w.harmless)
	}
	put(&w.harmless, key, true)
	return nil
}

// evaluate evaluates a partition predicate for each of its distinct inputs, and returns the first error.
func (w *winner) evaluate(partition *predicate.Predicate) error {
	var names []string
	for _, c := range partition.Columns() {
		names = append(names, c.Physical[0])
	}
	files, err := w.distinctPartitions(names)
	if err != nil {
		return err
	}
	row := &partitionRow{env: &partition.Env}
	for _, row.add = range files {
		_, err := partition.Eval(row)
		if failed, ok := errors.AsType[*predicate.EvalError](err); ok {
			return fmt.Errorf("conflict: partition predicate %s on %s: %w", partition.Root, row.add.Path, failed)
		}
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
