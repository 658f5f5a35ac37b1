// Package logpath spells, compares and checks the paths in the actions of a log. They are URIs, and one file has many
// spellings.
package logpath

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"unsafe"
)

// Canonical returns a canonical spelling of a path. Two paths may name the same data file if their canonical
// spellings are equal. Percent escapes are resolved. "file:/x", "file:///x" and "/x" are the same, and so are "a//b",
// "./a/b" and "a/b". A percent sign that does not begin an escape is kept.
//
// Log replay distinguishes more paths. Use [Replay] to find out whether an action replaces another.
func Canonical(path string) string {
	if strings.IndexByte(path, '%') < 0 && !strings.HasPrefix(path, "file:") && !unclean(asBytes(path)) {
		return path
	}
	return string(AppendCanonical(nil, []byte(path)))
}

// AppendCanonical is like [Canonical], for bytes. It appends to dst and returns the extended buffer.
func AppendCanonical(dst, path []byte) []byte {
	if rest, ok := bytes.CutPrefix(path, []byte("file:")); ok && bytes.HasPrefix(rest, []byte("/")) {
		path = rest
		if bytes.HasPrefix(path, []byte("///")) { // an empty authority
			path = path[2:]
		}
	}
	start := len(dst)
	dst = unescape(dst, path)
	if unclean(dst[start:]) {
		dst = appendClean(dst[:start], string(dst[start:]))
	}
	return dst
}

// unescape appends a path to dst and resolves its percent escapes.
func unescape(dst, path []byte) []byte {
	for {
		i := bytes.IndexByte(path, '%')
		if i < 0 {
			return append(dst, path...)
		}
		dst = append(dst, path[:i]...)
		path = path[i:]
		if len(path) < 3 || !isHex(path[1]) || !isHex(path[2]) {
			dst = append(dst, '%')
			path = path[1:]
			continue
		}
		dst = append(dst, unhex(path[1])<<4|unhex(path[2]))
		path = path[3:]
	}
}

// unclean reports whether path.Clean may change a path. It is false for nearly all paths.
func unclean(path []byte) bool {
	return mayHavePair(path) &&
		(bytes.HasPrefix(path, []byte("./")) || bytes.Contains(path, []byte("//")) ||
			bytes.Contains(path, []byte("/.")))
}

// mayHavePair is false only if no dot or slash of a path follows another. It is called for every file of a table, so it
// tests eight pairs at once. The two characters differ only in their lowest bit.
func mayHavePair(path []byte) bool {
	if len(path) < 9 {
		return true
	}
	const ones = 0x0101010101010101
	pairs := func(b []byte) uint64 {
		other := (binary.LittleEndian.Uint64(b) ^ '.'*ones | (binary.LittleEndian.Uint64(b[1:]) ^ '.'*ones)) &^ ones
		return (other - ones) &^ other // a highest bit is set if a byte is 0 (Warren, Hacker's Delight, 6-1)
	}
	found := pairs(path[len(path)-9:])
	for ; len(path) > 9; path = path[8:] {
		found |= pairs(path)
	}
	return found&(0x80*ones) != 0
}

// appendClean appends a URI after cleaning its path. The scheme and the authority are not changed.
func appendClean(dst []byte, uri string) []byte {
	if hasScheme(uri) || strings.HasPrefix(uri, "//") {
		authority := strings.Index(uri, "//")
		if authority < 0 {
			return append(dst, uri...)
		}
		end := strings.IndexByte(uri[authority+2:], '/')
		if end < 0 {
			return append(dst, uri...)
		}
		end += authority + 2
		dst = append(dst, uri[:end]...)
		uri = uri[end:]
	}
	return append(dst, path.Clean(uri)...)
}

func isHex(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'f'
}

func unhex(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c | 0x20 - 'a' + 10
}

// ErrOutside matches errors about paths that don't name a file inside the table.
var ErrOutside = errors.New("not a file inside the table")

// CheckInside returns an error that matches [ErrOutside] if the relative path of an add or remove leaves the table by
// "..". No writer creates such paths. Absolute paths are accepted, because the log of a clone is full of them.
// [FileName] checks absolute paths when a file is opened.
func CheckInside(uri []byte) error {
	dots := mayHavePair(uri) && bytes.Contains(uri, []byte(".."))
	if !dots &&
		(bytes.IndexByte(uri, '%') < 0 || !bytes.Contains(uri, []byte("%2e")) && !bytes.Contains(uri, []byte("%2E"))) {
		return nil // nearly all paths
	}
	text := string(uri)
	if name := path.Clean(Canonical(text)); name == ".." || strings.HasPrefix(name, "../") {
		return fmt.Errorf("path %q: %w", text, ErrOutside)
	}
	return nil
}

// FileName converts the path of an action to a file name relative to the table root, as log stores expect it. It
// returns an error that matches [ErrOutside] if the path is absolute, is a URI with a scheme, or leaves the table root.
func FileName(uri string) (string, error) {
	if hasScheme(uri) {
		return "", fmt.Errorf("path %q is absolute: %w", uri, ErrOutside)
	}
	name := path.Clean(Canonical(uri))
	if !fs.ValidPath(name) || name == "." || strings.IndexByte(name, 0) >= 0 {
		return "", fmt.Errorf("path %q: %w", uri, ErrOutside)
	}
	return name, nil
}

// hasScheme reports whether uri begins with a scheme, as RFC 2396 defines it. Like other readers, it accepts relative
// paths with a colon, such as time=12:00/a.parquet.
func hasScheme(uri string) bool {
	scheme, _, ok := strings.Cut(uri, ":")
	if !ok || scheme == "" || !isLetter(scheme[0]) {
		return false
	}
	return strings.Trim(scheme, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-.") == ""
}

func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }

// asBytes converts a string without copying it. The result must not be changed.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
