package action

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

func infoWith(name, value string) *CommitInfo {
	info := &CommitInfo{}
	info.Set(name, []byte(value))
	return info
}

func TestValidateFindsWhatReadersCannotParse(t *testing.T) {
	member := func(name, value string) Rest { return Rest{Fields: []Field{{name, []byte(value)}}} }
	deep := strings.Repeat("[", 1000) + strings.Repeat("]", 1000)
	for name, a := range map[string]Action{
		"text without quotes":        infoWith("a", "text"),
		"no value":                   infoWith("a", ""),
		"two members in one":         infoWith("a", `1,"b":2`),
		"a line break in a string":   infoWith("a", "\"x\ny\""),
		"too deep within the line":   infoWith("a", deep),
		"a known member, wrong type": &Add{Path: "f", Rest: member("size", `"1"`)},
		"a second action":            &Add{Path: "f", Siblings: member("remove", `{"path":"f"}`).Fields},
		"an empty vector":            &Add{Path: "f", DeletionVector: &DeletionVector{}},
		"a member of the format":     &Metadata{Format: Format{Fields: []Field{{"a", []byte("{")}}}},
		"an empty unknown action":    &Unknown{Key: "later"},
	} {
		if Validate(a) == nil {
			t.Errorf("%s is valid", name)
		}
	}
	long := &Add{Path: "f", Stats: strings.Repeat("\x00", defaultMaxBytes/6)}
	if err := Validate(long); !errors.Is(err, ErrLimit) {
		t.Errorf("a line over the limit: %v", err)
	}
}

func TestMembersAreWrittenWithoutLineBreaks(t *testing.T) {
	info := infoWith("operationParameters", "\n{\r\n\"mode\":\"Append\"\n}\n")
	const want = `{"commitInfo":{"operationParameters":{"mode":"Append"}}}`
	if got := Append(nil, info); Validate(info) != nil || string(got) != want {
		t.Errorf("%s, %v", got, Validate(info))
	}
	if got := info.OperationParameters()["mode"]; got != "Append" {
		t.Errorf("the mode is %q", got)
	}
}

// FuzzValidate checks that valid actions can be parsed again, and that every name has a path.
func FuzzValidate(f *testing.F) {
	for _, value := range []string{"1", "{\n}", "text", `"\ud800"`, "t=12:00/a b#?[1]%"} {
		f.Add("size", value)
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		rest := Rest{Fields: []Field{{name, []byte(value)}}}
		for _, a := range []Action{
			&CommitInfo{rest}, &Add{Path: name, Stats: value}, &Remove{Rest: rest},
			&Unknown{Key: name, Text: []byte(value)},
		} {
			line := Append(nil, a)
			if _, err := Parse(line); Validate(a) == nil && (err != nil || bytes.Contains(line, []byte("\n"))) {
				t.Errorf("%s is valid, but: %v", line, err)
			}
		}
	})
}
