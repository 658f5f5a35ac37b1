package upkeep

import (
	"context"
	"iter"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestCheckpointsAreDueWhenTheyPayOff(t *testing.T) {
	store := memstore.New()
	if err := store.Put(t.Context(), deltalog.CommitName(5001), make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	log, now := deltalog.Open(store, deltalog.Options{}), time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for _, tt := range []struct {
		name    string
		last    Last
		version int64
		due     bool
	}{
		{"the first one", Last{}, 10, true},
		{"only at tenth versions", Last{}, 11, false},
		{"a short log is as in Delta", Last{Version: 10, Bytes: 1e4, Time: now}, 20, true},
		{"unless its checkpoint is large", Last{Version: 9000, Bytes: 3e9, Time: ago(time.Hour)}, 9900, false},
		{"a busy table waits", Last{Version: 200, Bytes: 1e4, Time: now}, 290, false},
		{"for a hundredth version", Last{Version: 200, Bytes: 1e4, Time: now}, 300, true},
		{"a quiet one doesn't", Last{Version: 200, Bytes: 1e4, Time: ago(time.Hour)}, 210, true},
		{"small commits don't pay for a megabyte", Last{Version: 6000, Bytes: 1e6, Time: ago(time.Hour)}, 6010, false},
		{"large ones do", Last{Version: 5000, Bytes: 1e6, Time: ago(time.Hour)}, 5010, true},
		{"a thousand commits always do", Last{Version: 9000, Bytes: 3e9, Time: now}, 10000, true},
		{"and so does a day", Last{Version: 9000, Bytes: 3e9, Time: ago(day)}, 9010, true},
		{"a wrong hint doesn't stop them", Last{Version: 1e9, Bytes: 3e9, Time: now}, 300, true},
	} {
		if due := tt.last.Due(t.Context(), log, &action.Metadata{}, tt.version, now); due != tt.due {
			t.Errorf("%s: due is %t", tt.name, due)
		}
	}
}

// sizedLog lists the same commits after any version.
type sizedLog struct {
	logstore.Store
	commits []logstore.Entry
}

func (s sizedLog) List(context.Context, string, string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for _, e := range s.commits {
			if !yield(e, nil) {
				return
			}
		}
	}
}

func TestPausesOfABusyTableDontGrowWithoutEnd(t *testing.T) {
	const (
		copying = 10 * time.Second // the old files
		reading = 10e6             // bytes of commits a second
	)
	last := Last{Bytes: 100e6}
	store := memstore.New()
	if err := store.Put(t.Context(), deltalog.Dir+"/_last_checkpoint", []byte(`{"version":1,"size":1}`)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		writing     float64 // bytes of commits a second
		least, most time.Duration
	}{
		{0, Share * copying, Share * copying},
		{1e3, 99 * time.Second, 101 * time.Second},
		{4e6, 90 * time.Second, 125 * time.Second}, // ten times the time to read them is four times the pause
	} {
		var pause time.Duration
		for range 20 {
			tail := tt.writing * pause.Seconds()
			commits := []logstore.Entry{
				{Name: deltalog.CommitName(1), Size: int64(tail)},
				{Name: deltalog.CommitName(2), Size: 1e9}, // after the checkpoint
			}
			log := deltalog.Open(sizedLog{store, commits}, deltalog.Options{})
			pause = last.pauseAfter(t.Context(), log, copying+time.Duration(tail/reading*float64(time.Second)))
		}
		if pause < tt.least || pause > tt.most {
			t.Errorf("%.0f bytes a second: a checkpoint every %v, want %v to %v", tt.writing, pause, tt.least, tt.most)
		}
	}
}

// Following the advice must bring the figures below the marks from which it is given.
func TestAdviceHelps(t *testing.T) {
	sample := &Sample{
		time: time.Minute, commits: 120, commitBytes: 120 * 2e3, adds: 120, addBytes: 120 * 300, dataFiles: 120,
		tombstones: 120, removedFiles: 120, removedBytes: 120 * 1e5,
	}
	m := &action.Metadata{Configuration: map[string]string{"delta.checkpointInterval": "100"}}
	before := sample.Forecast(m)
	for _, advice := range before.Advice {
		verb, rest, _ := strings.Cut(advice, " ")
		key, value, _ := strings.Cut(strings.Split(rest, ",")[0], "=")
		switch verb {
		case "set":
			m.Configuration[key] = strings.Split(strings.TrimPrefix(value, "'"), "'")[0]
		case "unset":
			delete(m.Configuration, key)
		}
	}
	interval, err := time.ParseDuration(m.Configuration["deltaskip.minCommitInterval"])
	if err != nil || m.Configuration["delta.logRetentionDuration"] != "24 hours" {
		t.Fatalf("want fewer commits, and a log that outlasts long jobs: %q", before.Advice)
	}
	sample.commits = float64(sample.time / interval)
	after := sample.Forecast(m)
	if !before.Alarming() || after.Alarming() || after.LogFiles > manyLogFiles || after.UnusedBytes > 1.1*manyBytes {
		t.Errorf("before: %v\n%q\nafter: %v", before, before.Advice, after)
	}
}

// FuzzForecast gives the forecast a log that claims anything. Its figures must stay numbers.
func FuzzForecast(f *testing.F) {
	f.Add(`{"add":{"path":"a","partitionValues":{},"size":9,"modificationTime":0,"dataChange":true}}`, "1 hour")
	f.Add(`{"remove":{"path":"a","size":9223372036854775807,"dataChange":true}}`, "0 seconds")
	f.Add(`{"commitInfo":{"readVersion":-9223372036854775808}}`, "never")
	f.Fuzz(func(t *testing.T, commit, retention string) {
		store := &memstore.Store{} // each write takes a second
		for version := range int64(13) {
			if err := store.Put(t.Context(), deltalog.CommitName(version), []byte(commit)); err != nil {
				t.Fatal(err)
			}
		}
		sample, err := Measure(t.Context(), deltalog.Open(store, deltalog.Options{}), &deltalog.Head{Version: 12})
		if err != nil {
			return
		}
		got := sample.Forecast(&action.Metadata{Configuration: map[string]string{
			"delta.logRetentionDuration": retention, "delta.deletedFileRetentionDuration": retention,
			"deltaskip.autoVacuum": "true", "delta.autoOptimize.autoCompact": "true",
		}})
		if dollars := got.RequestDollars + got.StorageDollars; !(dollars > 0) || math.IsInf(dollars, 0) {
			t.Errorf("%v", got)
		}
	})
}

func TestBothStagesOfACheckpointShareHalfOfTheProcessors(t *testing.T) {
	for processors, want := range map[int]int{1: 1, 2: 1, 4: 1, 8: 2, 64: 16} {
		if got := Workers(processors); got != want {
			t.Errorf("%d workers for %d processors, want %d", got, processors, want)
		}
	}
}
