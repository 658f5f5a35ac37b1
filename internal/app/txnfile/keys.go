package txnfile

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/edits"
)

// CheckKeys returns the member of an object whose name is likely a mistake for a known one, and an error. meant lists
// other names that people use, with the right one. Members with other names can hold notes.
func CheckKeys(object []byte, known []string, meant map[string]string) (mistaken string, err error) {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil {
		return "", nil // the caller reports what is wrong
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, name) }) {
			continue
		}
		right := meant[strings.ToLower(name)]
		for _, k := range known {
			if right == "" && similar(plain(name), plain(k)) {
				right = k
			}
		}
		if right != "" {
			return name, fmt.Errorf("unknown member %q; did you mean %s?", name, right)
		}
	}
	return "", nil
}

// plain returns a name without what spellings differ in, as in read_version and readVersion.
func plain(name string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "", " ", "").Replace(name))
}

// similar reports whether a name may be a misspelling of another, or a part of it such as predicates in readPredicates.
func similar(name, known string) bool {
	const part = 5
	return len(name) >= part && strings.Contains(known, name) ||
		len(name) < 64 && edits.Distance([]byte(name), []byte(known)) <= min(2, len(known)/3)
}

// A whole is a whole number, which some programs write with a decimal point, such as 4.0.
type whole int64

// UnmarshalJSON implements [json.Unmarshaler].
func (w *whole) UnmarshalJSON(text []byte) error {
	digits, fraction, _ := strings.Cut(string(text), ".")
	if strings.Trim(fraction, "0") == "" {
		text = []byte(digits)
	}
	return json.Unmarshal(text, (*int64)(w))
}

// texts is a list of strings. A single string is a list of one.
type texts []string

// UnmarshalJSON implements [json.Unmarshaler].
func (t *texts) UnmarshalJSON(text []byte) error {
	var one string
	if json.Unmarshal(text, &one) == nil && string(text) != "null" {
		*t = texts{one}
		return nil
	}
	return json.Unmarshal(text, (*[]string)(t))
}
