package assign_test

import (
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/updates"
)

const root = "../../.."

// Invariants 1, 2 and 3.
func TestSparksUpdatesOnTable(t *testing.T) {
	updates.Run(t, root, updates.OnTable, func(t *testing.T, c updates.Case) error {
		o := deltaskip.ChangeOptions{Files: datafile.Options{Allocator: arrowtest.Allocator(t)}}
		table := c.Open(t)
		defer table.Close()
		_, err := table.UpdateExprWith(t.Context(), c.Where, deltaskip.Assign(c.Set), o)
		return err
	})
}

func TestSparksUpdatesInTransaction(t *testing.T) {
	for name, route := range map[string]updates.Route{"in memory": updates.InMemory, "in files": updates.InFiles} {
		o := deltaskip.ChangeOptions{OwnVersion: route == updates.InFiles}
		t.Run(name, func(t *testing.T) {
			updates.Run(t, root, route, func(t *testing.T, c updates.Case) (refusal error) {
				table := c.Open(t)
				defer table.Close()
				// The transaction goes on, so a failed update must have left nothing in it.
				_, err := table.TransactWith(t.Context(), o, func(tx *deltaskip.Tx) error {
					_, refusal = tx.UpdateExpr(t.Context(), c.Where, deltaskip.Assign(c.Set))
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
				return refusal
			})
		})
	}
}
