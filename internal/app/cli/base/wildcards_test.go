package base

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestWildcardsMatchAsOnWindows(t *testing.T) {
	t.Chdir(t.TempDir())
	files := fstest.MapFS{"a.csv": {}, "B.CSV": {}, "c.json": {}, "day [1]/Ä.csv": {}, "day 1/d.csv": {}}
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"*.csv":               "B.CSV|a.csv",
		"-|?.json|missing":    "-|c.json|missing",
		"day [1]/*":           "day [1]/Ä.csv",
		"day*/":               "day 1|day [1]",
		"*/ä.csv":             "day [1]/Ä.csv",
		"day 1/../*.json":     "c.json",
		"s3://b/t?region=one": "s3://b/t?region=one",
		"*.csv|*.parquet":     "no file or directory matches *.parquet",
	} {
		names, err := expandWildcards(strings.Split(args, "|"))
		got := filepath.ToSlash(strings.Join(names, "|"))
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
