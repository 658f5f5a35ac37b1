package ledger

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestRemoverIsTheLastActionOfAFile(t *testing.T) {
	const file = 7
	remove := func(version int64) FileActions { return FileActions{Version: version, Removed: []uint64{file}} }
	add := func(version int64) FileActions { return FileActions{Version: version, Added: []uint64{file}} }
	tests := []struct {
		name    string
		commits []FileActions
		want    []int64 // up to version 5
	}{
		{"removed", []FileActions{add(1), remove(2)}, []int64{2}},
		{"removed later", []FileActions{add(1), remove(6)}, nil},
		{"added again", []FileActions{remove(2), add(3)}, nil},
		{"removed again", []FileActions{remove(2), add(3), remove(4)}, []int64{4}},
		{"a second view is behind", []FileActions{remove(2), add(3), remove(2)}, nil},
		{"a new vector", []FileActions{{Version: 2, Removed: []uint64{file}, Added: []uint64{file}}}, nil},
		{"a known writer", []FileActions{{Version: 2, Removed: []uint64{file}, Exact: true}}, nil},
	}
	for _, tt := range tests {
		l := New(false)
		for _, c := range tt.commits {
			l.SeeFiles(&c)
		}
		_, found := l.Basis().Remover(file, 5)
		if got := l.Removers(0, 5); !slices.Equal(got, tt.want) || found != (tt.want != nil) {
			t.Errorf("%s: %v, %t", tt.name, got, found)
		}
	}
}

func TestRemovalsAreForgottenLongAfterTheirCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(false)
		l.SeeFiles(&FileActions{Version: 1, Removed: []uint64{1}})
		l.SeeFiles(&FileActions{Version: 2, Removed: []uint64{2}})
		l.SeeCheckpoint(Checkpoint{Version: 1}, 0, l.Basis())
		for _, want := range [][]int64{{1, 2}, {2}} {
			time.Sleep(removalsKept * 3 / 4)
			l.SeeFiles(&FileActions{Version: 3})
			if got := l.Removers(0, 3); !slices.Equal(got, want) {
				t.Errorf("the removers are %v, want %v", got, want)
			}
		}
	})
}
