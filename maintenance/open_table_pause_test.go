package maintenance_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
)

// A writer begins during a pause, and commits after it. So it never sees the claim, and the commit that announced the
// pause is older than its files. Invariant 5.
func TestWritersThatBeginInAPause(t *testing.T) {
	stories := map[string]struct {
		before, during int // commits of another engine
		length         time.Duration
	}{
		"reads the announcement":      {length: time.Second},
		"skips to the announcement":   {before: 40, length: time.Second},
		"skips past the announcement": {before: 40, during: 40, length: 2 * time.Minute},
	}
	for name, story := range stories {
		for _, kind := range []string{"stream", "overwrite"} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					admin := newShop(t, "delta.deletedFileRetentionDuration", "7 days")
					service := admin.process(deltaskip.Options{}, nil)
					commit := func(times int) {
						for range times {
							admin.commitLine(`{"commitInfo":{"operation":"WRITE"}}`)
						}
					}
					committed := admin.files()
					commit(story.before)

					resumed := make(chan struct{})
					written := make(chan error, 1)
					err := admin.Pause(t.Context(), func(ctx context.Context) error {
						commit(story.during)
						err := service.Refresh(ctx)
						time.Sleep(2 * time.Second)
						go func() { written <- slowWriters[kind](t.Context(), service, func() { <-resumed }) }()
						time.Sleep(story.length)
						admin.deleteAllBut(committed)
						return err
					})
					close(resumed)
					if err != nil {
						t.Fatal(err)
					}
					if err := <-written; !errors.Is(err, deltaskip.ErrFilesGone) {
						t.Errorf("the writer returned %v", err)
					}
					admin.expect(deltaskip.Query{}, 1, 2, 3)
				})
			})
		}
	}
}
