package change

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// ErrKeyType is returned for key columns whose values can't be compared with those of the table.
var ErrKeyType = keys.ErrType

// A Request is one call that changes rows by their keys.
type Request struct {
	o        UpsertOptions
	batch    arrow.RecordBatch
	onlyKeys bool // it is a delete by keys

	// Small says that the request may wait in a queue. It then polls the log beside its work, instead of before it.
	Small bool
}

// Options returns the options of the request. Its actions are in the outer field.
func (r *Request) Options() UpsertOptions { return r.o }

// Batch returns the rows or the keys.
func (r *Request) Batch() arrow.RecordBatch { return r.batch }

// An Answer is the outcome of a request.
type Answer struct {
	Result
	Err   error
	Again Again // unless it is zero, nothing was committed for the request
}

// Again says when a request of a group is to be carried out again (upsert_refuse.go).
type Again uint8

// The times.
const (
	AtOnce     Again = iota + 1 // with the others that have this answer
	AfterGroup                  // when those have committed
)

// NewUpsert checks the options of an upsert.
func NewUpsert(o UpsertOptions, batch arrow.RecordBatch) (*Request, error) {
	if err := datafile.CheckBatch(batch); err != nil {
		return nil, err
	}
	switch {
	case len(o.Keys) == 0:
		return nil, errors.New("an upsert needs key columns: name them, even if the table declares a key")
	case o.KeepNewer && o.OrderBy == "":
		return nil, errors.New("KeepNewer needs a column OrderBy")
	case o.InsertOnly && o.UpdateOnly:
		return nil, errors.New("an upsert with InsertOnly and UpdateOnly would do nothing: set one of them")
	case o.InsertOnly && o.Deleted != "":
		return nil, errors.New("an upsert with InsertOnly deletes no rows: leave out Deleted")
	}
	return newRequest(&Request{o: o, batch: batch})
}

// newRequest checks and completes the [Options] of a request.
func newRequest(r *Request) (*Request, error) {
	o := &r.o
	if len(o.Args) > 0 {
		return nil, ErrNoPredicate
	}
	// Actions belong to the call, and Options to its whole group.
	o.Actions = slices.Concat(o.Actions, o.Options.Actions)
	o.Options.Actions = nil
	o.Args = nil
	return r, nil
}

// NewDeleteKeys returns the request that deletes the rows with some keys.
func NewDeleteKeys(keys arrow.RecordBatch, o Options) (*Request, error) {
	if err := datafile.CheckBatch(keys); err != nil {
		return nil, err
	}
	var names []string
	for _, f := range keys.Schema().Fields() {
		names = append(names, f.Name)
	}
	if len(names) == 0 {
		return nil, errors.New("a delete by keys needs key columns")
	}
	all := UpsertOptions{Keys: names, InsertNullKeys: true, ReplaceAllMatches: true, Options: o}
	return newRequest(&Request{o: all, batch: keys, onlyKeys: true})
}

// InFiles carries out the request by itself.
func (r *Request) InFiles(ctx context.Context, t Target) (Result, error) {
	answers, _ := (&Upserts{Requests: []*Request{r}}).Commit(ctx, t)
	return answers[0].Result, answers[0].Err
}

// Upserts are requests that have the same key columns and [Options].
type Upserts struct {
	Requests []*Request
	current  *upsert // the work for the newest definition; nil before the first
}

// AnswersAfter returns what the answers would be if the commit that is being written ended with an error.
func (g *Upserts) AnswersAfter(err error) []Answer {
	return g.current.answers(len(g.Requests), Result{}, err)
}

// Commit commits the requests as one version, with the result of running them in order. A request whose rows don't fit
// the table fails alone. The error is that of the commit as a whole, which is also in the answers, unless it is
// errLosses.
func (g *Upserts) Commit(ctx context.Context, t Target) (answers []Answer, err error) {
	defer func() {
		if v := recover(); v != nil { // it may have come from a callback of the commit
			err = fmt.Errorf("%w: %w", conflict.ErrOutcomeUnknown, host.Recovered(v))
			answers = g.AnswersAfter(err)
		}
		g.current.release()
	}()
	first := g.Requests[0]
	x := newExecution(t, first.o.Options)
	x.small = first.Small
	x.workFor = func(v *View) (Work, error) {
		g.current.release()
		g.current = &upsert{view: v}
		return g.current, host.Guard(func() error { return g.current.prepare(g.Requests) })
	}
	result, err := x.run(ctx, func(ctx context.Context) error {
		err := x.attempt(ctx)
		if IsAboutRow(err) && len(g.Requests) > 1 {
			return ErrAlone // the group is split in any case, so no poll has to confirm the refusal
		}
		return err
	})
	if IsAboutRow(err) { // the counts are those of the search, but no row has changed
		result = Result{Attempts: result.Attempts, Conflicts: result.Conflicts}
	}
	return g.current.answers(len(g.Requests), result, err), err
}

// IsAboutRow reports whether an error refuses a row or its key.
func IsAboutRow(err error) bool {
	_, badRow := errors.AsType[*datafile.RowError](err)
	_, badKey := errors.AsType[*KeyError](err)
	return badRow || badKey
}
