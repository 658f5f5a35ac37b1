package jsonindex

import "github.com/deltaskip/deltaskip/internal/value/jsonscan"

// Members parses the object that starts at s[i], without an index. The object may be nested up to depth. For each
// wanted key, duplicates included, Members calls member with the key's id and the position of the value.
//
// Like the Skip functions of jsonscan, Members and member return the position after what they parsed, or ^i for an
// error at i.
func Members(s []byte, i int, keys *Keys, depth int, member func(id, i int) int) int {
	if depth == 0 || jsonscan.At(s, i) != '{' {
		return ^i
	}
	i = jsonscan.Space(s, i+1)
	if jsonscan.At(s, i) == '}' {
		return i + 1
	}
	for {
		end, plainText := jsonscan.SkipString(s, i, jsonscan.Plain)
		if end < 0 {
			return end
		}
		var id int
		var wanted bool
		if plainText {
			id, wanted = keys.endingAt(s, end-1)
		} else {
			id, wanted = keys.escaped(s[i+1 : end-1])
		}
		i = jsonscan.Space(s, end)
		if jsonscan.At(s, i) != ':' {
			return ^i
		}
		i = jsonscan.Space(s, i+1)
		if wanted {
			i = member(id, i)
		} else {
			i = jsonscan.SkipValue(s, i, jsonscan.Plain, depth-1)
		}
		if i < 0 {
			return i
		}
		i = jsonscan.Space(s, i)
		switch jsonscan.At(s, i) {
		case ',':
			i = jsonscan.Space(s, i+1)
		case '}':
			return i + 1
		default:
			return ^i
		}
	}
}
