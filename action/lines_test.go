package action

import (
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
)

// If a server closes the connection without an answer, the error of net/http wraps io.EOF.
func TestClosedConnectionIsNotTheEndOfTheFile(t *testing.T) {
	closed := &url.Error{Op: "Get", URL: "commit", Err: io.EOF}
	for _, before := range []string{"", "{}\n", "{}\n{"} {
		var last error
		for _, err := range Texts(io.MultiReader(strings.NewReader(before), iotest.ErrReader(closed)), 0) {
			last = err
		}
		if !errors.Is(last, closed) {
			t.Errorf("after %q: got %v, want %v", before, last, closed)
		}
	}
}
