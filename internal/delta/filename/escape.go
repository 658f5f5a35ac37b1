package filename

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape returns the name of a file as the path of an add action: a URI relative to the table. Like Hadoop, it
// leaves letters of all alphabets as they are: Spark's VACUUM deletes a live file whose path has escapes for them. A
// colon before the first slash is escaped, because what precedes it would be a scheme.
func Escape(name string) string {
	var b strings.Builder
	first, _, _ := strings.Cut(name, "/")
	for i, r := range name {
		if r == ':' && i < len(first) {
			b.WriteString("%3A")
			continue
		}
		if r < utf8.RuneSelf && (r > ' ' && r != 0x7f && !strings.ContainsRune("\"#%<>?[\\]^`{|}", r)) ||
			r >= utf8.RuneSelf && !unicode.IsSpace(r) && !unicode.IsControl(r) {
			b.WriteRune(r)
			continue
		}
		for _, c := range utf8.AppendRune(nil, r) {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
