package deltalog

import (
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestLateCommitMovesNoOtherVersion(t *testing.T) {
	tests := []struct {
		name                    string
		versions, written, want []int64
	}{
		{"before a gap", []int64{2, 8, 9}, []int64{990, 800, 900}, []int64{799, 800, 900}},
		{"right before the rest", []int64{7, 8, 9}, []int64{990, 800, 900}, []int64{799, 800, 900}},
		{"a clock was set back instead", []int64{7, 8, 9}, []int64{805, 800, 900}, []int64{805, 806, 900}},
	}
	for _, tt := range tests {
		ls := &listing{checkpoints: []checkpointSet{{version: 8, time: time.UnixMilli(810)}}}
		for i, version := range tt.versions {
			ls.commits = append(ls.commits, CommitFile{version, logstore.Entry{ModTime: time.UnixMilli(tt.written[i])}})
		}
		if got := ls.times(ls.commits); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
