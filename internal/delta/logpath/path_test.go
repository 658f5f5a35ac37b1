package logpath

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

func TestCanonicalPath(t *testing.T) {
	for path, want := range map[string]string{
		"a/b.parquet":       "a/b.parquet",
		"p=a%20b/c%2Fd":     "p=a b/c/d",
		"%e2%82%aC":         "€",
		"100%":              "100%",
		"%4":                "%4",
		"%zz%41":            "%zzA",
		"%2541":             "%41", // resolved only once
		"a+b":               "a+b",
		"/x/%23h":           "/x/#h",
		"file:/x/%23h":      "/x/#h",
		"file:///x":         "/x",
		"file://host/x":     "//host/x",
		"file:x":            "file:x",
		"s3://bucket/a%20b": "s3://bucket/a b",
		"":                  "",
		"./a":               "a",
		"d//a":              "d/a",
		"d/./a":             "d/a",
		"d/../a":            "a",
		"../a":              "../a",
		"a/..b":             "a/..b",
		"%2e%2fa":           "a",
		".a":                ".a",
		"s3://b//a/./c":     "s3://b/a/c",
		"s3://b":            "s3://b",
		"file:////a//b":     "//a/b",
	} {
		if got := Canonical(path); got != want {
			t.Errorf("%q: got %q, want %q", path, got, want)
		}
		if got := string(AppendCanonical([]byte("before "), []byte(path))); got != "before "+want {
			t.Errorf("%q: appended %q", path, got)
		}
	}
}

func TestFileName(t *testing.T) {
	for path, want := range map[string]string{
		"a/b.parquet":               "a/b.parquet",
		"p=a%20b/./c//d":            "p=a b/c/d",
		"a/../b":                    "b",
		"time=12:00:00/part":        "time=12:00:00/part",
		"%2e%2e%2e":                 "...",
		"..%2Fx":                    "",
		"%2e%2e/x":                  "",
		"a/../../x":                 "",
		"..":                        "",
		"":                          "",
		".":                         "",
		"/x":                        "",
		"%2Fx":                      "",
		"file:/x":                   "",
		"s3://bucket/x":             "",
		"C:/x":                      "",
		"a%00b":                     "",
		"..//Users/x/../etc/passwd": "",
	} {
		got, err := FileName(path)
		if got != want || (want == "") != errors.Is(err, ErrOutside) {
			t.Errorf("%q: got %q, %v; want %q", path, got, err, want)
		}
	}
}

func TestCheckInside(t *testing.T) {
	for path, inside := range map[string]bool{
		"a/../b":          true,
		"a..b/..c":        true,
		"/x":              true,
		"/../x":           true,
		"file:/x/../y":    true,
		"s3://bucket/../": true,
		"%252e%252e/x":    true, // the name contains percent signs
		"..":              false,
		"../x":            false,
		"a/../../x":       false,
		"%2e%2E/x":        false,
		".%2e%2fx":        false,
		"./.%2E/x":        false,
	} {
		if err := CheckInside([]byte(path)); (err == nil) != inside || err != nil && !errors.Is(err, ErrOutside) {
			t.Errorf("%q: %v", path, err)
		}
	}
}

func FuzzPath(f *testing.F) {
	f.Add("p=a%20b/c%2Fd%zz%")
	f.Add("file:///x/../%2e%2e/y")
	f.Fuzz(func(t *testing.T, path string) {
		got := Canonical(path)
		want, err := url.PathUnescape(path)
		if err == nil && !strings.HasPrefix(path, "file:") && !strings.Contains(want, "/.") &&
			!strings.Contains(want, "//") && !strings.HasPrefix(want, "./") && got != want {
			t.Errorf("%q: got %q, want %q", path, got, want)
		}
		name, err := FileName(path)
		if err != nil {
			return
		}
		for element := range strings.SplitSeq(name, "/") {
			if element == "" || element == "." || element == ".." {
				t.Errorf("%q leads to %q", path, name)
			}
		}
	})
}

// TestReplayPath has the spellings of one file on the same line. They are based on Delta 4.4 on Spark 4.1: after a file
// is removed by another spelling, is it still in the table? Local paths with a single slash are an exception.
func TestReplayPath(t *testing.T) {
	lines := []struct {
		what  string
		paths []string
	}{
		{"needless elements don't count",
			[]string{"p=ä/f", "./p=ä/f", "././p=ä/f", "p=ä//f", "p=ä/./f", "x/../p=ä/f", "p=ä/x/../f"}},
		{"an escape is not what it stands for", []string{"p=%C3%A4/f"}},
		{"an escape in lower case is another one", []string{"p=%c3%a4/f"}},
		{"escapes of escapes aren't either", []string{"p=%25C3%25A4/f"}},
		{"an escaped slash ends no element", []string{"a%2Fb"}},
		{"a slash does", []string{"a/b", "a//b", "a///b"}},
		{"a plus sign is no space", []string{"a+b"}},
		{"an escaped plus sign", []string{"a%2Bb"}},
		{"an escaped space", []string{"a%20b"}},
		{"a space, which Spark refuses to read", []string{"a b"}},
		{"a percent sign that begins no escape, which Spark refuses to read", []string{"a%zz"}},
		{"escaped dots are names", []string{"%2e/a%20b"}},
		{"paths outside the table stay there", []string{"../x", "d/../../x"}},
		{"a folder with a colon", []string{"t=12:00/f", "./t=12:00/f"}},
		{"an unescaped question mark begins a query, which has no elements", []string{"x?q//r/../s"}},
		{"another query", []string{"x?q/s"}},
		{"a local path in all its forms",
			[]string{"/x", "///x", "////x", "file:/x", "file:///x", "file:////x", "file:///.//x"}},
		{"another host's file", []string{"file://h/x", "file://h//x"}},
		{"a host without a scheme", []string{"//h/x"}},
		{"a local path without a scheme is escaped anew",
			[]string{"/p=%C3%A4/f%20g", "/p=ä/f%20g", "file:///p=ä/f%20g"}},
		{"one with a scheme is not", []string{"file:/p=%C3%A4/f%20g", "file:///p=%C3%A4/f%20g"}},
		{"objects in a bucket", []string{"s3://b/a/c", "s3://b//a/./c", "s3://b/x/../a/c"}},
		{"a bucket in upper case, which meets that one by chance", []string{"s3://B/a/c"}},
		{"another scheme", []string{"s3a://b/a/c"}},
		{"another bucket", []string{"s3://c/a/c"}},
		{"a user in the authority",
			[]string{"abfss://c@a.dfs.core.windows.net/x/y", "abfss://c@a.dfs.core.windows.net/x//y"}},
	}
	known := map[string]string{}
	for _, line := range lines {
		want := Replay(line.paths[0])
		if other, ok := known[want]; ok {
			t.Errorf("%s: %q is the same as of %s", line.what, want, other)
		}
		known[want] = line.what
		for _, path := range line.paths {
			if got := Replay(path); got != want {
				t.Errorf("%s: %q is %q, want %q", line.what, path, got, want)
			}
			if got := string(AppendReplay([]byte("before "), []byte(path))); got != "before "+want {
				t.Errorf("%s: %q: appended %q", line.what, path, got)
			}
		}
	}
}

func FuzzReplayPath(f *testing.F) {
	f.Add("file:///x/../%2e%2e//y?z//")
	f.Add("/a%20b/%2F/../ä")
	f.Add("s3://b//a/./c")
	f.Fuzz(func(t *testing.T, path string) {
		once := Replay(path)
		if twice := Replay(once); twice != once {
			t.Errorf("%q is %q, which is %q", path, once, twice)
		}
		if appended := string(AppendReplay(nil, []byte(path))); appended != once {
			t.Errorf("%q is %q, and %q as bytes", path, once, appended)
		}
	})
}
