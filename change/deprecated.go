// Package change keeps its names for programs that import it.
//
// Deprecated: Use Delete, Update, Upsert, Overwrite and Transact of deltaskip.Table.
package change

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

type (
	File             = change.File
	KeyError         = change.KeyError
	Marks            = change.Marks
	Options          = change.Options
	OverwriteOptions = change.OverwriteOptions
	Progress         = change.Progress
	Queue            = change.Queue
	Result           = change.Result
	UnsureError      = change.UnsureError
	UpsertOptions    = change.UpsertOptions
	View             = change.View
	Work             = change.Work
)

var (
	ErrAppendOnly = change.ErrAppendOnly
	ErrKeyType    = change.ErrKeyType
	ErrNotShared  = change.ErrNotShared
)

func Delete(ctx context.Context, t Table, where conflict.Read, o Options) (Result, error) {
	return change.Delete(ctx, targetOf(t), where, o)
}

func Deletion(where conflict.Read) Work {
	return change.Deletion(where)
}

func Overwrite(
	ctx context.Context, t Table, o OverwriteOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (result Result, err error) {
	return change.Overwrite(ctx, targetOf(t), o, batches)
}

func NewQueue(t Table) *Queue {
	return change.NewQueue(tableOf(t))
}

func Run(ctx context.Context, t Table, w Work, o Options) (Result, error) {
	return change.Run(ctx, targetOf(t), w, o)
}

func Transact(ctx context.Context, t VersionedTable, o Options, f func(Table) error) (Result, error) {
	return change.Transact(ctx, tableOf(t), o, func(s *change.Sandbox) error { return f(privateView{t, s}) })
}

func Update(
	ctx context.Context, t Table, where conflict.Read,
	set func(arrow.RecordBatch) (arrow.RecordBatch, error), o Options,
) (Result, error) {
	return change.Update(ctx, targetOf(t), where, change.ByFunction(set), o)
}

func Upsert(ctx context.Context, t Table, o UpsertOptions, batch arrow.RecordBatch) (Result, error) {
	return change.Upsert(ctx, targetOf(t), o, batch)
}

func DeleteKeys(ctx context.Context, t Table, keys arrow.RecordBatch, o Options) (Result, error) {
	return change.DeleteKeys(ctx, targetOf(t), keys, o)
}
