package live

import (
	"context"
	"errors"
	"slices"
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
