package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const released = `
type Options struct{ Keys []string }
func (o Options) Check() error { return nil }
type Store interface{ Get(name string) []byte }
func Run(o Options, more ...int) {}
const Limit = 3
`

const rootAlias = `import "` + module + `/change"; type UpsertOptions = change.Options`

// writeModule writes a module whose packages have one file each, and returns its folder.
func writeModule(t *testing.T, packages map[string]string) string {
	dir := t.TempDir()
	files := map[string]string{"go.mod": "module " + module + "\ngo 1.27.0\n"}
	for folder, text := range packages {
		files[folder+"/a.go"] = "package " + filepath.Base("deltaskip/"+strings.TrimPrefix(folder, ".")) + "\n" + text
	}
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestWhatBreaksThePromise(t *testing.T) {
	t.Setenv("GOWORK", "off")
	listings := t.TempDir()
	first := writeModule(t, map[string]string{".": rootAlias, "change": released})
	if err := run("", listings, []string{first}); err == nil {
		t.Error("the check passed without a listing")
	}
	if err := run("01", listings, []string{first}); err != nil {
		t.Fatal(err)
	}
	edited := func(old, new string) map[string]string {
		return map[string]string{".": rootAlias, "change": strings.Replace(released, old, new, 1)}
	}
	moved := func(inner string) map[string]string {
		return map[string]string{
			".":               rootAlias,
			"internal/change": inner,
			"change": `import "` + module + `/internal/change"
				type Options = change.Options
				type Store = change.Store
				func Run(Options, ...int) {}
				const Limit = change.Limit`,
		}
	}
	tests := []struct {
		name     string
		packages map[string]string
		broken   string // the start of a line that no longer holds
	}{
		{"a new field", edited("Keys []string", "Keys []string; N int"), ""},
		{"another name for a parameter", edited("more ...int", "rest ...int"), ""},
		{"a move to internal", moved(released), ""},
		{"a field lost in internal", moved(strings.Replace(released, "Keys", "keys", 1)), "change.Options.Keys"},
		{"a method lost in internal", moved(strings.Replace(released, "Check", "check", 1)), "change.Options.Check"},
		{"a slice for a variadic parameter", edited("...int", "[]int"), "change.Run"},
		{"a pointer receiver", edited("(o Options) Check", "(o *Options) Check"), "change.Options.Check"},
		{"one more method to implement", edited("[]byte }", "[]byte; Put() }"), "change.Store requires"},
		{"another value", edited("= 3", "= 4"), "change.Limit"},
		{
			"an alias that becomes a type",
			map[string]string{".": "type UpsertOptions struct{ Keys []string }", "change": released},
			"deltaskip.UpsertOptions = change.Options",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := run("", listings, []string{writeModule(t, tt.packages)})
			if tt.broken == "" && err != nil {
				t.Fatal(err)
			}
			if tt.broken != "" && (err == nil || !strings.Contains(err.Error(), "\n- "+tt.broken)) {
				t.Fatalf("got %v, want a complaint about %s", err, tt.broken)
			}
		})
	}
}
