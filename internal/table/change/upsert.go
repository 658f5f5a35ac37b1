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

// A request is one call that changes rows by their keys.
type request struct {
	o        UpsertOptions
	batch    arrow.RecordBatch
	onlyKeys bool // it is a delete by keys
	small    bool // it fits a group of a [Queue], so it polls the log beside its work instead of before it

	conflicts []*conflict.Conflict // of the groups that it was in, and that gave way
}

func upsertRequest(o UpsertOptions, batch arrow.RecordBatch) (*request, error) {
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
	return newRequest(&request{o: o, batch: batch})
}

// newRequest checks and completes the [Options] of a request.
func newRequest(r *request) (*request, error) {
	o := &r.o
	if len(o.Args) > 0 {
		return nil, errNoPredicate
	}
	// Actions belong to the call, and Options to its whole group.
	o.Actions = slices.Concat(o.Actions, o.Options.Actions)
	o.Options.Actions = nil
	o.Args = nil
	return r, nil
}

func deleteRequest(keys arrow.RecordBatch, o Options) (*request, error) {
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
	return newRequest(&request{o: all, batch: keys, onlyKeys: true})
}

func upsertAlone(ctx context.Context, t Target, r *request) (Result, error) {
	answers, _ := upsertAll(ctx, t, []*request{r})
	return answers[0].Result, answers[0].err
}

// upsertAll commits requests as one version, with the result of running them in order. They have the same key columns
// and [Options]. A request whose rows don't fit the table fails alone. The error is that of the commit as a whole,
// which is also in the answers, unless it is errLosses.
func upsertAll(ctx context.Context, t Target, requests []*request) (answers []answer, err error) {
	var u *upsert
	defer func() {
		if v := recover(); v != nil { // it may have come from a callback of the commit
			err = fmt.Errorf("%w: %w", conflict.ErrOutcomeUnknown, host.Recovered(v))
			answers = u.answers(len(requests), Result{}, err)
		}
		u.release()
	}()
	first := requests[0]
	x := newExecution(t, first.o.Options)
	x.small = first.small
	x.workFor = func(v *View) (Work, error) {
		u.release()
		u = &upsert{view: v}
		return u, host.Guard(func() error { return u.prepare(requests) })
	}
	if t.group != nil {
		t.group.answersAfter = func(err error) []answer { return u.answers(len(requests), Result{}, err) }
	}
	result, err := x.run(ctx, func(ctx context.Context) error {
		defer x.holdBackAppends(ctx)()
		err := x.attempt(ctx)
		if isAboutRow(err) && len(requests) > 1 {
			return errAlone // the group is split in any case, so no poll has to confirm the refusal
		}
		return err
	})
	if isAboutRow(err) { // the counts are those of the search, but no row has changed
		result = Result{Attempts: result.Attempts, Conflicts: result.Conflicts}
	}
	return u.answers(len(requests), result, err), err
}

// isAboutRow reports whether an error refuses a row or its key.
func isAboutRow(err error) bool {
	_, badRow := errors.AsType[*datafile.RowError](err)
	_, badKey := errors.AsType[*KeyError](err)
	return badRow || badKey
}
