package errtext

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
)

func TestErrorf(t *testing.T) {
	missing := fmt.Errorf("rows: %w", fmt.Errorf("logstore: a b/f: %w", fs.ErrNotExist))
	closed := errors.New("conflict: closed")
	for want, err := range map[string]error{
		"datafile: a b/f: file does not exist":         Errorf("datafile: %w", missing),
		"reading a%20b/f: file does not exist":         Errorf("reading %s: %w", "a%20b/f", missing),
		"reading f: a b/f: file does not exist":        Errorf("reading %s: %w", "f", missing),
		"x: closed: a b/f: file does not exist: retry": Errorf("x: %w: %w: retry", closed, missing),
		"s = 'a: rows: b': a b/f: file does not exist": Errorf("%s: %w", "s = 'a: rows: b'", missing),
		"x: mine: a b/f: file does not exist":          Errorf("x: %w", Errorf("mine: %w", missing)),
	} {
		if err.Error() != want || !errors.Is(err, missing) || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %q, want %q with all causes", err, want)
		}
	}
	if got := errors.Unwrap(Errorf("x: %w", missing)); got != missing {
		t.Errorf("Unwrap returns %q, want the cause", got)
	}
}

func TestCause(t *testing.T) {
	for want, err := range map[string]error{
		"f: denied": fmt.Errorf("deltalog: %w", errors.New("logstore: f: denied")),
		"rows":      errors.New("rows"),
		"<nil>":     nil,
	} {
		if got := Cause(err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
