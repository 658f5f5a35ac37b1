package alarm

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWithTimeoutEndsLikeTheStandardOne(t *testing.T) {
	type key struct{}
	errParent := errors.New("the parent has ended")
	tests := []struct {
		name       string
		timeout    time.Duration
		end        func(parent context.CancelCauseFunc, own context.CancelFunc)
		err, cause error
	}{
		{
			name: "by its timeout", timeout: time.Second,
			end: func(context.CancelCauseFunc, context.CancelFunc) { time.Sleep(2 * time.Second) },
			err: context.DeadlineExceeded, cause: context.DeadlineExceeded,
		},
		{
			name: "by an earlier deadline of its parent", timeout: time.Hour,
			end: func(context.CancelCauseFunc, context.CancelFunc) { time.Sleep(2 * time.Minute) },
			err: context.DeadlineExceeded, cause: context.DeadlineExceeded,
		},
		{
			name: "with its parent", timeout: time.Second,
			end: func(parent context.CancelCauseFunc, _ context.CancelFunc) { parent(errParent) },
			err: context.Canceled, cause: errParent,
		},
		{
			name: "by cancel", timeout: time.Second,
			end: func(_ context.CancelCauseFunc, own context.CancelFunc) { own() },
			err: context.Canceled, cause: context.Canceled,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				outer, stop := context.WithTimeout(context.WithValue(t.Context(), key{}, "value"), time.Minute)
				defer stop()
				parent, cancelParent := context.WithCancelCause(outer)
				defer cancelParent(nil)
				wanted := time.Now().Add(min(tt.timeout, time.Minute))
				ctx, cancel := WithTimeout(parent, tt.timeout)
				child, cancelChild := context.WithCancel(ctx)
				defer cancelChild()

				tt.end(cancelParent, cancel)
				if child.Err() != tt.err {
					t.Errorf("a child has the error %v", child.Err())
				}
				cancel()
				if ctx.Err() != tt.err || context.Cause(ctx) != tt.cause {
					t.Errorf("got %v, with the cause %v", ctx.Err(), context.Cause(ctx))
				}
				if deadline, _ := ctx.Deadline(); !deadline.Equal(wanted) {
					t.Errorf("the deadline is %v, want %v", deadline, wanted)
				}
				if child.Value(key{}) != "value" {
					t.Error("the parent's value is gone")
				}
			})
		})
	}
}
