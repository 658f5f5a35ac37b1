package conflict

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
)

// On S3, Databricks only guarantees safe commits among the writers of one workspace. It takes no other log store.
func TestDatabricksCountsAsSpark(t *testing.T) {
	store, seen := shared{newTable(t)}, &sighted{}
	commit := strings.Replace(sparkCommit("s"), "Apache-Spark/4.1.0 Delta-Lake/4.4.0",
		"Databricks-Runtime/16.4.x-scala2.12", 1)
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(commit)); err != nil {
		t.Fatal(err)
	}
	c := newGroup(t, store, GroupOptions{
		Observer: seen, Spark: RefuseSpark,
	})
	_, err := c.Commit(t.Context(), readTxn(t, store, add("a")))
	c.Close()
	if !errors.Is(err, ErrSpark) || !strings.Contains(err.Error(), "Unity Catalog") || seen.warn != 1 {
		t.Errorf("%v, %d warnings", err, seen.warn)
	}
}

// A run that is too long would hide a sighting from all later writers. One that is too short costs them requests.
func TestACommitStatesWhatItsWriterHasExamined(t *testing.T) {
	for _, tt := range []struct {
		name    string
		spark   int64   // the version of Spark's commit; 0 if there is none
		skipped []int64 // how many versions of others precede each of ours
		want    string  // in the last of ours
	}{
		{name: "a short log", skipped: []int64{10}, want: "[0,11]"},
		{name: "a sighting", spark: 5, skipped: []int64{10}, want: "[6,11]"},
		{name: "a long log", skipped: []int64{100}, want: "[37,101]"},
		{name: "two searches that meet", skipped: []int64{10, 200}, want: "[0,212]"},
		{name: "a gap between two searches", skipped: []int64{10, 300}, want: "[56,312]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			store := shared{newTable(t)}
			c := newCommitter(t, store, CommitOptions{Observer: &sighted{}, Spark: WarnOfSpark})
			defer c.Close()
			var last Committed
			for _, others := range tt.skipped {
				for i := range others {
					version := last.Version + 1 + i
					text := add(fmt.Sprint("other", version))
					if version == tt.spark {
						text = sparkCommit("s")
					}
					if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(version), []byte(text)); err != nil {
						t.Fatal(err)
					}
				}
				var err error
				last, err = c.Commit(t.Context(), readTxn(t, store, add(fmt.Sprint("own", last.Version))))
				if err != nil {
					t.Fatal(err)
				}
			}
			if got := string(last.Written.Info.Get(hazards.SafeKey)); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestTheDetectorCorrectsTheRangeOfAHead(t *testing.T) {
	now := history{table: "t", restarts: 1}
	earlier := history{table: "t"}
	ofHead := safeRange{first: 10, next: 20, in: now}
	for _, tt := range []struct {
		name     string
		searched safeRange
		seen     *WinnerInfo
		first    int64
	}{
		{name: "an adjacent search extends it", searched: safeRange{2, 10, now}, first: 2},
		{name: "a version lies between them", searched: safeRange{2, 9, now}, first: 10},
		{name: "the search was in another history", searched: safeRange{2, 10, earlier}, first: 10},
		{name: "Spark has overwritten one of its commits", seen: &WinnerInfo{Version: 19}, first: 20},
		{name: "Spark has committed later", seen: &WinnerInfo{Version: 20}, first: 10},
	} {
		s := &sparkDetector{searched: tt.searched, seen: tt.seen, seenIn: now.table}
		if got := s.correct(ofHead).first; got != tt.first {
			t.Errorf("%s: the range begins with %d, want %d", tt.name, got, tt.first)
		}
	}
}

// A later run may cover the commit that Spark has overwritten, so the search alone would skip it.
func TestASightingByAnotherReaderCounts(t *testing.T) {
	eachBypass(t, CommitOptions{}, []string{basicProtocol, table()}, func(t *testing.T, u *unreadLog) {
		u.others(sparkCommit("s"))
		seen, err := u.log.Commit(t.Context(), 2)
		if err != nil {
			t.Fatal(err)
		}
		u.core().hazards.See(fileindex.ForHazards(seen))
		u.others(fmt.Sprintf(`{"commitInfo":{%q:[0,3]}}`, hazards.SafeKey))
		if _, err := u.commit(u.writeFile("new")); !errors.Is(err, ErrSpark) {
			t.Errorf("got %v", err)
		}
	})
}
