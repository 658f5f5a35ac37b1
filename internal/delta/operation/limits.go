package operation

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// The texts in a commitInfo are for people, so they are cut if they are too long.
const (
	// MaxPredicateBytes limits the predicates that this library describes. Every reader of the log downloads them.
	MaxPredicateBytes = 4096
	// maxTextBytes limits all other texts, also those of the caller. Spark can't open a table whose log has a string of
	// over 20 million characters.
	maxTextBytes = 16 << 20
)

// cutMark ends a text that was cut. It is no valid SQL, so earlier releases don't take the rest for a predicate either.
const cutMark = "..."

// IsCut reports whether a predicate from the log lacks its end. It then proves nothing, because an OR may follow. A
// short text with the same ending is a mistake of its author.
func IsCut(text string) bool {
	return len(text) > MaxPredicateBytes/2 && strings.HasSuffix(text, cutMark)
}

// cut returns a text of at most limit bytes.
func cut(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	kept := strings.ToValidUTF8(text[:limit-len("\n"+cutMark)], "")
	return EndComment(kept) + cutMark
}

// EndComment ends the last line of some SQL if it may have a comment, which would hide what is appended.
func EndComment(sql string) string {
	if strings.Contains(sql, "--") {
		return sql + "\n"
	}
	return sql
}

// cutPredicate limits the parameter predicate, which is one text or a [List].
func cutPredicate(parameter string) string {
	var conjuncts []string
	if json.Unmarshal([]byte(parameter), &conjuncts) != nil {
		return cut(parameter, MaxPredicateBytes)
	}
	for i, text := range conjuncts {
		conjuncts[i] = cut(text, MaxPredicateBytes)
	}
	return List(conjuncts...)
}

// CutTexts cuts the strings of a commitInfo that other engines couldn't parse. It replaces values, and modifies none.
func CutTexts(info *action.CommitInfo) {
	for i, field := range info.Fields {
		if len(field.Value) <= maxTextBytes || !json.Valid(field.Value) {
			continue
		}
		decoder := json.NewDecoder(bytes.NewReader(field.Value))
		decoder.UseNumber()
		var value any
		_ = decoder.Decode(&value) // it is valid
		info.Fields[i].Value = []byte(JSON(cutStrings(value)))
	}
}

// cutStrings cuts the strings in some decoded JSON.
func cutStrings(value any) any {
	switch value := value.(type) {
	case string:
		return cut(value, maxTextBytes)
	case []any:
		for i, element := range value {
			value[i] = cutStrings(element)
		}
	case map[string]any:
		for name, member := range value {
			value[name] = cutStrings(member)
		}
	}
	return value
}
