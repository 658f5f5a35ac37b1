package cli

import "testing"

func TestOverwriteAsksAgainAfterTheOldRowsWereDeleted(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	meanwhile := func() string { s.run("delete t --where 'id > 2' --yes", exitDone); return "y" }
	s.answer(&typist{meanwhile, types("n")}, "overwrite t b.jsonl --where 'id > 2'", exitError,
		"Replace 1 of 3 rows", "Replace 0 of 2 rows")
	s.has(`id,name 1,ann 2,""`)

	s.answer(&typist{}, "overwrite t b.jsonl --where 'id > 2'", exitDone) // it has nothing to ask about
	s.has(`id,name 1,ann 2,"" 3,cy 4,di`)
}

func TestOverwriteWithoutRowsPassesIfItDeletesNone(t *testing.T) {
	s := newSandbox(t, people)
	s.run("append t a.csv --create", exitDone)
	for _, flag := range []string{"--yes", "--dry-run"} {
		s.run("overwrite t header.csv --where 'id > 9' "+flag, exitDone)
		s.run("overwrite t header.csv --where 'id > 2' "+flag, exitError,
			"the input has no rows: to delete 1 row where id > 2 and write none, add --allow-empty")
	}
}
