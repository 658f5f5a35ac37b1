package rowfile

import (
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
	"github.com/deltaskip/deltaskip/schema"
)

// maxListed limits the columns, and the values of each, that one message lists.
const maxListed = 8

// An example is a value and its place, for messages.
type example struct {
	text   string
	source string
	line   int // 0 if the source has no lines
}

func (e example) String() string {
	if e.line == 0 {
		return fmt.Sprintf("%s has %.60q", e.source, e.text)
	}
	return fmt.Sprintf("%s has %.60q in line %d", e.source, e.text, e.line)
}

// unclearTypes is the error for columns whose values have two readings. It has all of them, so that the user's next
// attempt succeeds.
type unclearTypes []unclearType

type unclearType struct {
	column  string
	example example
	advice  string
}

func (all unclearTypes) Error() string {
	var reasons, types []string
	advised := map[string]bool{}
	for _, u := range all {
		if !advised[u.advice] && len(reasons) < maxListed {
			advised[u.advice] = true
			reason := fmt.Sprintf("the type of column %s is unclear: %s: %s", u.column, u.example, u.advice)
			reasons = append(reasons, reason)
		}
		types = append(types, schema.QuoteName(u.column)+" string")
	}
	if len(types) > maxListed {
		types = append(types[:maxListed], "…")
	}
	return fmt.Sprintf("%s; or give the type, such as %s", strings.Join(reasons, "; "), SchemaFlag(types...))
}

// SchemaFlag returns the flag that declares some columns, quoted for a shell.
func SchemaFlag(columns ...string) string {
	return "--schema " + shellword.Quote(strings.Join(columns, ", "))
}
