package cli

import "testing"

func TestUpdate(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id,name,n\n1,ann,1\n2,bo,2\n3,cy,3\n", "more.csv": "id,name,n\n0,di,0\n",
	})
	s.run("append t a.csv --create", exitDone)
	s.run("alter t --add-constraint 'small=n IS NULL OR n < 10'", exitDone)
	for flags, says := range map[string]string{
		"--set n=1":                             "give --where",
		"--where true":                          "give --set",
		"--where true --set n":                  "NAME=VALUE",
		"--where true --set m=1":                "m",
		"--where true --set n=1.5":              "the new value of n",
		"--where true --set n=1 --set-null N":   "two values",
		"--where 'DELETE FROM t' --set name=me": "give a predicate",
	} {
		s.run("update t --yes "+flags, exitUsage, says)
	}
	for _, flag := range []string{"--dry-run", "--yes"} {
		s.run("update t --where 'id = 1' --set n=10 "+flag, exitError, "small")
		s.run("update t --where 'id = 9' --set n=1 "+flag, exitDone, "no row of version 2 matches")
	}
	s.run("update t --where 'id < 3' --set n=5 --dry-run", exitDone, "would update 2 rows")
	s.has("id,name,n 1,ann,1 2,bo,2 3,cy,3")
	s.run("update t --where 'id < 3' --set name=a=b --set-null n --yes --json", exitDone, `"rowsUpdated":2`)
	s.has("id,name,n 1,a=b, 2,a=b, 3,cy,3")

	addRow := func() string {
		s.run("append t more.csv", exitDone)
		return "y"
	}
	s.answer(&typist{addRow, types("y")}, "update t --where 'id < 2' --set n=7", exitDone,
		"Update 1 of 3 rows?", "Nothing was updated", "Update 2 of 4 rows?", "updated 2 rows: version 5")
	s.has("id,name,n 0,di,7 1,a=b,7 2,a=b, 3,cy,3")
}

func TestUpsertThatOnlyUpdates(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,name,n\n1,ann,1\n", "b.csv": "id,n\n1,5\n2,6\n"})
	s.run("append t a.csv --create", exitDone)
	s.run("upsert t b.csv --key id --partial --update-only --insert-only", exitUsage, "not both")
	s.run("upsert t b.csv --key id --partial --update-only --json", exitDone, `"rowsUpdated":1`, `"rowsInserted":0`)
	s.has("id,name,n 1,ann,5")
}

func TestUserMetadataOfCommands(t *testing.T) {
	s := newSandbox(t, people)
	for _, line := range []string{
		"append t a.csv --create", "upsert t b.jsonl --key id", "update t --where true --set name=x --yes",
		"delete t --where 'id = 1' --yes", "overwrite t a.csv --yes",
	} {
		s.run(line+" --user-metadata by-"+line[:6], exitDone)
		s.run("log t --json", exitDone, `"userMetadata":"by-`+line[:6])
	}
}

func TestUpdateErasesOnlyWhatItIsTold(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.jsonl": `{"id":1,"s":{"a":1,"b":2},"l":[{"a":1,"b":2}],"m":{"k":{"a":1,"b":2}},"o":{"a b":1}}` + "\n" +
			`{"id":2,"s":{"a":1},"l":[{"a":1}]}`,
	})
	s.run("append t old.jsonl --create --schema 'm map<string,struct<a:bigint,b:bigint>>' "+
		"--property delta.columnMapping.mode=name", exitDone)
	for _, flag := range []string{"--dry-run", "--yes"} {
		for value, lost := range map[string]string{
			`s={"A":3}`:       "s.b",
			`s={}`:            "s.a",
			`o={}`:            "o.`a b`",
			`l=[{"a":3}]`:     "l.element.b",
			`l=[{}]`:          "l.element.a",
			`m={"k":{"a":3}}`: "m.value.b",
		} {
			s.run("update t --where true --set '"+value+"' "+flag, exitError, "lacks the field "+lost)
		}
	}
	s.run("read t --where 's.b = 2' --count", exitDone, "1")
	for _, flag := range []string{"--dry-run", "--yes"} {
		s.run(`update t --where 'id = 2' --set 's={"a":3}' --set 'l=[{"a":3}]' --set 'o={}' `+flag, exitDone, "1 row")
		s.run(`update t --where 'id = 1' --set 's={"a":4,"b":null}' --set 'l=[]' --set-null m `+flag, exitDone, "1 row")
	}
	s.run("read t --format jsonl", exitDone,
		`"s":{"a":3,"b":null},"l":[{"a":3,"b":null}],"m":null,"o":{"a b":null}`,
		`"s":{"a":4,"b":null},"l":[],"m":null,"o":{"a b":1}`)
}
