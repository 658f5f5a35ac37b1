// Package doctor tries what a writer of a table needs from its store, so that users find a missing permission or
// setting before their first commit.
//
// It never touches a file of the table. Its own files have names that readers ignore and that cleanups recognize, in
// case it is killed before it deletes them.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"path"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// A Status is the result of a check.
type Status string

// The results. Their names are part of the command's JSON.
const (
	OK      Status = "ok"
	Warning Status = "warning" // writers work, but something needs attention
	Failed  Status = "failed"
	Skipped Status = "skipped" // the check doesn't apply, or needs another one that has failed
)

// A Finding is what a check found.
type Finding struct {
	Check  string `json:"check"`
	Status Status `json:"status"`
	Detail string `json:"detail"` // what was measured, or what is wrong and what to do
}

const (
	// Time is what a run takes at most. checksTime and deletesTime add up to it.
	Time = checksTime + deletesTime

	checksTime, deletesTime = 50 * time.Second, 10 * time.Second
	// firstTime limits the first check, so that a store that doesn't answer is reported soon.
	firstTime = 20 * time.Second
)

// Run yields the findings, each when its check has ended. It deletes its files even if ctx ends or the caller stops.
func Run(ctx context.Context, store logstore.Store) iter.Seq[Finding] {
	return func(yield func(Finding) bool) {
		e := &exam{store: store, scratch: fmt.Sprintf(".doctor-%016x-", rand.Uint64())}
		wanted := e.check(ctx, yield)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deletesTime)
		defer cancel()
		deleted := finding(ctx, "deletes", e.deletes)
		if wanted {
			yield(deleted)
		}
	}
}

// An exam is one run.
type exam struct {
	store   logstore.Store
	scratch string   // the base names of its files begin with it
	files   []string // that may exist

	small string // a file that was written by one request
	large string // a file that was written in parts; empty if there is none
	// sent and answered enclose the time when the store wrote small, which it reports as stamped.
	sent, answered, stamped time.Time
}

// check runs all checks that write. It returns false if yield did.
func (e *exam) check(ctx context.Context, yield func(Finding) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, checksTime)
	defer cancel()
	first := finding(ctx, "write and read", e.writeAndRead)
	if !yield(first) {
		return false
	}
	for _, c := range []struct {
		name string
		run  func(context.Context) (string, error)
	}{
		{"conditional writes", e.conditionalWrites}, {"listing order", e.listingOrder}, {"clock", e.clock},
		{"round trip", e.roundTrip}, {"large upload", e.largeUpload}, {"aborted upload", e.abortedUpload},
		{"encryption", e.encryption}, {"coordination", e.coordination},
	} {
		found := Finding{c.name, Skipped, "it needs a file that can be written and read"}
		if first.Status == OK {
			found = finding(ctx, c.name, c.run)
		}
		if !yield(found) {
			return false
		}
	}
	return true
}

// A warning is an error with which writers still work.
type warning struct{ error }

// finding runs a check.
func finding(ctx context.Context, name string, run func(context.Context) (string, error)) Finding {
	if ctx.Err() != nil {
		return Finding{name, Failed, "no time was left for it"}
	}
	detail, err := run(ctx)
	switch {
	case err == nil:
		return Finding{name, OK, detail}
	case errors.As(err, new(warning)):
		return Finding{name, Warning, err.Error()}
	case err == errors.ErrUnsupported:
		return Finding{name, Skipped, detail}
	case errors.Is(err, context.DeadlineExceeded):
		return Finding{
			name, Failed, "a request to the store timed out: check the endpoint and the network: " + err.Error(),
		}
	}
	return Finding{name, Failed, err.Error()}
}

// newFile returns the name for a file in a folder, and notes that it has to be deleted.
func (e *exam) newFile(dir, purpose string) string {
	name := path.Join(dir, e.scratch+purpose+".tmp")
	e.files = append(e.files, name)
	return name
}
