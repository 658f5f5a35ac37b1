package conflict_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// Each caller draws the next free id. All want the same key, so those that wait together become one transaction.
// There are four ids for five callers, so one call is refused.
func ExampleJoiner() {
	ctx := context.Background()
	store := exampleTable() // for a real table: logstore.OpenLocal(dir)
	committer, err := conflict.OpenCommitter(ctx, store, conflict.GroupOptions{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer committer.Close()

	type draw struct { // a call, with room for its result
		id      int
		refusal error
	}
	const firstID, lastID = 50, 53
	const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
	build := func(ctx context.Context, draws []*draw) (*conflict.Transaction, error) {
		txn, err := committer.Index().Begin(ctx)
		if err != nil {
			return nil, err
		}
		taken, err := committer.Index().SelectFiles(ctx, txn, conflict.Read{SQL: fmt.Sprint("id >= ", firstID)})
		if err != nil {
			return nil, err
		}
		for i, d := range draws {
			id := firstID + len(taken) + i
			if id > lastID {
				*d = draw{refusal: errors.New("no id is left")} // the other calls go on
				continue
			}
			*d = draw{id: id}                        // overwrites the result of an attempt that has lost
			name := uuid.New().String() + ".parquet" // a real program writes this file now
			add := &action.Add{Path: name, Size: 1, DataChange: true, Stats: fmt.Sprintf(stats, d.id)}
			txn.Actions = append(txn.Actions, add)
		}
		txn.Describe("WRITE", "example")
		return txn, nil
	}
	joiner := conflict.Joiner[string, *draw]{Committer: committer, Build: build}

	answers := make([]string, 5)
	var callers sync.WaitGroup
	for i := range answers {
		callers.Go(func() {
			var d draw
			if _, err := joiner.Commit(ctx, []string{"next id"}, &d); err != nil {
				fmt.Println(err)
				return
			}
			if d.refusal != nil { // the result is valid only now
				answers[i] = d.refusal.Error()
				return
			}
			answers[i] = fmt.Sprint(d.id)
		})
	}
	callers.Wait()
	slices.Sort(answers)
	fmt.Printf("%q\n", answers)
	// Output: ["50" "51" "52" "53" "no id is left"]
}
