package logpath

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxBytes limits the length of a path in the log, so that the paths of a batch fit in an Arrow array. It is far
// more than stores allow.
const MaxBytes = 16 << 10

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
