// Package localpath finds the directory that a table's path or file URL names. The command and all stores use it, so a
// name has the same meaning everywhere.
package localpath

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

var (
	scheme = lazy.Regexp(`^([A-Za-z][A-Za-z0-9+.-]+:)([/\\]+)`) // a single letter is a drive
	drive  = lazy.Regexp(`^/[A-Za-z]:(?:[/\\]|$)`)

	errRemote = errors.New("this is the URL of a remote store, not a local directory")
	errHost   = errors.New("a file URL can't name another host: write file:///PATH, with three slashes")
)

// IsRemote reports whether a name is a URL other than a file URL. That includes s3:/bucket, which is what
// [filepath.Join] leaves of a URL, unless a directory is really called "s3:".
func IsRemote(name string) bool {
	m := scheme().FindStringSubmatch(name)
	if m == nil {
		return false
	}
	prefix, slashes := m[1], m[2]
	return !strings.EqualFold(prefix, "file:") && (len(slashes) > 1 || !exists(prefix))
}

// Of returns the path that a name stands for. It fails for a URL that names no local directory.
func Of(name string) (string, error) {
	if IsRemote(name) {
		return "", errRemote
	}
	prefix, rest, _ := strings.Cut(name, ":")
	if !strings.EqualFold(prefix, "file") || !scheme().MatchString(name) {
		return name, nil
	}
	windows := runtime.GOOS == "windows"
	rest = filepath.ToSlash(rest)
	path, err := decode(rest, windows)
	// Hadoop prints URLs without escaping them. So a directory that exists is also found by its exact characters.
	if literal := rooted(rest, windows); literal != "/" && !exists(path) && exists(literal) {
		return filepath.FromSlash(literal), nil
	}
	return filepath.FromSlash(path), err
}

// FromSlash is like [filepath.FromSlash], but also takes the path of a file URL, which has a slash before its drive.
func FromSlash(path string) string {
	if runtime.GOOS == "windows" && drive().MatchString(path) {
		path = path[1:]
	}
	return filepath.FromSlash(path)
}

// decode returns the path of a file URL, given the text after its scheme (RFC 8089).
func decode(rest string, windows bool) (string, error) {
	rest, _, _ = strings.Cut(rest, "?")
	if unescaped, err := url.PathUnescape(rest); err == nil {
		rest = unescaped
	}
	authority, hasHost := strings.CutPrefix(rest, "//")
	host, path, _ := strings.Cut(authority, "/")
	switch {
	case !hasHost, windows && drive().MatchString("/"+host):
		return rooted(rest, windows), nil
	case authority == "":
		return "", errors.New("the file URL has no path: write file:///PATH")
	case host == "" || strings.EqualFold(host, "localhost"):
		return rooted(path, windows), nil
	case windows: // a network share
		return rest, nil
	}
	return "", errHost
}

// rooted returns a path that begins with one slash, or on Windows with its drive.
func rooted(path string, windows bool) string {
	path = "/" + strings.TrimLeft(path, "/")
	if windows && drive().MatchString(path) {
		return path[1:]
	}
	return path
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
