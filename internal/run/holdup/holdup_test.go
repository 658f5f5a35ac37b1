package holdup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var (
	forPause   = Cause{Pause, "a pause"}
	forTurn    = Cause{Turn, "a turn"}
	forRequest = Cause{Store, "a request"}
)

// A step is a wait of a queue's work. The zero cause is a time in which the work waits for nothing.
type step struct {
	cause     Cause
	millis    time.Duration
	abandoned bool
}

// explanation returns what a call says if it has waited behind some steps, and ends in the last one.
func explanation(t *testing.T, steps []step) string {
	var queue Record
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ctx, call := Track(ctx, nil)
	defer call.End()
	behind := Behind(ctx, &queue)
	for i, s := range steps {
		wait := For(queue.Attach(t.Context()), s.cause)
		time.Sleep(s.millis * time.Millisecond)
		if i == len(steps)-1 {
			cancel()
			behind.End()
		}
		if s.abandoned {
			wait.Abandon()
		}
		wait.End()
	}
	err := call.Explain(ctx.Err())
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the error no longer matches that of the context: %v", err)
	}
	return strings.TrimPrefix(err.Error(), "context canceled, while waiting for ")
}

func TestCallBehindAQueueNamesTheCause(t *testing.T) {
	const nothing = "work that it shares with other calls of this process"
	left := step{forPause, 3000, true} // the callers of a group have left during a pause
	for name, c := range map[string]struct {
		steps []step
		want  string
	}{
		"open wait":                 {[]step{{cause: forPause, millis: 10}}, forPause.Text},
		"wait that is over":         {[]step{{cause: forPause, millis: 3000}, {millis: 10}}, nothing},
		"between two groups":        {[]step{left, {millis: 900}}, forPause.Text},
		"long after the last group": {[]step{left, {millis: 5000}}, forPause.Text},
		"request on the way back":   {[]step{left, {millis: 1000}, {forRequest, 20, false}}, forPause.Text},
		"later cause":               {[]step{left, {millis: 1000}, {cause: forTurn, millis: 20}}, forTurn.Text},
		"quick request":             {[]step{left, {cause: forRequest, millis: 20}}, forPause.Text},
		"lesser cause":              {[]step{left, {cause: forTurn, millis: 20}}, forPause.Text},
		"silent store":              {[]step{{forPause, 100, true}, {cause: forRequest, millis: 60}}, forRequest.Text},
		"next group sees the end":   {[]step{left, {cause: forPause, millis: 10}, {millis: 10}}, nothing},
		"next group leaves, too":    {[]step{left, {forPause, 800, true}, {forTurn, 900, false}}, forPause.Text},
		"short wait":                {[]step{left, {forPause, 1, true}, {forRequest, 20, false}}, forPause.Text},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := explanation(t, c.steps); got != c.want {
					t.Errorf("the call has waited for %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestWorkForOthersLeavesAShortWaitToThem(t *testing.T) {
	const short = 20 * time.Millisecond
	for _, c := range []struct {
		cause                 Cause
		wait                  time.Duration
		isShared, isExplained bool
	}{
		{cause: forRequest, wait: short, isShared: true},
		{cause: forRequest, wait: long, isShared: true, isExplained: true},
		{cause: forRequest, wait: 2 * long, isShared: true, isExplained: true},
		{cause: forPause, wait: short, isShared: true, isExplained: true},
		{cause: forRequest, wait: short, isExplained: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var outer Record
			if !c.isShared {
				outer.call = t.Context()
			}
			ctx, cancel := context.WithTimeout(outer.Attach(t.Context()), c.wait)
			defer cancel()
			ctx, call := Track(ctx, nil)
			defer call.End()
			wait := For(ctx, c.cause)
			<-ctx.Done()
			wait.End()
			if err := call.Explain(ctx.Err()); strings.Contains(err.Error(), c.cause.Text) != c.isExplained {
				t.Errorf("%+v: %v", c, err)
			}
		})
	}
}

func TestOtherErrorsStayAsTheyAre(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ctx, call := Track(ctx, nil)
	defer call.End()
	defer For(ctx, forPause).End()
	if err := call.Explain(context.Canceled); err != context.Canceled {
		t.Errorf("before the end of the context: %v", err)
	}
	cancel()
	for _, other := range []error{nil, errors.New("disk full"), call.Explain(ctx.Err())} {
		if err := call.Explain(other); err != other {
			t.Errorf("%v becomes %v", other, err)
		}
	}
}
