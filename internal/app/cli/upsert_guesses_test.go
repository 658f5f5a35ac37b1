package cli

import "testing"

func TestUpsertByAPartOfTheDeclaredKey(t *testing.T) {
	s := newSandbox(t, map[string]string{"old.csv": "tenant,id,n\nb,1,1\n", "new.csv": "tenant,id,n\na,1,2\n"})
	s.quietly("append t old.csv --create --declare-key tenant,id")
	for _, flag := range []string{"", " --dry-run"} {
		s.run("upsert t new.csv --key id"+flag, exitError, "new.csv: row 1", "tenant = b", "add --replace-all-matches")
	}
	s.has("tenant,id,n b,1,1")
	s.run("upsert t new.csv --key id --replace-all-matches", exitDone)
	s.has("tenant,id,n a,1,2")
}

func TestOrderByGuessesNoZoneAndNoText(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"old.csv":      "id,n\n1,0\n",
		"versions.csv": "id,n,at\n1,1,1.9.10\n1,2,1.10.0\n",
		"times.jsonl": `{"id":1,"n":3,"at":"2026-01-01T10:00:00Z"}` + "\n" +
			`{"id":1,"n":4,"at":"2026-01-01T10:30:00"}`,
	})
	s.quietly("append t old.csv --create")
	const upsert = "upsert t --key id --order-by at "
	s.run(upsert+"versions.csv", exitError, `"1.9.10"`, "--schema 'at string'")
	s.run(upsert+"versions.csv --schema 'at string'", exitDone)
	s.has("id,n 1,1")
	s.run(upsert+"times.jsonl", exitError, "add --zone")
	s.run(upsert+"times.jsonl --zone Europe/Berlin", exitDone)
	s.has("id,n 1,3")
}

func TestDryRunKeepsAGeneratedDayOfAnotherZone(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"none.csv": "id,at,note,day\n",
		"old.csv":  "id,at,note\n1,2026-01-31T23:30:00Z,old\n",
		"new.csv":  "id,note\n1,new\n",
	})
	s.quietly("append t none.csv --create --schema 'id bigint, at timestamp, note string, day date'")
	s.editSchema(`"type":"date","nullable":true,"metadata":{}`,
		`"type":"date","nullable":true,"metadata":{"delta.generationExpression":"CAST(at AS DATE)"}`)
	s.run("append t old.csv --zone Europe/Berlin", exitDone)
	s.run("upsert t new.csv --key id --partial --dry-run", exitDone, "update 1")
	s.run("upsert t new.csv --key id --partial", exitDone)
	s.run("read t --columns note,day --format csv", exitDone, "new,2026-02-01")
}

func TestDryRunFollowsARuleOfAnotherDialect(t *testing.T) {
	s := newSandbox(t, map[string]string{"none.csv": "id,Name,loud\n", "new.csv": "id,Name\n1,Ann\n"})
	s.quietly("append t none.csv --create --schema 'id bigint, Name string, loud varchar(9)'")
	s.editSchema(`"__CHAR_VARCHAR_TYPE_STRING":"varchar(9)"`,
		`"delta.generationExpression":"upper(\\u0022Name\\u0022)"`)
	s.run("upsert t new.csv --key id --dry-run", exitDone, "would insert 1 row")
	s.run("upsert t new.csv --key id", exitDone)
	s.has("id,Name,loud 1,Ann,ANN")
}
