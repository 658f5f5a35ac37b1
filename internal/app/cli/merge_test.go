package cli

import (
	"slices"
	"strings"
	"testing"
)

const applyChanges = `MERGE INTO stock t USING changes s ON t.id = s.id
WHEN MATCHED AND s.op = 'D' THEN DELETE -- and not by a flag
WHEN MATCHED THEN UPDATE SET n = t.n + s.n
WHEN NOT MATCHED THEN INSERT *;
`

func withStock(t *testing.T) sandbox {
	s := newSandbox(t, map[string]string{
		"stock.csv":     "id,n\n1,10\n2,20\n",
		"changes.csv":   "id,n,op\n1,1,U\n2,,D\n3,3,U\n",
		"changes.jsonl": `{"id":1,"n":1,"op":"U"}` + "\n" + `{"id":2,"op":"D"}` + "\n" + `{"id":3,"n":3}`,
		"twice.csv":     "id,n,op\n1,1,U\n3,3,U\n1,2,U\n",
		"header.csv":    "id,n,op\n",
		"none.json":     "[]",
		"apply.sql":     "\uFEFF" + strings.ReplaceAll(applyChanges, "\n", "\r\n"),
	})
	s.run("append t stock.csv --create", exitDone)
	return s
}

func TestMerge(t *testing.T) {
	for _, input := range []string{"changes.csv", "changes.jsonl"} {
		s := withStock(t)
		merge := "merge t " + input + " --sql-file apply.sql"
		before := s.files()
		s.run(merge, exitUsage, "--yes")
		s.run(merge+" --dry-run", exitDone, "would insert 1 row, update 1, delete 1")
		s.answer(strings.NewReader("n\n"), merge, exitError, "Insert 1 row, update 1, and delete 1?")
		if after := s.files(); !slices.Equal(after, before) {
			t.Errorf("the files were %v, and are %v", before, after)
		}
		s.run(merge+" --yes --json", exitDone, `"version":2,`, `"rowsInserted":1,"rowsUpdated":1,"rowsDeleted":1`)
		s.has("id,n 1,11 3,3")
	}
}

func TestMergeAsksAgainIfTheCountsChange(t *testing.T) {
	s := withStock(t)
	user := &typist{
		func() string { s.run("delete t --where 'id = 1' --yes", exitDone); return "y" },
		func() string { return "y" },
	}
	s.answer(user, "merge t changes.csv --sql-file apply.sql", exitDone,
		"Insert 1 row, update 1, and delete 1?", "Nothing was merged", "Insert 2 rows, update 0, and delete 1?")
	s.has("id,n 1,1 3,3")
}

func TestMergeOfNoRows(t *testing.T) {
	const mirror = ` --yes --sql "MERGE INTO t USING s ON t.id = s.id WHEN NOT MATCHED BY SOURCE THEN DELETE"`
	s := withStock(t)
	s.run("merge t header.csv --sql-file apply.sql --yes", exitDone, "inserted 0 rows", "version 1")
	s.run("merge t none.json --sql-file apply.sql --yes", exitDone, "inserted 0 rows", "version 1")
	s.run("merge t none.json"+mirror, exitError, "the input is empty")
	s.run("merge t none.json --sql-file apply.sql --yes --json", exitDone, `"sourceRows":0`)
	s.answer(strings.NewReader("n\n"), "merge t header.csv"+strings.TrimPrefix(mirror, " --yes"), exitError,
		"The source has no rows. Insert 0 rows, update 0, and delete 2?")
	s.run("merge t header.csv"+mirror, exitDone, "the source has no rows", "deleted 2")
}

func TestMergeRefusals(t *testing.T) {
	s := withStock(t)
	const merge = `merge t changes.csv --yes --sql "MERGE INTO t USING s ON t.id = s.id `
	s.run("merge t changes.csv --yes", exitUsage, "give either --sql")
	s.run("merge t --yes --sql -", exitUsage, "the statement or the rows")
	s.run(merge+`WHEN MATCHED THEN INSERT *"`, exitUsage, "expected UPDATE or DELETE")
	s.run(merge+`WHEN MATCHED THEN UPDATE SET n = s.m"`, exitUsage, "in the source")
	s.run(merge+`WHEN MATCHED AND hour(now()) > t.n THEN DELETE"`, exitUsage, "add --zone")
	s.run(merge+`WHEN NOT MATCHED THEN INSERT (id) VALUES (op)"`, exitError, "changes.csv: line 2, column op")
	s.run(merge+`WHEN NOT MATCHED THEN INSERT (id) VALUES (trim(op))"`, exitError, "changes.csv: row 3", "column id")
	s.run("merge t changes.csv twice.csv --sql-file apply.sql --yes", exitError, ": row 1 of changes.csv matches")
	s.run("merge t twice.csv --sql-file apply.sql --yes", exitError, "twice.csv: row 3, key s.id = 1L: row 1 matches")
	s.run("merge t changes.csv --sql-file apply.sql --yes --limit MaxUpsertBytes=100", exitError, "MaxUpsertBytes")
	s.run("merge none changes.csv --sql-file apply.sql --yes", exitError, "none")
	s.has("id,n 1,10 2,20")
}
