// Package symlink creates symbolic links for tests.
package symlink

import (
	"os"
	"runtime"
	"testing"
)

// Create creates a link to a target. An error fails the test, except on Windows, where links need a privilege.
func Create(t testing.TB, target, link string) {
	t.Helper()
	err := os.Symlink(target, link)
	if err == nil {
		_, err = os.Readlink(link) // Wine reports success, but creates nothing
	}
	if err != nil && runtime.GOOS == "windows" {
		t.Skip("SKIPPED: no symbolic links here:", err)
	}
	if err != nil {
		t.Fatal(err)
	}
}
