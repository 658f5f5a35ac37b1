package checkpoint

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/ordered"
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
			pieces := make([]*piece, 100)
			for i := range pieces {
				pieces[i] = &piece{pageBytes: tt.pageBytes}
			}
			var inFlight atomic.Int64
			read := func(_ context.Context, p *piece) error {
				defer inFlight.Add(-1)
				p.adds = inFlight.Add(1)
				time.Sleep(time.Second)
				return nil
			}
			var most int64
			for p, err := range c.inParallel(t.Context(), ordered.FirstAlone, ordered.Items(pieces), read) {
				if err != nil {
					t.Fatal(err)
				}
				most = max(most, p.adds)
			}
			if most != tt.want {
				t.Errorf("%+v: %d pieces at once", tt, most)
			}
		})
	}
}
