package deltalog

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// noTime stands for a file whose time the store doesn't report.
const noTime = -1

// logOf returns a log of empty files. Their names are a version, with a c for a checkpoint, and their values the
// minutes of their times.
func logOf(t *testing.T, files map[string]int) *Log {
	t.Helper()
	store := &storetest.Mem{}
	for file, minute := range files {
		var version int64
		fmt.Sscan(file, &version)
		name := CommitName(version)
		if file[len(file)-1] == 'c' {
			name = fmt.Sprintf("%s/%020d.checkpoint.parquet", Dir, version)
		}
		if err := store.PutIfAbsent(t.Context(), name, nil); err != nil {
			t.Fatal(err)
		}
		at := time.UnixMilli(0).Add(time.Duration(minute) * time.Minute)
		if minute == noTime {
			at = time.Time{}
		}
		store.SetModTime(name, at)
	}
	return Open(store, Options{})
}

func TestLocate(t *testing.T) {
	for _, tt := range []struct {
		name  string
		files map[string]int
		want  Place
	}{
		{"the newest commit", map[string]int{"3": 3, "4": 4}, InForce},
		{"the newest one, after a checkpoint without its commit", map[string]int{"3c": 3, "4": 4}, InForce},
		{"others went on", map[string]int{"3": 3, "4": 4, "5": 5, "6": 6}, InForce},
		{"others went on, while the clock was set back", map[string]int{"3": 3, "4": 4, "5": 1}, InForce},
		{"others went on, and a commit is missing", map[string]int{"3": 3, "4": 4, "6": 6}, InForce},
		{"others went on and wrote a checkpoint", map[string]int{"3c": 3, "3": 3, "4": 4, "5": 5, "5c": 5}, InForce},
		{"the same with equal times", map[string]int{"2c": 5, "3": 5, "4": 5, "5": 5, "5c": 5}, InForce},
		{"the same from version 0", map[string]int{"0": 0, "1": 1, "2": 2, "3": 3, "4": 4, "5": 5, "5c": 5}, InForce},
		{"the same with a file that looks late", map[string]int{"2c": 2, "3": 3, "4": 9, "5": 5, "5c": 5}, Unclear},
		{"the same before a gap", map[string]int{"3c": 3, "3": 3, "4": 4, "6": 6, "6c": 6}, Unclear},
		{"cut off", map[string]int{"3": 3, "4": 4, "5": 5, "5c": 5}, Unclear},
		{"cut off further back", map[string]int{"0": 0, "1c": 1, "3": 3, "4": 4, "5": 5, "5c": 5}, Unclear},
		{"a checkpoint of itself", map[string]int{"3": 3, "4": 4, "4c": 5}, InForce},
		{"in the middle of a gap", map[string]int{"4": 9, "7": 7, "7c": 7}, Buried},
		{"at the end of a gap", map[string]int{"4": 9, "5": 5, "5c": 5, "6": 10}, Buried},
		{"only a checkpoint of its version was left", map[string]int{"4": 9, "4c": 5}, Unclear},
		{"a clean-up under way", map[string]int{"4": 4, "7": 7, "7c": 7}, Unclear},
		{"a clean-up that left the version before it", map[string]int{"3": 3, "4": 9, "5": 5, "5c": 5}, Buried},
		{"a later commit that was prepared before, and a clean-up", map[string]int{"4": 4, "5": 3, "5c": 5}, Unclear},
		{"a checkpoint of unknown time, and a clean-up", map[string]int{"4": 4, "5": 5, "5c": noTime}, Unclear},
		{"missing after all checkpoints", map[string]int{"3c": 3, "5": 5}, Unclear},
		{"only a later commit shows it to be late", map[string]int{"2c": 2, "3": 3, "4": 9, "5": 5, "5c": 10}, Unclear},
		{"only the oldest of them does", map[string]int{"3c": 3, "4": 7, "5": 9, "6": 5, "7": 9, "7c": 9}, Unclear},
		{"gone", map[string]int{"7": 7, "7c": 7}, Unclear},
	} {
		if got, err := logOf(t, tt.files).Locate(t.Context(), 4); got != tt.want || err != nil {
			t.Errorf("%s: %s, %v, want %s", tt.name, got, err, tt.want)
		}
	}
	if _, err := logOf(t, map[string]int{"3": 3}).Locate(t.Context(), 4); !errors.Is(err, logstore.ErrNotFound) {
		t.Errorf("not there yet: %v", err)
	}
}

func TestAfter(t *testing.T) {
	for _, tt := range []struct {
		name    string
		files   map[string]int
		want    string // versions
		missing string
	}{
		{"nothing new", map[string]int{"3": 3}, "[]", ""},
		{"nothing new, and the commit is gone", map[string]int{"3c": 3}, "[]", ""},
		{"new ones", map[string]int{"3": 3, "4": 4, "5": 5}, "[4 5]", ""},
		{"new ones after a commit that is gone", map[string]int{"3c": 3, "4": 4, "5": 5, "5c": 5}, "[4 5]", ""},
		{"new ones from a checkpoint on", map[string]int{"4": 4, "4c": 4, "5": 5, "5c": 5}, "[4 5]", ""},
		{"new ones that are cut off", map[string]int{"4": 4, "5": 5, "5c": 5}, "", "[4]"},
		{"a clean-up", map[string]int{"6": 6, "6c": 6, "7": 7}, "", "[4 to 5]"},
		{"a clean-up, and what was written into the gap", map[string]int{"4": 9, "5": 8, "6": 6, "6c": 6, "7": 7},
			"", "[4 to 5]"},
		{"the clock was set back", map[string]int{"0": 0, "1": 1, "2": 2, "3": 3, "4": 9, "5": 5, "5c": 5},
			"[4 5]", ""},
		{"the same after a clean-up", map[string]int{"2": 2, "2c": 2, "3": 3, "4": 9, "5": 5, "5c": 5}, "[4 5]", ""},
		{"the same without a later checkpoint", map[string]int{"3": 3, "3c": 3, "4": 9, "5": 5}, "[4 5]", ""},
		{"a copy in reverse order", map[string]int{"0": 9, "1": 8, "2": 7, "3": 6, "4": 5, "5": 4, "5c": 3},
			"[4 5]", ""},
		{"a clean-up that has stopped", map[string]int{"3": 3, "4": 4, "5": 5, "5c": 5}, "", "[4]"},
		{"the same without times", map[string]int{"3": 3, "4": 4, "5": noTime, "5c": noTime}, "", "[4]"},
		{"a write into its only gap", map[string]int{"3": 3, "4": 9, "5": 5, "5c": 5}, "", "[4]"},
		{"the same further on", map[string]int{"3": 3, "4": 4, "5": 9, "6": 6, "6c": 6}, "", "[4 to 5]"},
		{"the same with a newer checkpoint", map[string]int{"3": 3, "4": 9, "5": 5, "5c": 10}, "", "[4]"},
		{"the same before another gap", map[string]int{"3": 3, "4": 9, "5": 5, "7": 7, "7c": 7}, "", "[4 to 6]"},
		{"a write at the newest checkpoint", map[string]int{"3": 3, "4": 9, "4c": 4, "5": 5}, "", "[4]"},
		{"two writes that only a checkpoint shows to be late", map[string]int{"3": 3, "4": 9, "5": 9, "5c": 5},
			"", "[4 to 5]"},
		{"two writes in a row", map[string]int{"3": 3, "4": 9, "5": 9, "6": 6, "6c": 10}, "", "[4 to 5]"},
		{"a write after an earlier gap", map[string]int{"0": 0, "1": 1, "3": 3, "4": 9, "5": 5, "5c": 5}, "", "[4]"},
		{"a write after a checkpoint that has stayed", map[string]int{"3c": 3, "4": 9, "5": 5, "5c": 5}, "", "[4]"},
		{"a write with the checkpoint before it", map[string]int{"3": 3, "3c": 9, "4": 9, "5": 5, "5c": 5}, "", "[4]"},
		{"two writes at a checkpoint", map[string]int{"3": 9, "3c": 3, "4": 9, "5": 5, "5c": 5}, "", "[4]"},
		{"a copy of a cleaned log in reverse order", map[string]int{"2c": 9, "3": 8, "4": 7, "5": 5, "5c": 4},
			"[4 5]", ""},
		{"a copy of its oldest files", map[string]int{"2": 9, "2c": 9, "3": 9, "4": 9, "5": 5, "5c": 5}, "[4 5]", ""},
		{"another table", map[string]int{"0": 0, "1": 1}, "", "[3]"},
	} {
		files, err := logOf(t, tt.files).After(t.Context(), 3)
		if gap, ok := errors.AsType[*GapError](err); ok {
			if got := fmt.Sprint(gap.Missing); got != tt.missing || gap.CleanedUp != (tt.name != "another table") {
				t.Errorf("%s: %+v", tt.name, gap)
			}
			continue
		}
		versions := []int64{}
		for _, f := range files {
			versions = append(versions, f.Version)
		}
		if got := fmt.Sprint(versions); got != tt.want || err != nil {
			t.Errorf("%s: %s, %v, want %s", tt.name, got, err, tt.want)
		}
	}
}

func TestALateCommitIsNotTrustedAfterAFailedRequest(t *testing.T) {
	listed := logstore.Entry{ModTime: time.UnixMilli(0), ETag: "listed"}
	read := logstore.Entry{ModTime: listed.ModTime.Add(time.Hour), ETag: "other"}
	for name, ask := range map[string]func(*Log) error{
		"late in the listing": func(l *Log) error { _, err := l.After(t.Context(), 3); return err },
		"late when read":      func(l *Log) error { return l.checkStillListed(t.Context(), 4, listed, read) },
	} {
		for failing := int64(1); ; failing++ {
			mem := logOf(t, map[string]int{"3": 3, "4": 9, "5": 5, "5c": 5}).Store()
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				if c.N == failing {
					return storetest.Fail(logstore.ErrDenied)
				}
				return nil
			})
			if ask(Open(store, Options{})) == nil {
				t.Errorf("%s: no error after request %d has failed", name, failing)
			}
			if store.Calls() < failing {
				break
			}
		}
	}
}

func TestWhenASnapshotWasTheNewest(t *testing.T) {
	store := &storetest.Mem{}
	for v := range int64(2) {
		if err := store.PutIfAbsent(t.Context(), CommitName(v),
			[]byte(`{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}
{"metaData":{"id":"a","format":{"provider":"parquet"},"schemaString":"{\"type\":\"struct\",\"fields\":[]}","partitionColumns":[],"configuration":{}}}`)); err != nil {
			t.Fatal(err)
		}
	}
	before := time.Now()
	for version, newest := range []bool{false, true} {
		v := int64(version)
		s, err := Open(store, Options{}).Snapshot(t.Context(), SnapshotOptions{Version: &v})
		if err != nil {
			t.Fatal(err)
		}
		if at := s.newestAt(); at.IsZero() == newest || newest && (at.Before(before) || at.After(time.Now())) {
			t.Errorf("version %d: %s", v, at)
		}
		s.Close()
	}
}

func TestACommitGetsANewTimeAfterTheListing(t *testing.T) {
	for name, tt := range map[string]struct {
		files map[string]int
		tag   string // of the file that was read
		want  error
	}{
		"behind a checkpoint":      {map[string]int{"3": 3, "4": 9, "5": 5, "5c": 5}, "other", logstore.ErrNotFound},
		"in a chain":               {map[string]int{"3c": 3, "4": 9, "4c": 9}, "other", nil},
		"with the listed contents": {map[string]int{"3": 3, "4": 9, "5": 5, "5c": 5}, "listed", nil},
		"after all checkpoints":    {map[string]int{"3c": 3, "4": 9}, "other", nil},
	} {
		listed := logstore.Entry{ModTime: time.UnixMilli(0), ETag: "listed"}
		read := logstore.Entry{ModTime: listed.ModTime.Add(time.Hour), ETag: tt.tag}
		if err := logOf(t, tt.files).checkStillListed(t.Context(), 4, listed, read); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhichEntriesSeemReplaced(t *testing.T) {
	second := time.Unix(100, 0)
	exact := second.Add(time.Millisecond)
	entry := func(size int64, at time.Time, tag string) logstore.Entry {
		return logstore.Entry{Size: size, ModTime: at, ETag: tag}
	}
	for name, tt := range map[string]struct {
		listed, read logstore.Entry
		want         bool
	}{
		"the same":           {entry(1, exact, ""), entry(1, exact, ""), false},
		"a rounded download": {entry(1, exact, ""), entry(1, second, ""), false},
		"a rounded listing":  {entry(1, second, ""), entry(1, exact, ""), false},
		"other ETags":        {entry(1, exact, "a"), entry(1, exact, "b"), false},
		"another size":       {entry(1, second, "a"), entry(2, second, "b"), true},
		"an older file":      {entry(1, exact.Add(time.Millisecond), ""), entry(1, exact, ""), true},
		"a much newer file":  {entry(1, second, "a"), entry(1, second.Add(time.Hour), "b"), true},
	} {
		if got := seemsReplaced(tt.listed, tt.read); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestAShortcutPassesNoCheckpoint(t *testing.T) {
	ls, err := logOf(t, map[string]int{"2": 2, "2c": 2, "3": 3, "4": 4, "5": 5, "5c": 5}).list(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	ls.checksums = ls.commits[:1]
	if before, after := ls.shortcut(4), ls.shortcut(5); before == nil || after != nil {
		t.Errorf("before it: %v, with it: %v", before, after)
	}
}
