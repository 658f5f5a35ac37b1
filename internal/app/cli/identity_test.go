package cli

import (
	"errors"
	"os"
	"testing"
)

func TestCommandsGenerateIdentities(t *testing.T) {
	const creation = `{"protocol":{"minReaderVersion":1,"minWriterVersion":6}}
{"metaData":{"id":"a","format":{"provider":"parquet"},"partitionColumns":[],"schemaString":"{\"type\":\"struct\",` +
		`\"fields\":[{\"name\":\"id\",\"type\":\"long\",\"nullable\":false,\"metadata\":{\"delta.identity.start\":1,` +
		`\"delta.identity.step\":1,\"delta.identity.allowExplicitInsert\":false}},` +
		`{\"name\":\"name\",\"type\":\"string\",\"nullable\":true,\"metadata\":{}}]}"}}`
	s := newSandbox(t, map[string]string{
		"a.csv": "name\nann\nbo\n", "b.jsonl": `{"name":"bo"}` + "\n" + `{"id":null,"name":"cy"}`,
		"empty.csv": "id,name\n,di\n", "own.csv": "id,name\n9,ed\n",
	})
	err := os.MkdirAll("t/_delta_log", 0o700)
	err = errors.Join(err, os.WriteFile("t/_delta_log/00000000000000000000.json", []byte(creation), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	const merge = "merge --sql 'MERGE INTO t USING s ON t.name = s.name WHEN NOT MATCHED THEN INSERT *'"
	for _, write := range []string{"append", "upsert --key name", "overwrite", merge} {
		s.run(write+" t b.jsonl --dry-run", exitDone)
		s.run(write+" t own.csv --dry-run", exitError, "GENERATED ALWAYS")
	}
	s.isAt("0")
	s.run("append t a.csv --if-version 0", exitDone, "version 2") // its own reservation doesn't count
	s.run("upsert t b.jsonl --key name --if-version 2", exitDone, "inserted 1 row, updated 1")
	s.run("append t empty.csv", exitDone)
	s.run("append t own.csv", exitError, "own.csv", "GENERATED ALWAYS")
	s.has("id,name 1,ann 2,bo 3,cy 4,di")
	s.run("overwrite t a.csv --yes --if-version 6", exitDone)
	s.has("id,name 5,ann 6,bo")
	meanwhile := func() string { s.run("append t a.csv", exitDone); return "y" }
	s.answer(&typist{meanwhile}, "overwrite t a.csv --if-version 8", exitConflict, "since version 8")
	s.has("id,name 10,bo 5,ann 6,bo 9,ann")
}
