package logpath

import (
	"bytes"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Replay returns the spelling by which log replay distinguishes files, as in Delta on Spark. An add or remove
// replaces an earlier action only if both have the same replay path and the same deletion vector.
//
// Percent escapes are not resolved. So "p=ä/f" and "p=%C3%A4/f" are two files in log replay, although they name the
// same data file: after a remove of one, the other is still in the table. Redundant path elements are dropped: "./a/b",
// "a//b" and "a/x/../b" become "a/b".
//
// Spark partitions log replay by these spellings. Some different spellings are equal as URIs, such as "%c3" and "%C3".
// In Spark, their actions meet only by chance, and mostly don't. Here they count as two files, so that no file is lost.
// Local paths are the exception: "/x", "file:/x" and "file:///x" are one file, as in Delta's golden tables, although
// Spark's default replay mostly distinguishes "file:/x" from the other two.
//
// Use [Canonical] to find out whether two paths may name the same data file.
func Replay(path string) string {
	if isReplayPath(asBytes(path)) {
		return path
	}
	return replayPath(path)
}

// AppendReplay is like [Replay], for bytes. It appends to dst and returns the extended buffer.
func AppendReplay(dst, path []byte) []byte {
	if isReplayPath(path) {
		return append(dst, path...)
	}
	return append(dst, replayPath(string(path))...)
}

// isReplayPath reports whether a path is certain to be its own replay path. It is true for nearly all paths.
func isReplayPath(path []byte) bool {
	return !bytes.HasPrefix(path, []byte("/")) && !unclean(path)
}

func replayPath(uri string) string {
	root, rest := splitRoot(uri)
	if root != "" && !strings.HasPrefix(rest, "/") {
		return uri // only a scheme and an authority, or a URI without a path, such as mailto:x
	}
	query := ""
	if i := strings.IndexAny(rest, "?#"); i >= 0 { // an unescaped ? or # ends the path of a URI
		rest, query = rest[:i], rest[i:]
	}
	cleaned := dropNeedless(rest)
	switch {
	case strings.HasPrefix(rest, "/") && (root == "" || root == "//"):
		root, cleaned = "file:", dropNeedless(requote(cleaned))
	case cleaned != rest || root == "file://":
		root = strings.TrimSuffix(root, "//") // Java drops an empty authority if it changes the path
	}
	return root + cleaned + query
}

// dropNeedless cleans a path like Java's URI.normalize. Unlike [path.Clean], it keeps a trailing slash, and ".." at the
// root.
func dropNeedless(rest string) string {
	names := strings.TrimLeft(rest, "/")
	root := rest[:min(len(rest)-len(names), 1)]
	folder := strings.HasSuffix(names, "/")
	names = path.Clean(names)
	switch {
	case names == ".":
		names = ""
	case folder:
		names += "/"
	}
	return root + names
}

// splitRoot splits a URI after its scheme and authority. The punctuation around them stays in root.
func splitRoot(uri string) (root, rest string) {
	end := 0
	if hasScheme(uri) {
		end = strings.IndexByte(uri, ':') + 1
	}
	if strings.HasPrefix(uri[end:], "//") {
		end += 2
		if slash := strings.IndexByte(uri[end:], '/'); slash >= 0 {
			end += slash
		} else {
			end = len(uri)
		}
	}
	return uri[:end], uri[end:]
}

// requote resolves the escapes of a path and escapes it again, as Hadoop does for an absolute path without a scheme.
// Only characters that are not allowed in a URI stay escaped.
func requote(path string) string {
	if strings.IndexByte(path, '%') < 0 {
		return path
	}
	const hex = "0123456789ABCDEF"
	var quoted []byte
	for _, r := range string(unescape(nil, []byte(path))) {
		if r < utf8.RuneSelf &&
			(isLetter(byte(r)) || strings.IndexByte("0123456789-_.!~*'():@&=+$,;/", byte(r)) >= 0) ||
			r >= utf8.RuneSelf && !unicode.IsSpace(r) && !unicode.IsControl(r) {
			quoted = utf8.AppendRune(quoted, r)
			continue
		}
		for _, b := range utf8.AppendRune(nil, r) {
			quoted = append(quoted, '%', hex[b>>4], hex[b&15])
		}
	}
	return string(quoted)
}
