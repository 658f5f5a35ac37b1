package conflict

import (
	"context"
	"reflect"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// maxProbed limits how many stores are remembered.
const maxProbed = 64

// probed has the last stores that passed the probe. They are not tested again for each committer.
var probed struct {
	mu     sync.Mutex
	stores []logstore.Store
}

// probeOnce tests whether a store refuses to create a name twice, unless the store has passed that test before.
// It calls then as [logstore.ProbeThen] does.
func probeOnce(ctx context.Context, store logstore.Store, then func()) error {
	bare := hedge.Bare(store) // each log has a guard of its own
	comparable := reflect.ValueOf(bare).Comparable()
	probed.mu.Lock()
	passed := comparable && slices.Contains(probed.stores, bare)
	probed.mu.Unlock()
	if passed {
		then()
		return nil
	}
	err := logstore.ProbeThen(ctx, store, deltalog.Dir, then)
	if err == nil && comparable {
		probed.mu.Lock()
		defer probed.mu.Unlock()
		probed.stores = append(probed.stores[max(0, len(probed.stores)-maxProbed+1):], bare)
	}
	return err
}
