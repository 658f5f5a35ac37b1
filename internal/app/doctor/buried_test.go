package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestBuriedCommits(t *testing.T) {
	checkpoint := fmt.Sprintf("%s/%020d.checkpoint.parquet", deltalog.Dir, 5)
	commit := deltalog.CommitName
	for _, tt := range []struct {
		name   string
		files  []string // in the order in which they were written
		buried bool
	}{
		{"written into the cleaned log", []string{commit(5), checkpoint, commit(6), commit(3)}, true},
		{"left by a clean-up that was killed", []string{commit(3), commit(5), checkpoint, commit(6)}, false},
		{"a copy in another order", []string{
			checkpoint, commit(5), commit(4), commit(3), commit(2), commit(1), commit(0),
		}, false},
		{"no table", nil, false},
	} {
		store := &storetest.Mem{}
		for i, name := range tt.files {
			if err := store.Put(t.Context(), name, []byte("{}")); err != nil {
				t.Fatal(err)
			}
			store.SetModTime(name, time.Date(2026, 1, 1, i, 0, 0, 0, time.UTC))
		}
		found, buried := Buried(t.Context(), deltalog.Open(store, deltalog.Options{}), time.Now().Add(time.Hour))
		if buried != tt.buried || buried && !strings.Contains(found.Detail, "version 3, written 2026-01-01 03:00") {
			t.Errorf("%s: %t, %+v", tt.name, buried, found)
		}
	}
}
