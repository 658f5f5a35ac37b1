package lifecycle

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A copied log has versions up to copiedNewest. Checkpoints are at the multiples of copiedInterval.
const (
	copiedInterval = 4
	copiedNewest   = 10
)

// newCleanedLog returns a log whose commits begin at a version. Each has that version as its id.
func newCleanedLog(t *testing.T, oldest int64) *burial {
	b := newBurial(t)
	for version := int64(2); version <= copiedNewest; version++ {
		info := &action.CommitInfo{}
		info.SetString("txnId", fmt.Sprint(version))
		b.write(version, info, fileNamed(fmt.Sprint(version)))
		if version%copiedInterval == 0 {
			state, err := b.snapshot().State(t.Context())
			b.must(err)
			_, err = checkpoint.Write(t.Context(), b.mem, state, checkpoint.WriteOptions{})
			b.must(err)
		}
	}
	for version := range oldest {
		b.must(b.mem.Delete(t.Context(), deltalog.CommitName(version)))
	}
	return b
}

// copyOver gives the files of the log random times, as a copy does that takes some time.
func (b *burial) copyOver(duration time.Duration, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	for e, err := range b.mem.List(b.Context(), deltalog.Dir, "") {
		b.must(err)
		b.mem.SetModTime(e.Name, time.Now().Add(time.Duration(random.Int64N(int64(duration)))))
	}
	time.Sleep(duration)
}

// forEachCopy calls a test with logs that were just copied. oldest is the version of the oldest commit.
func forEachCopy(t *testing.T, test func(b *burial, oldest int64)) {
	seeds := allcases.Share[uint64](2, 8)
	for _, oldest := range []int64{copiedInterval - 2, copiedInterval, copiedInterval + 1} {
		for _, duration := range []time.Duration{time.Second, 5 * time.Hour} {
			for seed := range seeds {
				t.Run(fmt.Sprintf("oldest=%d/duration=%s/seed=%d", oldest, duration, seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						b := newCleanedLog(t, oldest)
						b.copyOver(duration, seed)
						test(b, oldest)
					})
				})
			}
		}
	}
}

func TestTheHistoryOfACopiedLogIsReadable(t *testing.T) {
	forEachCopy(t, func(b *burial, oldest int64) {
		for first := oldest; first <= copiedNewest; first++ {
			if _, err := b.log().Since(b.Context(), first-1); err != nil {
				b.Errorf("listing from version %d: %v", first, err)
			}
			for _, err := range b.walk(first, copiedNewest, nil) {
				if err != nil {
					b.Errorf("walking from version %d: %v", first, err)
				}
			}
		}
	})
}

func TestWritersContinueTheOldVersionsOfACopiedLog(t *testing.T) {
	forEachCopy(t, func(b *burial, oldest int64) {
		read := max(oldest, copiedInterval) // earlier commits are cut off
		for version := read; version <= copiedNewest; version++ {
			s, err := txnsearch.Find(b.Context(), b.log(), fmt.Sprint(version), conflict.Holds, txnsearch.Options{})
			if err != nil || s.Commit == nil {
				b.Errorf("searching for version %d: %+v, %v", version, s, err)
			}
		}
		s, err := b.log().Snapshot(b.Context(), deltalog.SnapshotOptions{Version: &read})
		b.must(err)
		defer s.Close()
		txn := &deltaskip.Transaction{}
		b.must(txn.ReadFrom(s))
		txn.Actions = lateBatch()
		if got, err := b.committer().Commit(b.Context(), txn); got.Version != copiedNewest+1 || err != nil {
			b.Errorf("%+v, %v", got, err)
		}
	})
}
