package logstore_test

import (
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestProbeNeedsNoPermissionToDelete(t *testing.T) {
	for _, failure := range []error{logstore.ErrDenied, errors.New("the container is immutable")} {
		store := storetest.Faulty(&storetest.Mem{}, func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Delete {
				return storetest.Fail(failure)
			}
			return nil
		})
		if err := logstore.Probe(t.Context(), store, "_delta_log"); err != nil {
			t.Errorf("deleting fails with %q: %v", failure, err)
		}
	}
}
