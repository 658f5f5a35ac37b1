package bucket_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestConnectionsAreStores(t *testing.T) {
	storetest.TestStore(t, func(*testing.T) logstore.Store { return new(bucket.Bucket).Connect(bucket.Line{}) })
	storetest.TestStore(t, func(*testing.T) logstore.Store { return new(bucket.Bucket).Store(bucket.Line{}) })
}

func TestOneRequestInAHundredStraggles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trip, requests = 50 * time.Millisecond, 50_000
		var b bucket.Bucket
		store := b.Connect(bucket.Line{Trip: trip, Timing: bucket.Even, Stragglers: true, Seed: 1})
		late := map[time.Duration]int{}
		for range requests {
			began := time.Now()
			if _, _, err := store.Get(t.Context(), "missing", 1); !errors.Is(err, logstore.ErrNotFound) {
				t.Fatal(err)
			}
			late[time.Since(began)-trip]++
		}
		short, long, longest := late[150*time.Millisecond], late[600*time.Millisecond], late[3*time.Second]
		if len(late) != 4 || short < 380 || short > 520 || long < 25 || long > 70 || longest > 15 {
			t.Errorf("requests by their delay: %v", late)
		}
		if writes, reads := b.Requests(); writes != 0 || reads != requests {
			t.Errorf("counted %d writes and %d reads", writes, reads)
		}
	})
}

func TestCanceledWriteTakesEffectUnlessTheLineIsExact(t *testing.T) {
	for timing, lands := range map[bucket.Timing]bool{bucket.Varying: true, bucket.Even: true, bucket.Exact: false} {
		synctest.Test(t, func(t *testing.T) {
			store := new(bucket.Bucket).Connect(bucket.Line{Trip: time.Second, Timing: timing})
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			written := store.Put(ctx, "file", []byte("x"))
			_, _, found := store.Get(t.Context(), "file", 1)
			if (written == nil) != lands || (found == nil) != lands {
				t.Errorf("timing %d: the write returned %v, and the read %v", timing, written, found)
			}
		})
	}
}
