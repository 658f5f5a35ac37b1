package cli

import (
	"os"
	"strings"
	"testing"
)

// Dry runs and questions count the rows that the change takes, whatever the log says about them.
func TestPreviewsWithFalseStatistics(t *testing.T) {
	for truth, falsehood := range map[string]string{
		`\"maxValues\":{\"id\":4`: `\"maxValues\":{\"id\":2`,
		`\"numRecords\":4`:        `\"numRecords\":2`,
	} {
		s := newSandbox(t, map[string]string{"a.csv": "id,n\n1,0\n2,0\n3,0\n4,0\n", "b.csv": "id,n\n1,9\n"})
		s.run("append t a.csv --create", exitDone)
		const commit = "t/_delta_log/00000000000000000001.json"
		text, err := os.ReadFile(commit)
		if err != nil || !strings.Contains(string(text), truth) {
			t.Fatalf("%s: %v", text, err)
		}
		if err := os.WriteFile(commit, []byte(strings.Replace(string(text), truth, falsehood, 1)), 0o666); err != nil {
			t.Fatal(err)
		}
		s.run("delete t --where 'id < 3' --dry-run --json", exitDone, `"rowsDeleted":2`, `"filesRemoved":0`)
		s.run("delete t --where 'id < 9' --dry-run --json", exitDone, `"rowsDeleted":4`, `"filesRemoved":1`)
		s.run("overwrite t b.csv --where 'id < 3' --dry-run --json", exitDone, `"rowsDeleted":2`)
		s.run("update t --where 'id < 3' --set n=5 --dry-run", exitDone, "would update 2 rows")
		s.answer(&typist{types("y")}, "update t --where 'id < 3' --set n=5", exitDone, "updated 2 rows")
		s.has("id,n 1,5 2,5 3,0 4,0")
	}
}
