package logtail

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestOnlyATrustedFreeNameIsTheEnd(t *testing.T) {
	responses := map[byte]error{'c': nil, '-': logstore.ErrNotFound, '!': errors.New("throttled")}
	for _, tt := range []struct {
		log     string
		trusted bool
		found   int
		want    Outcome
	}{
		{"---", true, 0, Ended},
		{"cc-", true, 2, Ended},
		{"c-!", true, 1, Gap},
		{"-!-", true, 0, Gap},
		{"ccc", true, 3, More},
		{"c-c", true, 1, Gap},
		{"c!c", true, 1, Failed},
		{"cc-", false, 0, Expired},
	} {
		dropped := 0
		probe := Probe[int64]{
			Read:    func(_ context.Context, v int64) (int64, error) { return v, responses[tt.log[v]] },
			Trusted: func() bool { return tt.trusted },
			Drop:    func(int64) { dropped++ },
		}
		found, outcome, err := probe.Ask(t.Context(), 0, len(tt.log))
		if len(found) != tt.found || outcome != tt.want || (err != nil) != (outcome == Failed) {
			t.Errorf("%+v: commits %v, outcome %d, error %v", tt, found, outcome, err)
		}
		if len(found)+dropped != strings.Count(tt.log, "c") {
			t.Errorf("%+v: %d commits were dropped", tt, dropped)
		}
	}
}
