package rowfile

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"
)

// Invariants 2 and 5.
func TestJSONArrays(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeff [\r\n {\n \"a\": 9007199254740993\n },\n {}\n]\n": "{\"a\":9007199254740993}\n{\"a\":null}\n",
		`[{"a":1},{"a":"x"}]`: "element 2, column a",
		`[{"a":1},7]`:         "element 2",
		`[{"a":1} {"a":2}]`:   "element 2 of the array is not valid JSON",
		`[{"a":1}`:            "cut off",
		`[{"a":1},{"a"`:       "cut off",
		`[{"a":1}][{"a":2}]`:  "more text follows",
		`[{"a":"` + strings.Repeat("x", 2*chunkBytes): "MaxLineBytes",
	} {
		got, err := asJSON(pipes(t, Options{MaxLineBytes: 100}, nil, text).Rows(t.Context(), schemaOf(t, "a bigint")))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%.40q: got %s, want %s", text, got, want)
		}
	}
}

// FuzzJSONArray checks that exactly the valid arrays of objects become valid lines, one for each element.
func FuzzJSONArray(f *testing.F) {
	for _, rest := range []string{
		"]", "{},\n{\"a\": [1,\n2]}] ", "{},]", "{},", "1}", "]]", `{"a":"01"}]`, `{"a":1 2}]`, `{"\\":"\" }"}]`,
	} {
		f.Add(rest)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		text := "[" + rest[:min(len(rest), 5000)] // too short for the library's limit of depth
		var elements []json.RawMessage
		wantValid := json.Unmarshal([]byte(text), &elements) == nil
		var want bytes.Buffer
		for _, element := range elements {
			wantValid = wantValid && element[0] == '{' && json.Compact(&want, element) == nil
			want.WriteByte('\n')
		}
		lines, err := io.ReadAll(newArrayReader(strings.NewReader(text), len(text)))
		valid := err == nil
		for line := range bytes.Lines(lines) {
			valid = valid && json.Valid(line)
		}
		if valid != wantValid || valid && !bytes.Equal(lines, want.Bytes()) {
			t.Errorf("got %q, %v, want %q, valid: %t", lines, err, &want, wantValid)
		}
	})
}
