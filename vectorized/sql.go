package vectorized

import (
	"fmt"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// CompileSQL parses predicates in Spark SQL, binds them to a table, and compiles them like [Compile]. The time
// zone and the clock count as unknown, which is safe. To name them, call [predicate.Bind] and Compile.
//
// The name of a column in double quotes counts both as text and as the column: see [predicate.BothQuotings]. A form
// that Spark's optimizer changes counts with both meanings, too: see [predicate.BothOptimizations].
func CompileSQL(table *schema.Table, reads []string, o Options) (*Program, error) {
	parsed := make([]predicate.Expr, len(reads))
	for i, sql := range reads {
		written, err := predicate.Parse(sql, predicate.ParseOptions{})
		if err != nil {
			return nil, fmt.Errorf("read %d: %w", i, err)
		}
		parsed[i] = predicate.BothQuotings(written, table, predicate.Env{})
		parsed[i] = predicate.BothOptimizations(parsed[i], table, predicate.Env{})
		if parsed[i] != written { // all rows may match in only one of the meanings
			o.Verdicts = false
		}
	}
	bound := predicate.BindAll(parsed, table, predicate.Env{})
	for i := 0; bound.Err != nil && i < len(reads); i++ {
		if err := bound.Read(i).Err; err != nil {
			return nil, fmt.Errorf("read %d: %w", i, err)
		}
	}
	return CompileAll(bound, o)
}
