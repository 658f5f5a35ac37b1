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
	updates.Run(t, root, func(t *testing.T, c updates.Case) error {
		o := deltaskip.ChangeOptions{Files: datafile.Options{Allocator: arrowtest.Allocator(t)}}
		table := c.Open(t)
		defer table.Close()
		_, err := table.UpdateExprWith(t.Context(), c.Where, deltaskip.Assign(c.Set), o)
		return err
	})
}

func TestSparksUpdatesInTransaction(t *testing.T) {
	for name, o := range map[string]deltaskip.ChangeOptions{"in memory": {}, "in files": {OwnVersion: true}} {
		t.Run(name, func(t *testing.T) {
			updates.Run(t, root, func(t *testing.T, c updates.Case) (refusal error) {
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
