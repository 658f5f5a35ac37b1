package live

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/conflict"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAJobSkipsVersionsAndEndsWithItsGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ran []int64
		var reported []error
		b := background{ctx: t.Context(), report: func(err error) { reported = append(reported, err) }}
		j := b.add(time.Minute, func(ctx context.Context, version int64) error {
			switch ran = append(ran, version); version {
			case 3:
				panic("a bug")
			case 4:
				<-ctx.Done()
			}
			time.Sleep(time.Second)
			return ctx.Err()
		})
		for _, version := range []int64{1, 1, 3, 2} {
			j.Request(version)
		}
		j.Wait()
		j.Request(4)
		b.close()
		j.Request(5)
		synctest.Wait()
		if !slices.Equal(ran, []int64{1, 3, 4}) || len(reported) != 1 ||
			!errors.As(reported[0], new(*conflict.PanicError)) {
			t.Errorf("ran for %v, and reported %v", ran, reported)
		}
	})
}

func TestAwaitCoversTheRequestsSoFarAndNoLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var done atomic.Int64
		b := background{ctx: t.Context()}
		defer b.close()
		var j *Job
		j = b.add(time.Minute, func(_ context.Context, version int64) error {
			j.Request(version + 1)
			time.Sleep(time.Second)
			done.Store(version)
			return nil
		})
		j.Request(1)
		synctest.Wait()
		if err := j.Await(t.Context()); err != nil || done.Load() != 2 {
			t.Errorf("version %d is done: %v", done.Load(), err)
		}
	})
}
