package feed

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/params"
)

// A Query chooses a range of versions.
type Query = params.ChangeQuery

func checkQuery(q Query) error {
	switch {
	case q.From < 0 || q.To != nil && *q.To < 0:
		return errors.New("a version is negative")
	case q.Poll < 0:
		return errors.New("ChangeQuery.Poll is negative")
	case q.From != 0 && !q.FromTime.IsZero(), q.To != nil && !q.ToTime.IsZero():
		return errors.New("one end of the range has both a version and a time")
	case q.To != nil && *q.To < q.From, !q.ToTime.IsZero() && q.ToTime.Before(q.FromTime):
		return errors.New("the range of versions ends before it starts")
	}
	return nil
}

// bounds are the versions of a query.
type bounds struct {
	first, last int64
	start       *deltalog.Head // at first, or at the newest version if first doesn't exist yet
	end         *deltalog.Head // at last, or at the newest version if last doesn't exist yet
	newest      *deltalog.Head
}

// resolve finds the versions of a query. If there are none, first is greater than last.
func (t Table) resolve(ctx context.Context, q Query) (b bounds, err error) {
	log := t.Log
	if err := checkQuery(q); err != nil {
		return b, err
	}
	b.first, b.last = q.From, math.MaxInt64-1
	if q.To != nil {
		b.last = min(*q.To, b.last)
	}
	if !q.FromTime.IsZero() {
		b.first, err = log.VersionSince(ctx, q.FromTime)
		if e, ok := errors.AsType[*deltalog.TimeError](err); ok && e.Newest.IsZero() {
			err = fmt.Errorf("changes since %s: %w", q.FromTime.UTC().Format(time.RFC3339Nano), gone(err))
		}
	}
	if err == nil && !q.ToTime.IsZero() {
		b.last, err = log.VersionAt(ctx, q.ToTime)
	}
	if err == nil {
		b.newest, err = log.Head(ctx)
	}
	if err == nil && q.From > 0 && t.Known != nil { // after Head, so that the head is known to be of the same table
		err = log.CheckNotReplaced(ctx, t.Known)
	}
	if errors.Is(err, deltalog.ErrReplaced) {
		return b, &Error{Version: b.first, Err: gone(err)}
	}
	if err != nil {
		return b, err
	}
	if b.first > b.newest.Version+1 {
		return b, &Error{Version: b.first, Err: fmt.Errorf("the table's newest version is %d", b.newest.Version)}
	}
	if !q.Follow {
		b.last = min(b.last, b.newest.Version)
	}
	if b.first > b.last {
		return b, nil
	}
	if b.start, err = b.headAt(ctx, log, b.first); err == nil {
		b.end, err = b.headAt(ctx, log, b.last)
	}
	return b, err
}

func (b *bounds) headAt(ctx context.Context, log *deltalog.Log, version int64) (*deltalog.Head, error) {
	if version >= b.newest.Version {
		return b.newest, nil
	}
	h, err := log.HeadAt(ctx, version)
	if _, ok := errors.AsType[*deltalog.VersionError](err); ok {
		return nil, &Error{Version: version, Err: gone(err)}
	}
	return h, err
}
