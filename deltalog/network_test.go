package deltalog_test

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestNetworkFailureInLargeCommitIsNotCorruption breaks the connection at each read of a commit in turn.
func TestNetworkFailureInLargeCommitIsNotCorruption(t *testing.T) {
	mem := largeCommitTable(t)
	for _, down := range []error{errors.New("connection reset"), io.ErrUnexpectedEOF} {
		for n := int64(1); ; n += allcases.Share(2*n, 1) {
			var reads atomic.Int64
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				if c.Op == storetest.ReadAt && reads.Add(1) >= n {
					return storetest.Fail(down)
				}
				return nil
			})
			s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
			if err == nil {
				s.Close()
				if reads.Load() >= n || n < 3 {
					t.Errorf("%v at read %d of %d: no error", down, n, reads.Load())
				}
				break
			}
			if !errors.Is(err, down) || errors.Is(err, deltalog.ErrCorrupt) || errors.Is(err, action.ErrCorrupt) ||
				!strings.Contains(err.Error(), deltalog.CommitName(0)) {
				t.Fatalf("%v at read %d: got %T: %v", down, n, err, err)
			}
		}
	}
}
