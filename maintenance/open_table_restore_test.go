package maintenance_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariant 5.
func TestRestoreFindsAVacuumThatItHasNotSeen(t *testing.T) {
	tests := []struct {
		name                   string
		removed, kept, running time.Duration
		ends                   bool
		want                   error
	}{
		{name: "the files have expired", removed: day, kept: time.Hour, want: deltaskip.ErrFilesGone},
		{name: "it keeps nothing", removed: time.Minute, want: deltaskip.ErrFilesGone},
		{name: "it keeps the files", removed: time.Minute, kept: time.Hour},
		{name: "it has ended", removed: day, kept: time.Hour, ends: true},
		{name: "it is dead", removed: day, kept: time.Hour, running: 2 * time.Hour},
	}
	for _, tt := range tests {
		for _, view := range []string{"opened late", "far behind", "saw only the start"} {
			synctest.Test(t, func(t *testing.T) {
				admin := newShop(t)
				restorer := admin.process(deltaskip.Options{}, nil)
				time.Sleep(time.Second)
				restore := deltaskip.RestoreOptions{Version: new(admin.Head().Version)}
				must(admin.Delete(t.Context(), "true"))
				time.Sleep(tt.removed)
				admin.logVacuum("START", tt.kept)
				if view == "saw only the start" {
					must(0, restorer.Refresh(t.Context()))
				}
				time.Sleep(time.Second + tt.running)
				if tt.ends {
					admin.logVacuum("END", tt.kept)
				}
				for range 40 {
					admin.add(5)
				}
				if view == "opened late" {
					restorer = admin.process(deltaskip.Options{}, nil)
				}
				if _, err := restorer.Restore(t.Context(), restore); !errors.Is(err, tt.want) {
					t.Errorf("%s, %s: %v, want %v", tt.name, view, err, tt.want)
				}
			})
		}
	}
}

// Invariant 5.
func TestRestoreBesideOverlappingVacuums(t *testing.T) {
	// A short VACUUM has chosen the deleted files, and a long one keeps them.
	for story, want := range map[string]error{
		"delete short long":         deltaskip.ErrFilesGone,
		"delete short long end":     deltaskip.ErrFilesGone,
		"delete long short end":     deltaskip.ErrFilesGone,
		"long delete short end":     deltaskip.ErrFilesGone,
		"end delete short":          deltaskip.ErrFilesGone,
		"delete short long end end": nil,
		"delete short end long":     nil,
		"long end delete short end": nil,
	} {
		for _, view := range []string{"follows", "opened late"} {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t)
				restore := deltaskip.RestoreOptions{Version: new(s.Head().Version)}
				for step := range strings.FieldsSeq(story) {
					time.Sleep(time.Minute)
					switch step {
					case "delete":
						must(s.Delete(t.Context(), "true"))
					case "short":
						s.logVacuum("START", 0)
					case "long":
						s.logVacuum("START", day)
					case "end":
						s.logVacuum("END", 0)
					}
				}
				if view == "opened late" {
					s = s.process(deltaskip.Options{}, nil)
				}
				if _, err := s.Restore(t.Context(), restore); !errors.Is(err, want) {
					t.Errorf("%s, %s: %v, want %v", story, view, err, want)
				}
			})
		}
	}
}

func TestRestoreAfterAFailedVacuum(t *testing.T) {
	for failure, want := range map[error]error{
		logstore.ErrDenied:         nil,
		logstore.ErrOutcomeUnknown: deltaskip.ErrFilesGone, // the requests may still take effect
	} {
		synctest.Test(t, func(t *testing.T) {
			admin := newShop(t)
			restore := deltaskip.RestoreOptions{Version: new(admin.Head().Version)}
			must(admin.Delete(t.Context(), "true"))
			time.Sleep(day)
			cleaner := admin.process(deltaskip.Options{}, func(c storetest.Call) storetest.Fault {
				if c.Op == storetest.Delete {
					return storetest.Fail(failure)
				}
				return nil
			})
			if _, _, err := must(cleaner.UnusedFiles(t.Context())).Delete(t.Context()); !errors.Is(err, failure) {
				t.Errorf("the vacuum returned %v", err)
			}
			if _, err := admin.Restore(t.Context(), restore); !errors.Is(err, want) {
				t.Errorf("after %q: %v, want %v", failure, err, want)
			}
		})
	}
}

// Invariant 5.
func TestGroupConfirmsItsFilesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		admin := newShop(t)
		var notices, lost atomic.Int64
		remote := slowly(50*time.Millisecond, func(storetest.Call) bool { return true })
		service := admin.process(deltaskip.Options{}, func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Put && strings.HasPrefix(c.Name, notice.Dir) {
				notices.Add(1)
			}
			return remote(c)
		})
		committed := admin.files()
		var callers sync.WaitGroup
		must(0, service.Pause(t.Context(), func(context.Context) error {
			for id := range int64(60) {
				txn := admin.ownFiles(10 + id)
				callers.Go(func() {
					switch _, err := service.Commit(t.Context(), txn); {
					case errors.Is(err, deltaskip.ErrFilesGone):
						lost.Add(1)
					case err != nil:
						t.Error(err)
					}
				})
				if id == 9 {
					admin.deleteAllBut(committed)
				}
			}
			time.Sleep(time.Second)
			return nil
		}))
		callers.Wait()
		if notices.Load() > 2 || lost.Load() != 10 { // the first caller may be a group of its own
			t.Errorf("%d notices, and %d calls have lost their files", notices.Load(), lost.Load())
		}
	})
}
