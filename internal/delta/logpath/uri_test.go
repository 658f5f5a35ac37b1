package logpath

import (
	"net/url"
	"testing"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

func TestCheckURI(t *testing.T) {
	for _, path := range []string{
		"a.parquet", "p=a%20b/f", "p=ä/f", "p=1/t=12:00/f", "./t=12:00/f", "a+b&c;d,e@f$'(*)!~", "/data/f", "file:/f",
		"s3://bucket/f", "abfss://c@a.example/f", "http://[::1]:9000/f?signature=1",
	} {
		if err := CheckURI(path); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	for _, path := range []string{
		"", "a b", "a\tb", "a\u00a0b", "100%", "%4", "%zz", `p=1\f`, `C:\t\f`, "t=12:00/f", "a:b", "a#b", "a?b", "[a]",
		"{a}", "a|b", "\xff", "s3://bucket", "s3://bucket/a b",
	} {
		if CheckURI(path) == nil {
			t.Errorf("%q is a URI", path)
		}
	}
}

func FuzzCheckURI(f *testing.F) {
	for _, value := range []string{"", "a b", "%zz", "p=ä/f?#", "a:b", "\xff"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		_ = CheckURI(value)
		path := (&url.URL{Path: "f" + value}).String()
		if err := CheckURI(path); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	})
}
