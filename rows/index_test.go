package rows

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
)

// withWrongFirstRow returns the numbers 0 to 59 in three pages, as columns x and y. The offset index of x lets the
// second page begin with row 21 instead of 20, which contradicts only the pages themselves.
func withWrongFirstRow(t *testing.T) *bytes.Reader {
	var rows []string
	for i := range 60 {
		rows = append(rows, fmt.Sprintf(`{"x": %d, "y": %d}`, i, i))
	}
	fields := []arrow.Field{field("x", arrow.PrimitiveTypes.Int64), field("y", arrow.PrimitiveTypes.Int64)}
	data, err := io.ReadAll(parquetOf(t, fields,
		"["+strings.Join(rows, ",")+"]", parquet.WithPageIndexEnabled(true), parquet.WithDictionaryDefault(false),
		parquet.WithBatchSize(20), parquet.WithDataPageSize(1)))
	firstRow := []byte{0x16, 2 * 20, 0} // the last field of a PageLocation
	if err != nil || bytes.Count(data, firstRow) != len(fields) {
		t.Fatalf("the first row is in the file %d times: %v", bytes.Count(data, firstRow), err)
	}
	return bytes.NewReader(bytes.Replace(data, firstRow, []byte{0x16, 2 * 21, 0}, 1))
}

// Invariant 1. The condition on y drops all candidates, so no value of x is needed.
func TestRowsThatAWrongIndexLeftOutAreFound(t *testing.T) {
	table := tableOf(t, `{"name":"x","type":"long"},{"name":"y","type":"long"}`, nil, nil)
	for _, read := range []string{"x = 20", "y = 20 AND x = 20", "x = 20 AND y = 20"} {
		if got, err := hits(t, matcher(t, table, Options{}, read), &File{Data: withWrongFirstRow(t)}); got != "20/0" {
			t.Errorf("%s: hits %q, %v", read, got, err)
		}
		got, err := selected(t, matcher(t, table, Options{}, read), &File{Data: withWrongFirstRow(t)})
		if err != nil || !slices.Equal(got, []int64{20}) {
			t.Errorf("%s: rows %v, %v", read, got, err)
		}
	}
}
