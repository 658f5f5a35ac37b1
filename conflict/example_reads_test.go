package conflict_test

import (
	"context"
	"fmt"
	"log"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// The example of the package comment: a transaction with two reads, against a winner that adds one of four files.
func Example_twoReads() {
	txn := &conflict.Transaction{
		ReadVersion: 7,
		Protocol:    &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2},
		Metadata: &action.Metadata{
			SchemaString:     `{"type":"struct","fields":[{"name":"p","type":"long"},{"name":"id","type":"long"}]}`,
			PartitionColumns: []string{"p"},
		},
		Reads: []conflict.Read{{SQL: "p = 1 AND id < 50"}, {SQL: "p = 2 AND id >= 100"}},
	}
	const add = `{"add":{"path":%q,"partitionValues":{"p":%q},"size":1,"dataChange":true,"stats":%q}}`
	const ids = `{"numRecords":9,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0},"tightBounds":%t}`
	files := []struct{ path, p, stats string }{
		{"a", "1", fmt.Sprintf(ids, 100, 200, true)},
		{"b", "1", ""},
		{"c", "2", fmt.Sprintf(ids, 0, 99, false)},
		{"d", "2", fmt.Sprintf(ids, 90, 110, true)},
	}
	outcome := func(engine conflict.Engine, winner *conflict.Winner) string {
		result, err := engine.Check(context.Background(), txn, winner)
		if err != nil {
			log.Fatal(err)
		}
		if result.Outcome == conflict.Clear {
			return fmt.Sprint("clear to commit as version ", result.Version)
		}
		return fmt.Sprint("conflict with read ", result.Conflict.Read)
	}
	for _, f := range files {
		winner, err := conflict.ParseWinner(8, fmt.Appendf(nil, add, f.path, f.p, f.stats))
		if err != nil {
			log.Fatal(err)
		}
		byStatistics := outcome(conflict.Engine{}, winner)
		byPartitions := outcome(conflict.Engine{PartitionsOnly: true}, winner)
		fmt.Printf("%s: %s (by partitions alone: %s)\n", f.path, byStatistics, byPartitions)
	}
	// Output:
	// a: clear to commit as version 9 (by partitions alone: conflict with read 0)
	// b: conflict with read 0 (by partitions alone: conflict with read 0)
	// c: clear to commit as version 9 (by partitions alone: conflict with read 1)
	// d: conflict with read 1 (by partitions alone: conflict with read 1)
}
