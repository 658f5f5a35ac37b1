package sqltext

import (
	"strings"
)

// SplitNames splits a list of columns as SQL writes them, such as "a, b.c, `x.y`", into the path of each.
func SplitNames(list string) [][]string {
	var paths [][]string
	var path []string
	var name strings.Builder
	quoted, wasQuoted := false, false
	end := func() {
		s := name.String()
		if !wasQuoted {
			s = strings.TrimSpace(s)
		}
		path = append(path, s)
		name.Reset()
		wasQuoted = false
	}
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case c == '`' && quoted && i+1 < len(list) && list[i+1] == '`':
			name.WriteByte(c)
			i++
		case c == '`':
			quoted = !quoted
			if quoted {
				name.Reset()
			}
			wasQuoted = true
		case quoted:
			name.WriteByte(c)
		case c == '.':
			end()
		case c == ',':
			end()
			paths = append(paths, path)
			path = nil
		case wasQuoted: // white space after a quoted name
		default:
			name.WriteByte(c)
		}
	}
	end()
	if len(path) > 1 || path[0] != "" {
		paths = append(paths, path)
	}
	return paths
}
