package conflict

import (
	"errors"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/engine/keys"
	"github.com/deltaskip/deltaskip/predicate"
)

// ErrKeyType is returned by [ReadKeys] for a key column whose type has no order, such as a list.
var ErrKeyType = keys.ErrType

// ReadKeys returns the read of a MERGE whose condition compares columns of the table with columns of its source for
// equality. The condition t.k = s.k restricts nothing by itself, but the keys in the source do. columns are the table's
// columns, as spelled in SQL. The i-th column of each batch contains the values that columns[i] is compared with,
// whatever its name is. The keys are copied, so the caller may reuse or release the batches at once.
//
// The read covers exactly the rows that have one of the keys, for any number of keys and columns. It is the same as
// [PreparedRead.WithBatch] for `a = ? AND b = ?`, also for keys of another type than their column. A NULL key equals
// nothing.
//
// A MERGE with WHEN NOT MATCHED BY SOURCE reads every row of the table, and no key restricts it: set
// Transaction.ReadWholeTable.
func ReadKeys(columns []string, batches ...arrow.RecordBatch) (Read, error) {
	if len(columns) == 0 {
		return Read{}, errors.New("conflict: no key columns")
	}
	conditions := make([]string, len(columns))
	for i, name := range columns {
		column, err := predicate.Parse(name, predicate.ParseOptions{})
		if err != nil {
			return Read{}, err
		}
		if _, ok := column.(*predicate.Column); !ok {
			return Read{}, fmt.Errorf("conflict: key %d: %s is not a column", i, name)
		}
		conditions[i] = column.String() + " = ?"
	}
	statement, err := predicate.Prepare(strings.Join(conditions, " AND "))
	if err != nil {
		return Read{}, err
	}
	e, err := withBatch(statement, batches)
	if errors.Is(err, predicate.ErrBatchType) {
		return Read{}, fmt.Errorf("conflict: %w: %w", ErrKeyType, err)
	}
	if err != nil {
		return Read{}, fmt.Errorf("conflict: the keys of %s: %w", strings.Join(columns, ", "), err)
	}
	return Read{Expr: e, batch: true}, nil
}
