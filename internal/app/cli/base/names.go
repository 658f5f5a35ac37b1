package base

import (
	"encoding/csv"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// Users write a name as it is, or in back quotes as in SQL. The library takes most names without quotes.

// quotedName matches a name in back quotes at the start of a text, with the blanks around it.
var quotedName = lazy.Regexp("^ *`((?:[^`]|``)+)` *")

// PlainName returns a name without its back quotes, if it has any.
func PlainName(text string) string {
	if m := quotedName().FindStringSubmatch(text); m != nil && m[0] == text {
		return strings.ReplaceAll(m[1], "``", "`")
	}
	return text
}

// cutOutsideQuotes is like [strings.Cut], but skips names in back quotes. These begin the text, or follow a dot.
func cutOutsideQuotes(text string, separator byte) (before, after string, found bool) {
	for i := 0; i < len(text); i++ {
		if i == 0 || text[i-1] == '.' {
			i += len(quotedName().FindString(text[i:]))
		}
		if i < len(text) && text[i] == separator {
			return text[:i], text[i+1:], true
		}
	}
	return text, "", false
}

// SplitNames splits a list at its commas, and drops the blanks after them. Other blanks may be part of a name. A name
// with a comma needs back quotes, which stay, or the double quotes of CSV.
func SplitNames(list string) (names []string, err error) {
	switch {
	case list == "":
		return nil, nil
	case strings.Contains(list, "`"):
		for more := true; more; {
			var name string
			name, list, more = cutOutsideQuotes(list, ',')
			names = append(names, name)
		}
	default:
		if names, err = csv.NewReader(strings.NewReader(list)).Read(); err != nil {
			return nil, err
		}
	}
	for i := 1; i < len(names); i++ {
		names[i] = strings.TrimLeft(names[i], " ")
	}
	return names, nil
}

// CutName cuts a text after a name, which may be in backquotes, at a separator.
func CutName(text string, separator byte) (name, rest string, found bool) {
	name, rest, found = cutOutsideQuotes(text, separator)
	return PlainName(name), rest, found
}

// A NameList is the value of a flag that takes names with commas between them, and may be repeated.
type NameList struct {
	Names *[]string
	AsSQL bool // the names keep their quotes, because they may be paths such as `a b`.c
}

// Set implements [pflag.Value].
func (l NameList) Set(text string) error {
	names, err := SplitNames(text)
	for _, name := range names {
		if !l.AsSQL {
			name = PlainName(name)
		}
		*l.Names = append(*l.Names, name)
	}
	return err
}

// String implements [pflag.Value].
func (l NameList) String() string { return strings.Join(*l.Names, ",") }

// Type implements [pflag.Value].
func (l NameList) Type() string { return "stringSlice" } // so shell completion offers the flag again

// A OneName is the value of a flag that takes one name.
type OneName struct{ Name *string }

// Set implements [pflag.Value].
func (n OneName) Set(text string) error {
	*n.Name = PlainName(text)
	return nil
}

// String implements [pflag.Value].
func (n OneName) String() string { return *n.Name }

// Type implements [pflag.Value].
func (n OneName) Type() string { return "string" }
