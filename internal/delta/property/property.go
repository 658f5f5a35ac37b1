// Package property knows the keys of Delta's table properties, and the values that each accepts.
//
// The rules are those of Delta on Spark. A key may have any letter case when a table is created, but is stored in one
// spelling, and readers look only for that spelling. Most values may have any letter case. The keys of deltaskip
// itself (own.go) are spelled by the same rules. All other keys belong to the user.
package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/edits"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// A Use is a kind of work on a table. Each kind depends on the properties of those before it, too.
type Use uint8

// An invalid value stops only the work that would have to guess its meaning, so other writers of the table can go on.
const (
	Writing  Use = iota // any commit
	Removing            // a commit that deletes or changes rows
	Cleaning            // deleting files, which can't be undone
)

type definition struct {
	key    string
	values values
	stops  Use // the first kind of work that an invalid value stops
}

// values are the values that a property accepts.
type values struct {
	description string
	// parse returns a value in the spelling that all engines read, and whether it is valid.
	parse func(text string) (string, bool)
}

var (
	boolean = oneOf("true", "false")
	anyText = values{"any text", func(text string) (string, bool) { return text, true }}

	duration = values{
		`an interval such as "interval 7 days" or "36 hours", without months or years`,
		func(text string) (string, bool) {
			seconds, err := ParseInterval(text)
			return text, err == nil && seconds >= 0
		},
	}

	byteCount      = matching(`(?i)^\s*[0-9]+\s*[kmgtp]?b?\s*$`, `a size such as "268435456" or "256mb"`)
	parquetVersion = matching(`^(1\.0\.0|2\.[0-9]+\.[0-9]+)$`, "1.0.0 or 2.12.0")
	codec          = oneOf("zstd", "snappy", "gzip", "lz4_raw", "lz4", "uncompressed", "none")
)

func matching(pattern, description string) values {
	re := lazy.Regexp(pattern)
	return values{description, func(text string) (string, bool) { return text, re().MatchString(text) }}
}

// oneOf accepts the words in any letter case.
func oneOf(words ...string) values {
	return values{strings.Join(words, " or "), func(text string) (string, bool) {
		if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, text) }); i >= 0 {
			return words[i], true
		}
		return text, false
	}}
}

func exactlyOneOf(words ...string) values {
	parse := func(text string) (string, bool) { return text, slices.Contains(words, text) }
	return values{strings.Join(words, " or "), parse}
}

// someOf accepts a list of different words, with commas and without spaces.
func someOf(words ...string) values {
	return values{"some of " + strings.Join(words, ","), func(text string) (string, bool) {
		list := strings.Split(text, ",")
		for i, word := range list {
			if !slices.Contains(words, word) || slices.Contains(list[:i], word) {
				return text, text == ""
			}
		}
		return text, true
	}}
}

func atLeast(least int64, bits int) values {
	return values{fmt.Sprintf("a whole number of at least %d", least), func(text string) (string, bool) {
		n, err := strconv.ParseInt(text, 10, bits)
		return text, err == nil && n >= least
	}}
}

// check returns an error if the property doesn't accept a value.
func (d *definition) check(value string) error {
	if _, ok := d.values.parse(value); !ok {
		return fmt.Errorf("table property %s is %q, but must be %s", d.key, value, d.values.description)
	}
	return nil
}

// These have the properties of Delta and of deltaskip by their keys, as spelled and in lower case.
var byKey, ownByKey = index(known), index(own)

func index(list []definition) map[string]*definition {
	m := map[string]*definition{}
	for i, d := range list {
		m[d.key], m[strings.ToLower(d.key)] = &list[i], &list[i]
	}
	return m
}

// Normalize returns a property as it should be stored. It leaves unknown keys and invalid values as they are.
func Normalize(key, value string) (string, string) {
	lower := strings.ToLower(key)
	if d := cmp.Or(byKey[lower], ownByKey[lower]); d != nil {
		value, _ = d.values.parse(value)
		return d.key, value
	}
	if prefix := openPrefix(key); prefix != "" {
		return prefix + key[len(prefix):], value
	}
	return key, value
}

// openPrefix returns the prefix of a key whose rest the user chooses, or "".
func openPrefix(key string) string {
	for _, prefix := range openPrefixes {
		if len(key) >= len(prefix) && strings.EqualFold(key[:len(prefix)], prefix) {
			return prefix
		}
	}
	return ""
}

// IsConstraint reports whether a property is a CHECK constraint. Spark reads these keys in any letter case.
func IsConstraint(key string) bool { return openPrefix(key) == ConstraintPrefix }

// isUnknown reports whether a key begins with "delta.", but readers would ignore it.
func isUnknown(key string) bool {
	d := byKey[key]
	return (d == nil || d.key != key) && strings.HasPrefix(strings.ToLower(key), "delta.") && openPrefix(key) == ""
}

// CheckKey returns an error if a key begins with "delta.", but is not known.
func CheckKey(key string) error {
	if err := CheckSpelling(key); err != nil || !isUnknown(key) {
		return err
	}
	return fmt.Errorf(`table property %s is not known: keys of your own must not begin with "delta."`, key)
}

// CheckSpelling is like [CheckKey], but accepts keys that resemble no known one. Newer engines may know them.
func CheckSpelling(key string) error {
	if !isUnknown(key) {
		return nil
	}
	return misspelled(key, similarKey(strings.ToLower(key)))
}

// longestKey is longer than all known keys, and short enough to compare quickly.
const longestKey = 100

// similarKey returns the known key that is closest to a key in lower case, or "" if none is close. It ignores their
// first words, because users confuse "delta." and "deltaskip.".
func similarKey(key string) (similar string) {
	if len(key) > longestKey {
		return ""
	}
	if name, ok := strings.CutPrefix(key, "delta.constraint."); ok {
		return ConstraintPrefix + name
	}
	_, name, _ := strings.Cut(key, ".")
	least := len(name)/3 + 1
	for _, d := range slices.Concat(known, own) {
		_, other, _ := strings.Cut(strings.ToLower(d.key), ".")
		distance := edits.Distance([]byte(name), []byte(other))
		if len(name) > len(other)/2 && strings.Contains(other, name) { // such as logRetention, or changeDataFeed
			distance = min(distance, 2)
		}
		if distance < least {
			least, similar = distance, d.key
		}
	}
	return similar
}

// CheckValue returns an error if a property of Delta doesn't accept a value.
func CheckValue(key, value string) error {
	if d := byKey[key]; d != nil && d.key == key {
		return d.check(value)
	}
	return nil
}

// CheckFor returns an error if the stored properties of a table have an invalid value that stops a kind of work.
func CheckFor(use Use, properties map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if d := byKey[key]; d == nil || d.stops > use {
			continue
		}
		if err := CheckValue(key, properties[key]); err != nil {
			return fmt.Errorf("%w: correct it first, by a commit of new metadata or ALTER TABLE SET TBLPROPERTIES", err)
		}
	}
	return nil
}
