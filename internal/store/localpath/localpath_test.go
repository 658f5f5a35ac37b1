package localpath

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFileURLsOnEachSystem(t *testing.T) {
	for _, tt := range []struct{ url, unix, windows string }{
		{"file:///data/t", "/data/t", "/data/t"},
		{"file:/data/t?region=x", "/data/t", "/data/t"},
		{"file://localhost/a%20b", "/a b", "/a b"},
		{"file:///100%/c#", "/100%/c#", "/100%/c#"},
		{"file:///C:/t", "/C:/t", "C:/t"},
		{"file:/c%3A/t", "/c:/t", "c:/t"},
		{"file://C:/t", "", "C:/t"},
		{"file://server/share/t", "", "//server/share/t"},
		{"file://", "", ""},
	} {
		for windows, want := range map[bool]string{false: tt.unix, true: tt.windows} {
			got, err := decode(strings.TrimPrefix(tt.url, "file:"), windows)
			if got != want || (err != nil) != (want == "") {
				t.Errorf("%s, windows=%t: got %q, %v", tt.url, windows, got, err)
			}
		}
	}
}

func TestRemoteNames(t *testing.T) {
	for name, want := range map[string]bool{
		"s3://lake/t": true, "S3A://lake": true, "dbfs:/t": true, `s3:\lake\t`: true,
		"t": false, "./s3:/lake": false, `C:\t`: false, "C://t": false, "at-12:30/t": false, "FILE:///t": false,
	} {
		if _, err := Of(name); IsRemote(name) != want || (err != nil) != want {
			t.Errorf("%s: remote is %t, %v", name, IsRemote(name), err)
		}
	}
}

func TestUnescapedURLOfADirectoryThatExists(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a%20b")
	if err := os.Mkdir(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if got, err := Of("file://" + filepath.ToSlash(dir)); got != dir {
		t.Errorf("got %q, %v", got, err)
	}
}

// FuzzDecode checks that a URL never leads into the working directory.
func FuzzDecode(f *testing.F) {
	f.Add("//localhost/%2e?x")
	f.Fuzz(func(t *testing.T, rest string) {
		if path, err := decode(rest, false); err == nil && !strings.HasPrefix(path, "/") {
			t.Errorf("got %q", path)
		}
	})
}
