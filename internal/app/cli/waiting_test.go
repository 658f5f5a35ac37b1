package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestCommandSaysWhatItWaitsFor(t *testing.T) {
	near := &storetest.Mem{}
	err := workload.Workload{Adds: 10}.WriteCheckpoint(t.Context(), near, checkpoint.WriteOptions{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		opening, silence time.Duration
		lines            int
		about            string
	}{
		{time.Second, 2 * time.Second, 0, ""},
		{4 * time.Second, 0, 1, "still waiting: opening s3://bucket/table\n"},
		{0, 12 * time.Second, 2, "still waiting: listing _delta_log\n"},
	} {
		synctest.Test(t, func(t *testing.T) {
			answers := make(chan struct{})
			time.AfterFunc(c.silence, func() { close(answers) })
			store := storetest.Faulty(near, func(call storetest.Call) storetest.Fault {
				if call.Op == storetest.List {
					return storetest.Delay(answers)
				}
				return nil
			})
			open := func(context.Context, string, []string) (base.Store, error) {
				time.Sleep(c.opening)
				return distantTable{storetest.Distant(store)}, nil
			}
			var stdout, stderr bytes.Buffer
			code := run(t.Context(), open, []string{"snapshot", "s3://bucket/table?region=x"}, &stdout, &stderr)
			notices := stderr.String()
			if code != exitDone || strings.Count(notices, "\n") != c.lines || !strings.HasSuffix(notices, c.about) {
				t.Errorf("exit code %d, and on stderr:\n%swant %d lines with %s", code, notices, c.lines, c.about)
			}
		})
	}
}
