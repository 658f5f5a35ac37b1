package govalue

import (
	"strings"
	"unicode"
)

// ColumnName returns the name of a new column for a field of a struct. It turns CustomerID into customer_id, HTTPStatus
// into http_status, and UserIDs into user_ids.
func ColumnName(field string) string {
	in := []rune(field)
	lowerAt := func(i int) bool { return i < len(in) && unicode.IsLower(in[i]) }
	var out []rune
	for i, r := range in {
		startsWord := lowerAt(i+1) && (in[i+1] != 's' || lowerAt(i+2))
		if i > 0 && unicode.IsUpper(r) && in[i-1] != '_' && (!unicode.IsUpper(in[i-1]) || startsWord) {
			out = append(out, '_')
		}
		out = append(out, unicode.ToLower(r))
	}
	return string(out)
}

// AreTwins reports whether a field that has found the column old by its name in Go would prefer the column added, as
// OrderID prefers order_id to OrderID and to orderid.
func AreTwins(old, added string) bool {
	return !strings.EqualFold(old, added) &&
		(strings.EqualFold(ColumnName(old), added) || strings.EqualFold(old, strings.ReplaceAll(added, "_", "")))
}
