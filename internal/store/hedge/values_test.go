package hedge

import (
	"context"
	"testing"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// An echo is a store and a file, whose reads return their tenant.
type echo struct{ buggy }

func (e echo) Open(context.Context, string) (logstore.File, error) { return e, nil }

func (echo) ReadAheadContext(ctx context.Context, p []byte, _ int64) (int, error) {
	return copy(p, ctx.Value(tenantKey{}).(string)), nil
}

func TestAPlainReadHasTheValuesOfItsCall(t *testing.T) {
	f, err := Store(echo{}).Open(context.WithValue(t.Context(), tenantKey{}, "first"), "a")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	reader := f.(interface {
		ReadAtUntil(context.Context, []byte, int64) (int, error)
	})
	for want, ctx := range map[string]context.Context{
		"later": context.WithValue(t.Context(), tenantKey{}, "later"),
		"first": host.NoCaller,
	} {
		got := make([]byte, len(want))
		if _, err := reader.ReadAtUntil(ctx, got, 0); err != nil || string(got) != want {
			t.Errorf("got the tenant %q, want %q: %v", got, want, err)
		}
	}
}
