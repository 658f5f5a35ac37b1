package deltalog_test

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
)

// A side has the files that only one of two versions has, and the totals of that version.
type side struct {
	Only   map[action.Key]string
	Totals storedadds.Totals
}

func replayKey(a *action.Add) action.Key {
	return action.Key{Path: action.ReplayPath(a.Path), DV: a.DeletionVector.UniqueID()}
}

func (s side) note(a *action.Add) { s.Only[replayKey(a)] += string(action.Append(nil, a)) }

func sideOf(own, other []*action.Add) side {
	s := side{Only: map[action.Key]string{}}
	for _, a := range own {
		s.note(a)
		s.Totals.Files++
		s.Totals.Bytes += a.Size
		rows, known := colstats.Statistics(a.Stats).NumRecords()
		if a.DeletionVector != nil {
			rows -= a.DeletionVector.Cardinality
		}
		if known && s.Totals.Rows >= 0 {
			s.Totals.Rows += rows
		} else {
			s.Totals.Rows = -1
		}
	}
	for _, a := range other {
		delete(s.Only, replayKey(a))
	}
	return s
}

// The golden tables have the checkpoints of many writers.
func TestDiffAgreesWithAddsOnGoldenTables(t *testing.T) {
	for _, log := range corpus.Glob(t, "golden", "*", "*", deltalog.Dir) {
		dir := filepath.Dir(log)
		t.Run(corpus.Name(dir), func(t *testing.T) {
			now, nowAdds, err := open(t, dir, deltalog.SnapshotOptions{})
			if err != nil {
				return
			}
			for _, version := range []int64{0, now.Version / 2, max(now.Version-1, 0)} {
				then, thenAdds, err := open(t, dir, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
				if err != nil { // it may have expired
					continue
				}
				before := sideOf(nil, nil)
				after := sideOf(nil, nil)
				before.Totals, after.Totals, err = deltalog.Diff(
					t.Context(), then, now, before.note, after.note, func(_, _ []byte) {})
				want := []side{sideOf(thenAdds, nowAdds), sideOf(nowAdds, thenAdds)}
				if diff := cmp.Diff(want, []side{before, after}); diff != "" || err != nil {
					t.Errorf("since version %d: %v (-want +got):\n%s", version, err, diff)
				}
			}
		})
	}
}
