package presence

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

const concurrency = 32

// namesIn returns names for some folders. With one folder, they are in the table's own.
func namesIn(folders, files int) (names []string) {
	for i := range files {
		name := fmt.Sprintf("%06dü", i)
		if folders > 1 {
			name = fmt.Sprintf("p=%06d/%s", i%folders, name)
		}
		names = append(names, name)
	}
	return names
}

func everyNth(names []string, n int) (chosen []string) {
	for i := 0; i < len(names); i += n {
		chosen = append(chosen, names[i])
	}
	return chosen
}

func fill(t *testing.T, store logstore.Store, names []string) {
	for _, name := range names {
		if err := store.Put(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
	}
}

// checkDates looks for stored files, and for two that are missing among them.
func checkDates(t *testing.T, store logstore.Store, stored []string) {
	missing := []string{stored[0] + "x", stored[len(stored)-1] + "x"}
	dates, err := Dates(t.Context(), store, slices.Concat(missing, stored), concurrency)
	isUndated := func(name string) bool { return dates[name].IsZero() }
	if err != nil || len(dates) != len(stored) || slices.ContainsFunc(stored, isUndated) {
		t.Errorf("got %d of %d files, %v", len(dates), len(stored), err)
	}
}

func TestRequests(t *testing.T) {
	flat, tens, singles := namesIn(1, 10_000), namesIn(1000, 10_000), namesIn(10_000, 10_000)
	for _, tt := range []struct {
		name           string
		stored, wanted []string
		most           int64
	}{
		{"a few files are opened", flat, flat[:20], 22},
		{"one folder takes its pages", flat, flat, 12},
		{"a listing begins at the first file", flat, flat[5000:5500], 3},
		{"a listing leaps over other files", flat, slices.Concat(flat[:900], flat[9000:9900]), 5},
		{"a listing of other files ends after a page", flat, everyNth(flat, 250), 40},
		{"it goes on where the files lie closer", flat, slices.Concat(everyNth(flat[:5000], 500), flat[5000:]), 45},
		{"many folders take one walk", tens, tens, 13},
		{"so does a file in each folder", singles, singles, 13},
		{"a walk through other files ends", singles, singles[9900:], 105},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files := &memstore.Store{}
			fill(t, files, tt.stored)
			var requests atomic.Int64
			count := func(bucket.Op, string, int64) { requests.Add(1) }
			checkDates(t, bucket.Over(files).Connect(bucket.Line{Sent: count}), tt.wanted)
			if requests.Load() > tt.most {
				t.Errorf("%d requests, want at most %d", requests.Load(), tt.most)
			}
		})
	}
}

// unlisted is a store that refuses listings.
type unlisted struct{ logstore.Store }

func (unlisted) List(context.Context, string, string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) { yield(logstore.Entry{}, logstore.ErrDenied) }
}

func TestARefusedListingChangesNoAnswer(t *testing.T) {
	files := &memstore.Store{}
	names := namesIn(1, 100)
	fill(t, files, names)
	checkDates(t, unlisted{files}, names)
}
