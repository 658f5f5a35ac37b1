package action

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// Validate returns an error unless readers can parse the line that [Append] writes for an action. It finds members that
// aren't JSON, incomplete deletion vectors, and lines over [DefaultMaxBytes]. It is cheap for usual actions.
func Validate(a Action) error {
	r := a.rest()
	lists := [3][]Field{r.Fields, r.Siblings}
	var vector *DeletionVector
	size := 0
	plain := len(r.Fields)+len(r.Siblings) == 0 // the encoder can't go wrong, unless the line is long
	switch a := a.(type) {
	case *Add:
		vector = a.DeletionVector
		size = len(a.Path) + len(a.Stats) + mapBytes(a.PartitionValues) + mapBytes(a.Tags)
	case *Remove:
		vector = a.DeletionVector
		size = len(a.Path) + len(a.Stats) + mapBytes(a.PartitionValues) + mapBytes(a.Tags)
	case *CommitInfo:
		plain = len(r.Siblings) == 0 // any JSON is a valid member
	case *Metadata:
		lists[2], plain = a.Format.Fields, false
	case *Unknown:
		lists[2], plain = []Field{{Name: a.Key, Value: a.Text}}, false
	default:
		plain = false
	}
	if vector != nil {
		lists[2] = vector.Fields
		size += len(vector.PathOrInlineDV)
		plain = plain && vector.plain()
	}
	for _, fields := range lists {
		for _, f := range fields {
			if _, err := jsonscan.Text(f.Value); err != nil {
				return fmt.Errorf("%s: the member %q is not JSON: %w", a.Name(), f.Name, err)
			}
			size += len(f.Name) + len(f.Value)
			plain = plain && len(f.Value) < jsonscan.MaxDepth // it can't be nested too deeply for the line
		}
	}
	if plain && size < maxPlainBytes {
		return nil
	}
	return parseAgain(a)
}

// maxPlainBytes is a size of strings that fits a line, even if every byte needs an escape of six bytes.
const maxPlainBytes = DefaultMaxBytes / 8

func (d *DeletionVector) plain() bool {
	return d.StorageType != "" && d.PathOrInlineDV != "" && (d.Offset == nil || *d.Offset >= 0) && len(d.Fields) == 0
}

func mapBytes(m map[string]*string) (n int) {
	for key, value := range m {
		n += len(key) + 1
		if value != nil {
			n += len(*value)
		}
	}
	return n
}

func parseAgain(a Action) error {
	line := append(Append(nil, a), '\n')
	if err := CheckLength(line, 0); err != nil {
		return fmt.Errorf("%s: %w", a.Name(), err)
	}
	parsed, err := Parse(line)
	if err != nil {
		return fmt.Errorf("%s: readers can't parse it: %w", a.Name(), err)
	}
	_, was := a.(*Unknown)
	if _, is := parsed.(*Unknown); was && !is {
		return fmt.Errorf("an unknown action would be read as %s: use the type of that action", parsed.Name())
	}
	return nil
}

// CheckURI returns an error unless a path is a URI that names a file, as the protocol requires of the paths in actions.
// Delta on Spark can't read a table whose log has a path that Java doesn't parse as a URI. Like Java, CheckURI accepts
// letters beyond ASCII.
func CheckURI(path string) error {
	if path == "" {
		return errors.New("the path is empty")
	}
	if !utf8.ValidString(path) {
		return errors.New("the path isn't UTF-8")
	}
	root, rest := splitRoot(path)
	if i := strings.IndexAny(rest, ":/"); i >= 0 && rest[i] == ':' || root != "" && !strings.HasPrefix(rest, "/") {
		return errors.New("invalid file URI: it has a colon before its first slash, or only a host")
	}
	for i, r := range path {
		switch {
		case r == '%' && (len(path) < i+3 || !isHex(path[i+1]) || !isHex(path[i+2])):
			return errors.New("invalid file URI: it has a percent sign that begins no escape")
		case (r == '[' || r == ']') && i < len(root): // an IPv6 address
		case r == '?' && root != "": // a query, such as a signature
		case needsEscape(r):
			return fmt.Errorf("invalid file URI: it has the character %q", r)
		}
	}
	return nil
}

// needsEscape reports whether a character is illegal in the path of a URI, or ends it.
func needsEscape(r rune) bool {
	switch r {
	case '"', '#', '<', '>', '?', '[', '\\', ']', '^', '`', '{', '|', '}':
		return true
	}
	return r <= ' ' || r > '~' && (unicode.IsControl(r) || unicode.IsSpace(r))
}
