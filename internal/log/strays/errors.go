package strays

import (
	"fmt"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/sentinel"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrDoubted matches each [Error].
var ErrDoubted = sentinel.New("try again after the next checkpoint", logstore.ErrNotWritten)

// An Error says why a file can't be changed.
type Error struct {
	Version int64    // of the stray remove
	Paths   []string // all doubted files of a refused transaction, so that its caller can leave them out; may be nil
}

func (e *Error) Error() string {
	return fmt.Sprintf("version %d removes the file with another deletion vector or spelling, as Trino's OPTIMIZE, "+
		"DELETE and CREATE OR REPLACE do, so only a checkpoint shows whether the table still has it: %v. After an "+
		"OPTIMIZE, Trino writes one. If none comes within %.0f minutes, run `deltaskip checkpoint TABLE`, and look "+
		"for doubled rows. After any other statement, the deleted rows are still there: run that command now, and "+
		"then repeat the delete", e.Version, ErrDoubted, ledger.WatchedFor.Minutes())
}

func (e *Error) Unwrap() error { return ErrDoubted }
