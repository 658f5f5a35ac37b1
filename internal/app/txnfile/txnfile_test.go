package txnfile

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
)

func TestParse(t *testing.T) {
	txn, err := Parse([]byte(`{"readVersion":3,"readPredicates":["id < 5","p = 1"],"readFiles":["a%20b.parquet"],
		"readAppIds":["app"],"readDomains":["d"],"isBlindAppend":false,"isolationLevel":"WriteSerializable","operation":"DELETE",
		"actions":[{"remove":{"path":"a%20b.parquet","dataChange":true}}],"note":"for people"}`))
	if err != nil {
		t.Fatal(err)
	}
	if txn.ReadVersion != 3 || len(txn.Reads) != 2 || txn.Reads[1].SQL != "p = 1" ||
		txn.ReadFiles[0].Path != "a%20b.parquet" {
		t.Errorf("read %+v", txn)
	}
	if txn.Isolation.Level != conflict.WriteSerializable {
		t.Errorf("isolation %v", txn.Isolation)
	}
	if blind := txn.CommitInfo.IsBlindAppend(); blind == nil || *blind || txn.CommitInfo.Operation() != "DELETE" {
		t.Errorf("commitInfo lacks what stood beside it: %s", action.Append(nil, txn.CommitInfo))
	}
	if r, ok := txn.Actions[0].(*action.Remove); !ok || r.Path != "a%20b.parquet" {
		t.Errorf("actions %v", txn.Actions)
	}
}

func TestErrorsSayWhere(t *testing.T) {
	for name, tt := range map[string]struct{ text, want string }{
		"not JSON":               {`{`, "ends too early"},
		"no readVersion":         {`{}`, "readVersion"},
		"bad action":             {`{"readVersion":1,"actions":[{"add":{}},{"add":7}]}`, "actions["},
		"commitInfo as action":   {`{"readVersion":1,"actions":[{"commitInfo":{}}]}`, "actions[0]"},
		"unknown level":          {`{"readVersion":1,"isolationLevel":"Chaos"}`, "isolationLevel"},
		"commitInfo not object":  {`{"readVersion":1,"commitInfo":[]}`, "commitInfo"},
		"misspelt member":        {`{"readVersion":1,"readPredicate":["id < 5"]}`, "did you mean readPredicates?"},
		"member in snake case":   {`{"read_version":1}`, "did you mean readVersion?"},
		"part of a name":         {`{"readVersion":1,"files":["a"]}`, "did you mean readFiles?"},
		"another word":           {`{"readVersion":1,"where":"id < 5"}`, "did you mean readPredicates?"},
		"action in upper case":   {`{"readVersion":1,"actions":[{"Remove":{}}]}`, "did you mean remove?"},
		"action by another word": {`{"readVersion":1,"actions":[{"delete":{}}]}`, "did you mean remove?"},
		"trailing text":          {`{"readVersion":1} x`, "follows"},
		"readVersion fractional": {`{"readVersion":1.5}`, "readVersion"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Parse([]byte(tt.text))
			if !errors.Is(err, ErrFormat) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want an ErrFormat that mentions %q", err, tt.want)
			}
		})
	}
}

func TestErrorsNameTheLineAndTheField(t *testing.T) {
	const start = "{\r\n\"note\": [1,\n2], \"readVersion\": 1,\n"
	for text, want := range map[string]string{
		"":                               "line 1: the file is empty",
		"\n[]":                           "line 2: expected an object in braces, found a JSON array",
		"{\n\"readVersion\": \"1\"}":     "line 2: readVersion: expected a whole number, found a JSON string",
		start + `"readFiles": [3]}`:      "line 4: readFiles: expected a text in double quotes",
		start + `"readfiles": {}}`:       "line 4: readFiles: expected a list",
		start + `"isBlindAppend": "no"}`: "line 4: isBlindAppend: expected true or false",
		start + `"actions": {}}`:         "line 4: actions: expected a list",
		start + `"isolationLevel": "x"}`: "line 4: isolationLevel: ",
		start + `"commitInfo": 1}`:       "line 4: commitInfo: ",
		start + `"where": "a"}`:          `line 4: unknown member "where"`,
		start + `"operation": DELETE}`:   `line 4: in or after "operation": invalid character 'D'`,
		start + "\"readFiles\": [\n\n":   `line 4: in or after "readFiles": the text ends too early`,
		start + "\"actions\": [\n{,}]}":  `line 5: in or after "actions[0]"`,
		start + "\"actions\": []}\nx":    "line 5: unexpected text",

		start + `"actions": [{"txn":{"appId":"a","version":1}},` + "\n" + `{"add":7}]}`: "line 5: actions[1]: ",

		start + `"readFiles": [],` + "\n" + `"READFILES" : ["a", 1]}`: "line 5: readFiles: expected a text",
	} {
		_, err := Parse([]byte(text))
		if !errors.Is(err, ErrFormat) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestCorpusParses(t *testing.T) {
	files := corpus.Glob(t, "conflicts", "*", "txn.json")
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Parse(data); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	t.Logf("%d transactions parse", len(files))
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(
		`{"readVersion":1,"actions":[{"add":{"path":"a","partitionValues":{},"size":1,"modificationTime":1,` +
			`"dataChange":true}}]}`))
	f.Add([]byte(`{"readVersion":0,"commitInfo":{"operation":"X"},"isolationLevel":"Serializable"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := Parse(data); err != nil && !errors.Is(err, ErrFormat) {
			t.Errorf("untyped error %v", err)
		}
	})
}

// TestNumbersAndListsAsProgramsWriteThem: spreadsheets and data frames make 4.0 of 4, and one value of a list of one.
func TestNumbersAndListsAsProgramsWriteThem(t *testing.T) {
	txn, err := Parse([]byte(`{"readVersion":4.0,"readPredicates":"id < 5","readFiles":null}`))
	if err != nil || txn.ReadVersion != 4 || len(txn.Reads) != 1 || len(txn.ReadFiles) != 0 {
		t.Errorf("%+v, %v", txn, err)
	}
}
