package silence

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/advice"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// selfEnding is the time in which a call ends by itself if one request is silent: the 90 seconds after which a
	// request that can't be repeated is given up, and some more.
	selfEnding = 105 * time.Second
	// closing is the time that Close states: a minute and a few seconds.
	closing = 80 * time.Second
)

// A Stage is where a call is played.
type Stage struct {
	Fixture *Fixture
	// Healthy and Troubled lead to the same empty folder. Troubled asks Trouble about each request.
	Healthy, Troubled logstore.Store
	Trouble           *Trouble

	Deadline time.Duration // of the call; 0 means none
	Grace    time.Duration // by which the call may miss its deadline
	Settle   func()        // waits for the work in the background, and for requests that were held back
}

// An Outcome is what a call does without silence.
type Outcome struct {
	Answer        string
	Before, After string // states of the table
}

// A run is a call that is being played.
type run struct {
	Stage
	table *deltaskip.Table // nil until it is open
}

var troubledOptions = deltaskip.Options{OnError: func(error) {}} // work in the background may fail

// Rehearse plays a call whose trouble has no case, and only counts requests.
func (s Stage) Rehearse(ctx context.Context, c Call) (o Outcome, err error) {
	r := &run{Stage: s}
	if err := r.prepare(ctx, c); err != nil {
		return o, err
	}
	defer r.close()
	if !c.creates {
		if o.Before, _, err = stateOf(ctx, r.Healthy); err != nil {
			return o, err
		}
	}
	r.Trouble.count(true)
	if o.Answer, err = c.do(ctx, r); err != nil {
		return o, err
	}
	r.Settle()
	r.Trouble.count(false)
	o.After, _, err = stateOf(ctx, r.Healthy)
	if c.creates {
		o.Before = o.After // the next call creates the table if this one hasn't
	}
	if err == nil && (o.Before != o.After) != c.changes {
		err = fmt.Errorf("the table was %s, and is %s", o.Before, o.After)
	}
	return o, err
}

// Play plays a call, and returns an error if it breaks a rule of the package comment.
func (s Stage) Play(ctx context.Context, c Call, want Outcome) (err error) {
	r := &run{Stage: s}
	defer r.Settle()
	defer r.Trouble.end()
	if err := r.prepare(ctx, c); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()

	r.Trouble.count(true)
	answer, failure, err := r.inTime(ctx, c)
	if err != nil {
		return err
	}
	if failure == nil && answer != want.Answer {
		return fmt.Errorf("the answer is %s, want %s", answer, want.Answer)
	}
	if failure != nil && r.Deadline == 0 {
		return fmt.Errorf("one silent request has failed the call: %w", failure)
	}
	r.Settle()
	r.Trouble.count(false)
	if r.Trouble.Kind == Outage {
		r.Trouble.end()
	}
	if err := r.next(ctx, c); err != nil {
		return fmt.Errorf("the next call after %v: %w", failure, err)
	}
	r.Trouble.end()
	r.Settle()
	return r.checkEffect(ctx, failure, want)
}

func (r *run) prepare(ctx context.Context, c Call) (err error) {
	if c.creates {
		return nil
	}
	if err := put(ctx, r.Healthy, r.Fixture.files); err != nil {
		return err
	}
	if !c.opens {
		o := troubledOptions
		if c.readds {
			o.Log.MaxCommitBytes = fewAddsBytes
		}
		if c.combines {
			o.MaxCacheBytes = -1
			o.Logger = slog.New(slog.DiscardHandler) // it would warn of that limit
		}
		if r.table, err = deltaskip.Open(ctx, r.Troubled, o); err != nil {
			return err
		}
	}
	return put(ctx, r.Healthy, r.Fixture.rival)
}

// inTime makes the call. failure is the call's error, and err says that it was late.
func (r *run) inTime(ctx context.Context, c Call) (answer string, failure, err error) {
	limit := selfEnding
	if r.Deadline > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Deadline)
		defer cancel()
		limit = r.Deadline + r.Grace
	}
	if c.closes {
		limit += closing
	}
	late := r.within(limit, func() { answer, failure = c.do(ctx, r) })
	if late {
		err = fmt.Errorf("the call has not ended in %v, and then returned %v", limit, failure)
	}
	return answer, failure, errors.Join(err, advice.Check(failure))
}

// within calls f, and reports whether it took longer than limit. It then ends the trouble, so that f can return.
func (r *run) within(limit time.Duration, f func()) (late bool) {
	timer := time.AfterFunc(limit, r.Trouble.end)
	f()
	return !timer.Stop()
}

// next appends the marker.
func (r *run) next(ctx context.Context, c Call) (err error) {
	ctx, cancel := context.WithTimeout(ctx, selfEnding)
	defer cancel()
	if r.table == nil {
		if err := r.open(ctx, c.creates); err != nil {
			return err
		}
	}
	_, err = deltaskip.AppendRows(ctx, r.table, []marker{{markerID}})
	return err
}

func (r *run) open(ctx context.Context, create bool) (err error) {
	if create {
		r.table, err = deltaskip.CreateFor[Row](ctx, r.Troubled, deltaskip.Definition{}, troubledOptions)
	} else {
		r.table, err = deltaskip.Open(ctx, r.Troubled, troubledOptions)
	}
	return err
}

func (r *run) close() error {
	table := r.table
	r.table = nil
	if table != nil && r.within(closing, table.Close) {
		return fmt.Errorf("the table has not closed in %v", closing)
	}
	return nil
}

// checkEffect compares the table with what the caller was told.
func (r *run) checkEffect(ctx context.Context, failure error, want Outcome) error {
	committed := failure == nil
	if unknown, ok := errors.AsType[*deltaskip.OutcomeUnknownError](failure); ok {
		fate, err := r.table.Resolve(ctx, unknown)
		if err != nil || fate != conflict.Landed && fate != conflict.Lost {
			return fmt.Errorf("resolving %v: %v, %v", failure, fate, err)
		}
		committed = fate == conflict.Landed
	} else if errors.Is(failure, deltaskip.ErrOutcomeUnknown) {
		return fmt.Errorf("the error can't be resolved: %w", failure)
	}
	expected := want.Before
	if committed {
		expected = want.After
	}
	state, markers, err := stateOf(ctx, r.Healthy)
	if err != nil || state != expected || markers != 1 {
		return fmt.Errorf("after the error %v, the table has %d markers and is\n%s, want\n%s: %v",
			failure, markers, state, expected, err)
	}
	return nil
}
