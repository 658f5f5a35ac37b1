package live

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

func TestNamingKeepsTheTypesOfErrors(t *testing.T) {
	r := reporter{table: new(labels.Table)}
	r.table.Note("orders", nil)
	bare := []error{&conflict.OverwrittenError{}, &conflict.PanicError{}, &fs.PathError{Err: fs.ErrClosed}}
	for _, err := range bare {
		if got := r.table.Named(err); got != err {
			t.Errorf("a %T has become a %T", err, got)
		}
		wrapped := fmt.Errorf("a job: %w", err)
		if got := r.table.Named(wrapped); !errors.Is(got, err) || got.Error() != wrapped.Error()+" (table orders)" {
			t.Errorf("%q has become %q", wrapped, got)
		}
	}
}
