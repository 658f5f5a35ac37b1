package filecache

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestACallerCanLeaveWhileAnotherReadsTheFooter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &storetest.Mem{}
		if err := inner.Put(t.Context(), nameOf(1), make([]byte, 100)); err != nil {
			t.Fatal(err)
		}
		cache := New(budget.New(0, 0).Rows)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f, err := cache.Store(inner).Open(ctx, nameOf(1))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		// The request of another caller hangs until the test ends.
		footer := f.(*file).key(leaf.Part{Kind: "footer"})
		go cache.load(t.Context(), nameOf(1), footer, func() (any, int64, error) {
			<-t.Context().Done()
			return nil, 0, t.Context().Err()
		})
		synctest.Wait()
		go func() {
			synctest.Wait()
			cancel()
		}()
		if _, err := leaf.Open(f, f.Size(), leaf.Limits{}); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}
