package cli

import (
	"testing"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestCommandsSurviveAndHealADamagedPage(t *testing.T) {
	for _, column := range []string{"add.path", "add.stats_parsed.minValues.id"} {
		t.Run(column, func(t *testing.T) {
			s := newSandbox(t, map[string]string{"low.csv": "id\n1\n2\n", "high.csv": "id\n3\n4\n"})
			s.run("append t low.csv --create", exitDone)
			s.run("append t high.csv", exitDone, "version 2")
			s.run("checkpoint t", exitDone)
			files := s.run("files t --where 'id < 3'", exitDone)
			store := orPanic(logstore.OpenLocal("t"))
			defer store.Close()
			name := checkpoint.Name{Version: 2}.String()
			parquettest.DamageActions(t, store, deltalog.Dir+"/"+name, 0, column)

			s.has("id 1 2 3 4")
			if got := s.run("files t --where 'id < 3'", exitDone); got != files {
				t.Errorf("files: %s, want %s", got, files)
			}
			s.run("doctor t --json", exitDone, name, "Older files of the log can replace it")
			makeOld(t, "t")
			s.run("clean t", exitDone, "nothing has expired")
			s.run("delete t --where 'id = 1' --yes", exitDone)
			s.run("checkpoint t", exitDone)
			makeOld(t, "t")
			s.run("clean t --files --json", exitDone, `"oldest":3`)
			s.has("id 2 3 4")
		})
	}
}
