// Package private is the command's way to the methods of a deltaskip.Table that programs must not call. They take
// internal types, and leave it to their callers to keep the table's rules.
package private

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// Methods are the private methods of one table. Their comments stand in the package deltaskip.
type Methods struct {
	Change      func(context.Context, change.ByPredicate, change.Options) (change.Result, error)
	Merge       func(context.Context, *change.MergeCall) (change.Result, error)
	OnNewest    func(ctx context.Context, attempt func(context.Context, *conflict.Transaction) error) error
	CommitAgain func(context.Context, *conflict.Transaction, []*action.Add) (conflict.Committed, []*action.Add, error)
	// RequireVersion is that of the table's state, in package live.
	RequireVersion func(version int64) error
}

// A Handle carries the methods of the table that embeds it. It adds nothing to that table's API.
type Handle struct{ methods Methods }

// NewHandle returns the handle for a table's methods.
func NewHandle(m Methods) Handle { return Handle{m} }

func (h Handle) privateMethods() Methods { return h.methods }

// Of returns the private methods of a table.
func Of(table interface{ privateMethods() Methods }) Methods { return table.privateMethods() }
