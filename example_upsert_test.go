package deltaskip_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
)

func ExampleTable_Upsert() {
	ctx := context.Background()
	customers := arrow.NewSchema([]arrow.Field{
		{Name: "customer_id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "status", Type: arrow.BinaryTypes.String, Nullable: true},
	}, nil)
	d := deltaskip.Definition{Keys: []string{"customer_id"}}
	table, err := deltaskip.InMemory(ctx, customers, d)
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()

	for _, rows := range []string{
		`[{"customer_id": 1, "status": "new"}, {"customer_id": 2, "status": "new"}, {"customer_id": 3, ` +
			`"status": "new"}]`,
		`[{"customer_id": 3, "status": "active"}, {"customer_id": 4, "status": "active"}]`,
	} {
		batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, customers, strings.NewReader(rows))
		if err != nil {
			log.Fatal(err)
		}
		defer batch.Release()
		result, err := table.Upsert(ctx, batch, "customer_id")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(result.RowsDeleted, "rows were replaced, and", result.RowsInserted, "written")
	}
	// Output:
	// 0 rows were replaced, and 3 written
	// 1 rows were replaced, and 2 written
}
