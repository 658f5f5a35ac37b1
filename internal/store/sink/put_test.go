package sink_test

import (
	"context"
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestPutReportsTheEndOfAContextButNoOutcome(t *testing.T) {
	for _, ended := range []error{context.Canceled, context.DeadlineExceeded} {
		for _, op := range []storetest.Op{storetest.Put, storetest.Get} {
			store := storetest.Faulty(&storetest.Mem{}, func(c storetest.Call) storetest.Fault {
				if c.Op == storetest.PutIfAbsent || c.Op == op {
					return storetest.Fail(errors.Join(logstore.ErrOutcomeUnknown, ended))
				}
				return nil
			})
			err := sink.Put(t.Context(), store, "vector.bin", []byte("rows"))
			if !errors.Is(err, ended) || errors.Is(err, logstore.ErrOutcomeUnknown) {
				t.Errorf("%v during %s: got %v", ended, op, err)
			}
		}
	}
}
