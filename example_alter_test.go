package deltaskip_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
)

func ExampleTable_SetProperties() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	_, err := table.SetProperties(ctx, map[string]string{
		"delta.enableDeletionVectors": "true",
		"delta.columnMapping.mode":    "name",
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(table.Head().Protocol.ReaderFeatures)
	// Output: [columnMapping deletionVectors]
}

func ExampleTable_RenameColumn() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	if _, err := table.SetProperties(ctx, map[string]string{"delta.columnMapping.mode": "name"}); err != nil {
		log.Fatal(err)
	}
	if _, err := table.RenameColumn(ctx, "cents", "net"); err != nil {
		log.Fatal(err)
	}
	if _, err := table.AddColumns(ctx, arrow.Field{Name: "tax", Type: arrow.PrimitiveTypes.Int64}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(table.Count(ctx, deltaskip.Where("net = 250 AND tax IS NULL")))
	// Output: 1 <nil>
}

func ExampleTable_AddConstraint() {
	ctx, table := context.Background(), priceList()
	defer table.Close()

	_, err := table.AddConstraint(ctx, "positive", "cents > 0")
	if errors.Is(err, deltaskip.ErrConstraintViolated) {
		fmt.Println("some rows have no positive price")
	}
	// Output: some rows have no positive price
}

func ExampleTable_Restore() {
	ctx, table := context.Background(), priceList()
	defer table.Close()
	version := table.Head().Version
	if _, err := table.Delete(ctx, "true"); err != nil {
		log.Fatal(err)
	}

	plan, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: &version, DryRun: true})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("from", plan.RowsBefore, "rows to", plan.RowsAfter)
	result, err := table.Restore(ctx, deltaskip.RestoreOptions{Version: &version, IfNewest: &plan.Replaced})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("version", result.Version, "is like version", result.Restored)
	// Output:
	// from 0 rows to 2
	// version 3 is like version 1
}
