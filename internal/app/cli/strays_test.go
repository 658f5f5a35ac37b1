package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
)

// strayed returns a table with three files. A remove has missed the first, which has the ids 2 and 3, and a vector.
func strayed(t *testing.T) sandbox {
	s := newSandbox(t, map[string]string{
		"a.csv": "id,n\n1,1\n2,2\n3,3\n", "b.csv": "id,n\n11,1\n12,2\n", "c.csv": "id,n\n21,1\n",
		"two.csv": "id,n\n2,9\n", "new.csv": "id,n\n1,9\n12,9\n",
	})
	s.run("append t a.csv --create --property delta.enableDeletionVectors=true", exitDone)
	s.run("delete t --where 'id = 1' --yes", exitDone)
	file := filepath.Base(orPanic(filepath.Glob("t/*.parquet"))[0])
	s.write("t/"+deltalog.CommitName(3), fmt.Appendf(nil, `{"remove":{"path":%q,"dataChange":true}}`, file))
	s.run("append t b.csv", exitDone)
	s.run("append t c.csv", exitDone)
	return s
}

func TestDryRunsShowTheRefusalOfAStrayRemove(t *testing.T) {
	for line, isRefused := range map[string]bool{
		"delete t --where 'id = 2'":               true,
		"delete t --where 'id < 12'":              true, // the doubted file goes whole, but another one gets a vector
		"delete t --where 'id < 10'":              false,
		"delete t --where 'id = 1 OR id = 11'":    false, // no row of the doubted file matches
		"update t --where 'id < 10' --set n=5":    true,
		"update t --where 'id = 1' --set n=5":     false,
		"update t --where 'id = 11' --set n=5":    false,
		"upsert t two.csv --key id":               true,
		"upsert t two.csv --key id --insert-only": false,
		"upsert t new.csv --key id":               false,
		"overwrite t two.csv --where 'id = 2'":    true,
		"overwrite t two.csv --where 'id < 12'":   false,
		"overwrite t two.csv":                     false,
		"compact t":                               true,
		"restore t --version 3":                   true,
		"restore t --version 0":                   false,
	} {
		t.Run(line, func(t *testing.T) {
			s := strayed(t)
			confirmed := line + " --yes"
			if strings.HasPrefix(line, "upsert") {
				confirmed = line
			}
			for _, line := range []string{line + " --dry-run", confirmed} {
				if isRefused {
					s.run(line, exitError, "Trino's OPTIMIZE, DELETE and CREATE OR REPLACE", "repeat the delete")
				} else {
					s.run(line, exitDone)
				}
			}
		})
	}
}

func TestCompactMergesTheFilesBesideADoubtedOne(t *testing.T) {
	s := strayed(t)
	s.run("compact t --dry-run", exitError, "2 small files")
	s.run("compact t --yes", exitError, "2 files were merged before this error")
}

// Without deletion vectors, an overwrite of some rows copies the other rows of their files.
func TestOverwriteCopiesNoRowOfADoubtedFile(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,city\n1,New York\n2,New York\n", "b.csv": "id,city\n2,Rome\n"})
	s.run("append t a.csv --create --partition-by city", exitDone)
	file := strings.TrimPrefix(filepath.ToSlash(orPanic(filepath.Glob("t/city=*/*.parquet"))[0]), "t/")
	respelled := "%63" + strings.ReplaceAll(file[1:], "%", "%25")
	s.write("t/"+deltalog.CommitName(2), fmt.Appendf(nil, `{"remove":{"path":%q,"dataChange":true}}`, respelled))
	for _, flag := range []string{"--dry-run", "--yes"} {
		s.run("overwrite t b.csv --where 'id = 2' "+flag, exitError, "next checkpoint")
	}
	s.run("overwrite t b.csv --where 'id <= 2' --yes", exitDone)
}
