package deltalog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

func TestWalkFollowsTheLog(t *testing.T) {
	ctx, store := t.Context(), memstore.New()
	put := func(name string, padding int) {
		text := fmt.Sprintf(`{"commitInfo":{"userMetadata":%q}}`, strings.Repeat("x", padding))
		if err := store.Put(ctx, name, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	put(CommitName(0), 0)
	put(CommitName(1), 0)
	var events []string
	wait := func(waits int) error {
		switch events = append(events, fmt.Sprint("wait ", waits)); len(events) {
		case 3:
			put(CommitName(2), 2*pieceBytes) // too large to be read ahead
			put(CommitName(3), 0)
		case 6: // the table went on, and a clean-up deleted version 4
			put(CommitName(5), 0)
			put(Dir+"/00000000000000000005.checkpoint.parquet", 0)
		}
		return nil
	}
	var last time.Time
	for step, err := range Open(store, Options{}).Walk(ctx, 1, math.MaxInt64-1, wait) {
		if gap, ok := errors.AsType[*GapError](err); ok {
			events = append(events, fmt.Sprint(gap.Missing, gap.CleanedUp))
			continue
		}
		if err != nil || !step.Time.After(last) {
			t.Fatalf("%v after %v: %v", step.Time, last, err)
		}
		events, last = append(events, fmt.Sprint(step.Version)), step.Time
	}
	if got := strings.Join(events, ", "); got != "1, wait 0, wait 1, 2, 3, wait 0, [4] true" {
		t.Error(got)
	}
}

// Walk is like WalkTable, but reads the head first.
func (l *Log) Walk(ctx context.Context, first, last int64, wait func(waits int) error) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		newest, err := l.headIfReadable(ctx)
		if err != nil {
			yield(Step{}, err)
			return
		}
		l.WalkTable(ctx, newest, first, last, wait)(yield)
	}
}
