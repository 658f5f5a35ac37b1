package conflict_test

import (
	"context"
	"fmt"
	"log"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/predicate"
)

// The table at version 7, and the commit that became version 8. It added a file with the ids from 1000 to 1999.
var (
	protocol = &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}
	metadata = &action.Metadata{SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long"}]}`}
	commit8  = []byte(`{"add":{"path":"b.parquet","partitionValues":{},"size":1,"dataChange":true,` +
		`"stats":"{\"numRecords\":1000,\"minValues\":{\"id\":1000},\"maxValues\":{\"id\":1999},` +
		`\"nullCount\":{\"id\":0}}"}}`)
)

// A DELETE of the ids below 500 lost the race for version 8. The winner's statistics prove that it missed nothing.
func ExampleCheck() {
	ctx := context.Background()
	actions := []action.Action{&action.Remove{Path: "a.parquet", DataChange: true}}

	winner, err := conflict.ParseWinner(8, commit8) // the bytes of the commit that got in first
	if err != nil {
		log.Fatal(err)
	}
	txn := &conflict.Transaction{
		ReadVersion: 7, Protocol: protocol, Metadata: metadata,
		Reads: []conflict.Read{{SQL: "id < 500"}}, Actions: actions,
	}
	txn.Describe("DELETE", "loader/1.2") // sets the txnId, by which a check recognizes this commit
	result, err := conflict.Check(ctx, txn, winner)
	fmt.Println(result.Outcome, result.Version, err) // clear 9 <nil>: write result.Commit() as version 9
	// Output: clear 9 <nil>
}

// Without a txnId the check is clear, too, but has a caveat: no later check could recognize this commit.
func ExampleCheck_caveats() {
	ctx := context.Background()
	actions := []action.Action{&action.Remove{Path: "a.parquet", DataChange: true}}

	winner, err := conflict.ParseWinner(8, commit8) // the bytes of the commit that got in first
	if err != nil {
		log.Fatal(err)
	}
	result, err := conflict.Check(ctx, &conflict.Transaction{
		ReadVersion: 7, Protocol: protocol, Metadata: metadata,
		Reads: []conflict.Read{{SQL: "id < 500"}}, Actions: actions,
	}, winner)
	fmt.Println(result.Outcome, result.Version, err) // clear 9 <nil>: write result.Commit() as version 9

	fmt.Printf("%s", result.Commit())
	fmt.Printf("%.28s\n", result.Caveats[0])
	// Output:
	// clear 9 <nil>
	// {"commitInfo":{}}
	// {"remove":{"path":"a.parquet","dataChange":true}}
	// the transaction has no txnId
}

// In a MERGE, a comparison with the source excludes no file. The range of the source's keys does.
func ExampleCheck_merge() {
	winner, err := conflict.ParseWinner(8, commit8)
	if err != nil {
		log.Fatal(err)
	}
	txn := &conflict.Transaction{ReadVersion: 7, Protocol: protocol, Metadata: metadata}
	txn.Env = predicate.Env{Alias: "t", Joined: true}
	txn.Reads = []conflict.Read{{SQL: "t.id = s.id AND t.id BETWEEN 17 AND 420"}} // the source's range of ids
	txn.Actions = []action.Action{&action.Remove{Path: "a.parquet", DataChange: true}}
	txn.Describe("MERGE", "loader/1.2")
	result, err := conflict.Check(context.Background(), txn, winner)
	fmt.Println(result.Outcome, err)
	// Output: clear <nil>
}

// A read is prepared once, and a winner is parsed once. Both serve any number of transactions.
func ExamplePrepare() {
	ctx := context.Background()
	winner, err := conflict.ParseWinner(8, commit8)
	if err != nil {
		log.Fatal(err)
	}
	inRange, err := conflict.Prepare(metadata, "id BETWEEN ? AND ?")
	if err != nil {
		log.Fatal(err)
	}
	for _, first := range []int{0, 1500} {
		txn := &conflict.Transaction{ReadVersion: 7, Protocol: protocol, Metadata: metadata}
		txn.Reads = []conflict.Read{inRange.With(first, first+99)}
		result, err := conflict.Check(ctx, txn, winner)
		if err != nil {
			log.Fatal(err)
		}
		if result.Outcome == conflict.Clear {
			fmt.Println(txn.Reads[0], "is clear")
		} else {
			fmt.Println(txn.Reads[0], "conflicts:", result.Conflict.Path, "has", result.Conflict.Ranges)
		}
	}
	// Output:
	// id BETWEEN 0 AND 99 is clear
	// id BETWEEN 1500 AND 1599 conflicts: b.parquet has id in [1000, 1999]
}
