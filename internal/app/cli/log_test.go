package cli

import "testing"

func TestLogShowsTextAsItWasTyped(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,name\n1,a\n40,b\n"})
	s.run("append t a.csv --create --property team=R&D", exitDone)
	s.run(`delete t --yes --where "id < 30 AND name <> 'a&b'"`, exitDone)
	s.run("log t --format table", exitDone, "id < 30 AND name <> 'a&b'", "team=R&D")
	for _, format := range []string{"csv", "jsonl"} {
		s.run("log t --format "+format, exitDone, "id < 30", "R&D")
	}

	// Earlier releases stored the escapes.
	earlier := raceTable(t, info("DELETE", `"operationParameters":{"predicate":"[\"id \\u003c 30\"]"}`))
	out, _, _ := deltaskip(t, "log", earlier, "--format", "table")
	checkSays(t, out, "predicate id < 30")
}
