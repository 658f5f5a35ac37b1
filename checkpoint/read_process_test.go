package checkpoint

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/ordered"
)

func TestPiecesInFlightFollowTheSizeOfPages(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(64))
	for _, tt := range []struct {
		workers         int
		pageBytes, want int64
	}{
		{pageBytes: 1 << 20, want: 8},
		{pageBytes: 4 << 20, want: 4},
		{pageBytes: 60 << 20, want: 2},
		{workers: 32, pageBytes: 1 << 20, want: 32},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &Checkpoint{o: Options{Workers: tt.workers}.withDefaults()}
			pieces := slices.Repeat([]piece{{group: &groupPlan{pageBytes: tt.pageBytes}}}, 100)
			var inFlight atomic.Int64
			read := func(context.Context, piece) (int64, error) {
				defer inFlight.Add(-1)
				n := inFlight.Add(1)
				time.Sleep(time.Second)
				return n, nil
			}
			var most int64
			for n, err := range process(t.Context(), c, 0, ordered.Items(pieces), read, nil) {
				if err != nil {
					t.Fatal(err)
				}
				most = max(most, n)
			}
			if most != tt.want {
				t.Errorf("%+v: %d pieces at once", tt, most)
			}
		})
	}
}
