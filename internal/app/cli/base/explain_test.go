package base

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

func TestAMissingPermissionGetsOneRemedy(t *testing.T) {
	for format, ending := range map[string]string{
		"p=a/f: %w":                "the file and its directory",
		"p=a/f: %w: lift the lock": "lift the lock",
	} {
		err := Explain("t", fmt.Errorf(format, fs.ErrPermission))
		if !strings.HasSuffix(err.Error(), ending) {
			t.Errorf("got %q, want the ending %q", err, ending)
		}
	}
}
