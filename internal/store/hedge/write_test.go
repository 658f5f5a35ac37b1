package hedge_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariant 3.
func TestCreateWithTwoCopies(t *testing.T) {
	refused := storetest.Fail(logstore.ErrNotWritten)
	lost := storetest.LoseAnswer(logstore.ErrOutcomeUnknown)
	refusedLater := func(context.Context, func() error) error {
		time.Sleep(8 * time.Second)
		return logstore.ErrNotWritten
	}
	tests := []struct {
		name          string
		file          string
		taken         bool // by another writer
		first, second storetest.Fault
		want          error
	}{
		{"the second copy wins", commit, false, after(late), nil, nil},
		{"a copy wins very late", commit, false, after(late), after(time.Minute), logstore.ErrOutcomeUnknown},
		{"a commit meets its twin", commit, false, answersAfter(late), nil, logstore.ErrOutcomeUnknown},
		{"a commit meets another's", commit, true, after(late), nil, logstore.ErrOutcomeUnknown},
		{"a data file meets its twin", dataFile, false, answersAfter(late), nil, nil},
		{"a lease meets another's", "lease", true, after(late), nil, logstore.ErrExists},
		{"the first copy wins after a refusal", commit, false, after(8 * time.Second), refused, nil},
		{"a refusal doesn't undo a lost answer", commit, false, refusedLater, lost, logstore.ErrOutcomeUnknown},
		{"a withdrawn copy may land", commit, false, refusedLater, storetest.Delay(nil), logstore.ErrOutcomeUnknown},
		{"both are refused", commit, false, refusedLater, refused, logstore.ErrNotWritten},
	}
	for _, tt := range tests {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			if tt.taken {
				r.must(r.mem.Put(t.Context(), tt.file, []byte("them")))
			}
			r.next(tt.first, tt.second, tt.second, tt.second)
			err := r.PutIfAbsent(t.Context(), tt.file, []byte("ours"))
			outcomes := []error{nil, logstore.ErrOutcomeUnknown, logstore.ErrExists, logstore.ErrNotWritten}
			for _, outcome := range outcomes {
				if errors.Is(err, outcome) != (outcome == tt.want) {
					t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
				}
			}
		})
	}
}

// Invariant 4.
func TestWritesThatMayUndoOthersAreSentOnce(t *testing.T) {
	const claim = "_delta_log/_deltaskip/claims/5a7c1f0e-3b1d-4c55-9a52-0d6e8f7b2c11-1.3000ms"
	for _, name := range []string{lastCheckpoint, claim, commit, "plain.parquet"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.next(after(late), after(late))
			for _, err := range []error{r.Put(t.Context(), name, nil), r.Delete(t.Context(), name)} {
				if !errors.Is(err, logstore.ErrOutcomeUnknown) {
					t.Errorf("%s: %v", name, err)
				}
			}
			r.wantRepeats(0, 0)
		})
	}
}

func TestHarmlessWritesAreRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		ctx := hedge.Harmless(t.Context())
		r.next(after(late), nil, after(late))
		r.must(r.Put(ctx, "hint", nil))
		r.must(r.Delete(ctx, "hint"))
		r.wantRepeats(2, 2)
	})
}

// streaming is a store with uploads, which end in a request.
type streaming struct{ logstore.Store }

func (s streaming) Create(ctx context.Context, name string) (logstore.Upload, error) {
	return sink.InMemory(ctx, s.Store, name)
}

func (r *rig) upload(data []byte) error {
	file, err := sink.Create(r.t.Context(), r.Store, dataFile)
	r.must(err)
	defer file.Discard()
	for piece := range bytes.SplitAfterSeq(data, []byte(".")) {
		_, _ = file.Write(piece) // Commit returns the error
	}
	return file.Commit()
}

func TestSmallUploadThatStragglesIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.guard(streaming{r.faulty()})
		r.takes(r.usual)
		for range 30 {
			r.must(r.upload([]byte("a. b. c")))
			r.must(r.mem.Delete(t.Context(), dataFile))
		}
		r.next(after(late), after(trip))
		began := time.Now()
		r.must(r.upload([]byte("a. b. c")))
		if took := time.Since(began); took > 4*trip {
			t.Errorf("it took %s", took)
		}
		r.wantFile(dataFile, []byte("a. b. c"))
	})
}

// Invariants 1 and 3.
func TestLargeUploadEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.guard(streaming{r.faulty()})
		large := bytes.Repeat([]byte("seventeen letters."), 200_000)
		r.must(r.upload(large))
		r.wantFile(dataFile, large)

		r.takes(func() time.Duration { return late })
		if err := r.upload(large); !errors.Is(err, hedge.ErrSilent) || !errors.Is(err, logstore.ErrOutcomeUnknown) {
			t.Error(err)
		}
		r.wantRepeats(0, 0)
	})
}

// inParts is a store whose uploads say that they hold a megabyte.
type inParts struct{ streaming }

type partUpload struct{ logstore.Upload }

func (s inParts) Create(ctx context.Context, name string) (logstore.Upload, error) {
	u, err := s.streaming.Create(ctx, name)
	return partUpload{u}, err
}

func (partUpload) Held() int      { return 1 << 20 }
func (partUpload) Limit(int64)    {}
func (partUpload) Unconditional() {}
func (partUpload) Abort() error   { return nil }

func TestSilentEndOfAnUploadInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.guard(inParts{streaming{r.faulty()}})
		onePart := bytes.Repeat([]byte("seventeen letters."), 200_000)
		r.next(after(late))
		r.must(r.upload(onePart))
		r.wantFile(dataFile, onePart)

		// The parts that have been sent give the last request no more time.
		began := time.Now()
		r.takes(func() time.Duration { return late })
		err := r.upload(bytes.Repeat(onePart, 4))
		if took := time.Since(began); !errors.Is(err, hedge.ErrSilent) || took > 3*time.Minute {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

// unstoppable is a store whose writes land although they were canceled.
type unstoppable struct{ logstore.Store }

func (s unstoppable) Put(ctx context.Context, name string, data []byte) error {
	return s.Store.Put(context.WithoutCancel(ctx), name, data)
}

func (s unstoppable) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.Store.PutIfAbsent(context.WithoutCancel(ctx), name, data)
}

// Invariant 4.
func TestLateCopyKeepsTheETag(t *testing.T) {
	for _, streams := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			var store logstore.Store = unstoppable{r.faulty()}
			if streams {
				store = streaming{store}
			}
			r.guard(store)
			r.next(after(late))
			r.must(r.upload([]byte("rows")))
			written := r.entryOf(dataFile)
			time.Sleep(2 * late)
			r.must(r.upload([]byte("rows")))
			if now := r.entryOf(dataFile); now != written {
				t.Errorf("%T: the file was %v, and is %v", store, written, now)
			}

			r.must(r.upload([]byte("other rows"))) // a caller can still replace it
			r.wantFile(dataFile, []byte("other rows"))
		})
	}
}

// Invariant 3.
func TestVisibleLocalFileMayNotBeDurable(t *testing.T) {
	tests := []struct {
		syncing      time.Duration
		result, want error
	}{
		{20 * time.Second, nil, nil},
		{20 * time.Second, logstore.ErrNotDurable, logstore.ErrNotDurable},
		{late, nil, logstore.ErrNotDurable},
	}
	for _, tt := range tests {
		for _, name := range []string{commit, dataFile} {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.guard(aroundFolder{r.faulty(), &logstore.Local{}})
				r.next(func(_ context.Context, do func() error) error {
					defer time.Sleep(tt.syncing)
					return errors.Join(do(), tt.result)
				})
				if err := r.PutIfAbsent(t.Context(), name, nil); !errors.Is(err, tt.want) {
					t.Errorf("%s, %+v: %v", name, tt, err)
				}
			})
		}
	}
}
