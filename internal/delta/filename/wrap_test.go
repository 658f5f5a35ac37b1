package filename

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
)

func TestWrapNamesTheFileOnce(t *testing.T) {
	for _, tt := range []struct {
		file  string
		cause error
		want  string
	}{
		{"f", fs.ErrNotExist, "reading f: file does not exist"},
		{"f", fmt.Errorf("f: %w", fs.ErrNotExist), "reading f: file does not exist"},
		{"a%20b/f", fmt.Errorf("a b/f: %w", fs.ErrNotExist), "reading a b/f: file does not exist"},
		{"f", fmt.Errorf("f.bin: %w", fs.ErrNotExist), "reading f: f.bin: file does not exist"},
		{"100%", fs.ErrNotExist, "reading 100%: file does not exist"},
	} {
		if got := Wrap("reading", tt.file, tt.cause); got.Error() != tt.want || !errors.Is(got, fs.ErrNotExist) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}
