package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAffected(t *testing.T) {
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod":              "module m",
		"top.go":              `package top; import "m/base"`,
		"base/base.go":        "package base\nimport _ \"embed\"\n//go:embed web/page.html\nvar page string",
		"base/testdata/x.go":  "no Go",
		"helper/helper.go":    `package helper; var dir = join("testdata", "tables")`,
		"tested/tested.go":    `package tested; const advice = "see docs/page.md"`,
		"tested/a_test.go":    `package tested_test; import "m/helper"; const file = "../base/testdata/x.go"`,
		"user/user.go":        `package user; import ("m/tested"; "m/deleted")`,
		"nested/go.mod":       "module m/nested",
		"nested/in/in.go":     `package in; import "m"`,
		"nested/in/a_test.go": `package in; const manual = "../../docs/page.md"`,
		"nested/cmd/x/x.go":   `package main`,
		"nested/a_test.go":    `package nested; var uses = []string{"./cmd/x", "../demo/main.go", "testdata/read.py"}`,
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	const importersOfBase = ". m, . m/base changed, nested m/nested/in"
	const allNested = "nested m/nested, nested m/nested/cmd/x, nested m/nested/in"
	for changed, want := range map[string]string{
		"":                            "",
		"base/base.go":                importersOfBase,
		"base/kernel_amd64.s":         importersOfBase,
		"base/web/page.html":          importersOfBase,
		"base/a_test.go\x00user/b.go": ". m/base changed, . m/user changed",
		"helper/helper.go":            ". m/helper changed, . m/tested",
		"deleted/deleted.go":          ". m/user",
		"tested/testdata/a/b":         ". m/tested changed",
		"base/testdata/x.go":          importersOfBase + ", . m/tested",
		"testdata/tables/t/0.json":    ". m changed, . m/helper, . m/tested",
		"docs/page.md":                "nested m/nested/in uncached",
		"nested/go.sum":               allNested,
		"go.mod":                      ". m, . m/base, . m/helper, " + allNested + ", . m/tested, . m/user",
		"nested/cmd/x/x.go":           "nested m/nested uncached, nested m/nested/cmd/x changed",
		"demo/main.go":                "nested m/nested uncached",
		"nested/testdata/read.py":     "nested m/nested uncached changed",
	} {
		var out strings.Builder
		err := run("m", strings.NewReader(changed), &out)
		got := strings.NewReplacer(" cached", "", " dependent", "", "\n", ", ").Replace(strings.TrimSpace(out.String()))
		if err != nil || got != want {
			t.Errorf("%q: got %q, %v, want %q", changed, got, err, want)
		}
	}
}
