package catalog

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
)

// ErrName matches the error for text that doesn't name a table.
var ErrName = errors.New("not the name of a table in a catalog")

// A Name is the full name of a table.
type Name struct{ Catalog, Schema, Table string }

// Scheme begins the names of tables in a catalog, where a path or a URL is expected, too.
const Scheme = "uc://"

// ParseName parses CATALOG.SCHEMA.TABLE, with or without uc:// before it. As in SQL, a part with a dot or a backquote
// needs backquotes around it.
func ParseName(text string) (Name, error) {
	if err := urlsecret.Check(text); err != nil {
		return Name{}, fmt.Errorf("catalog: %w: %w", ErrName, err)
	}
	rest := strings.TrimPrefix(text, Scheme)
	var parts []string
	for {
		part, after, err := cutPart(rest)
		if err != nil {
			return Name{}, fmt.Errorf("catalog: %q: %w: %w", text, ErrName, err)
		}
		parts = append(parts, part)
		if after == "" {
			break
		}
		rest = after[1:]
	}
	if len(parts) != 3 {
		return Name{}, fmt.Errorf("catalog: %q: %w: give CATALOG.SCHEMA.TABLE", text, ErrName)
	}
	return Name{parts[0], parts[1], parts[2]}, nil
}

// cutPart returns the first part of a name, and the rest, which is empty or begins with a dot.
func cutPart(text string) (part, rest string, err error) {
	quoted, ok := strings.CutPrefix(text, "`")
	if !ok {
		end := strings.IndexByte(text, '.')
		if end < 0 {
			end = len(text)
		}
		part, rest = text[:end], text[end:]
	}
	for ok {
		before, after, closed := strings.Cut(quoted, "`")
		if !closed {
			return "", "", errors.New("a backquote is not closed")
		}
		part += before
		if quoted, ok = strings.CutPrefix(after, "`"); ok { // two backquotes stand for one
			part += "`"
			continue
		}
		rest = after
	}
	switch {
	case rest != "" && rest[0] != '.':
		return "", "", fmt.Errorf("%q follows a closing backquote", rest)
	case part == "":
		return "", "", errors.New("a part is empty")
	case strings.ContainsAny(part, "/\x00") || part == "." || part == "..":
		// Servers refuse such names, and proxies would resolve them as paths.
		return "", "", fmt.Errorf("a part can't be %q", part)
	}
	return part, rest, nil
}

// String returns the name as [ParseName] reads it, without uc://.
func (n Name) String() string {
	parts := []string{n.Catalog, n.Schema, n.Table}
	for i, part := range parts {
		if strings.ContainsAny(part, ".`") {
			parts[i] = "`" + strings.ReplaceAll(part, "`", "``") + "`"
		}
	}
	return strings.Join(parts, ".")
}

// path returns the path of the table's schema, below the Delta API.
func (n Name) schemaPath() string {
	return "/catalogs/" + url.PathEscape(n.Catalog) + "/schemas/" + url.PathEscape(n.Schema)
}

// path returns the path of the table, below the Delta API.
func (n Name) path() string { return n.schemaPath() + "/tables/" + url.PathEscape(n.Table) }
