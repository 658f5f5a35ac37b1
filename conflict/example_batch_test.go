package conflict_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/conflict"
)

// One read stands for all rows of a batch. The winner's file lies between the two ranges.
func ExamplePreparedRead_WithBatch() {
	winner, err := conflict.ParseWinner(8, commit8)
	if err != nil {
		log.Fatal(err)
	}
	inRange, err := conflict.Prepare(metadata, "id BETWEEN ? AND ?")
	if err != nil {
		log.Fatal(err)
	}
	columns := arrow.NewSchema([]arrow.Field{
		{Name: "first", Type: arrow.PrimitiveTypes.Int64},
		{Name: "last", Type: arrow.PrimitiveTypes.Int64},
	}, nil)
	ranges, _, err := array.RecordFromJSON(memory.DefaultAllocator, columns,
		strings.NewReader(`[{"first": 0, "last": 999}, {"first": 2000, "last": 2999}]`))
	if err != nil {
		log.Fatal(err)
	}
	defer ranges.Release()

	txn := &conflict.Transaction{ReadVersion: 7, Protocol: protocol, Metadata: metadata}
	txn.Reads = []conflict.Read{inRange.WithBatch(ranges)} // a column for each ?, and a row for each range
	result, err := conflict.Check(context.Background(), txn, winner)
	fmt.Println(result.Outcome, err)
	// Output: clear <nil>
}
