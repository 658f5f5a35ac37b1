package rowfile

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// hiveEscaped escapes what Hive and Spark escape in the name of a folder.
func hiveEscaped(name string) string {
	var out strings.Builder
	for _, c := range []byte(name) {
		if c < ' ' || strings.IndexByte("\"#%'*/:=?\\\x7f{[]^", c) >= 0 {
			fmt.Fprintf(&out, "%%%02X", c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}

// FuzzFolderValues checks that any column and value come back from the folder that Hive makes of them, whatever the
// folders above it are named.
func FuzzFolderValues(f *testing.F) {
	f.Add("data", "site", "oslo")
	f.Add("year=2026/=x/a=100%", "at", "2026-01-02 03:04:05")
	f.Add("", "a=b/c", "")
	f.Add("a=%zz//b==", "%41", `1+1\%2F`)
	f.Fuzz(func(t *testing.T, above, column, text string) {
		want := FolderValues(above)
		for _, v := range want {
			if v.Column == "" {
				t.Errorf("%q has a column without a name", above)
			}
		}
		if column == "" || text == nullFolder {
			return // no folder stands for these
		}
		want = append(want, FolderValue{Column: column, Text: text})
		folder := hiveEscaped(column) + "=" + cmp.Or(hiveEscaped(text), nullFolder)
		dir := above + string(filepath.Separator) + folder
		if got := FolderValues(dir); !slices.Equal(got, want) {
			t.Errorf("%q has %v, want %v", dir, got, want)
		}
	})
}
