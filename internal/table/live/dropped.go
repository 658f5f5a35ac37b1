package live

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrReplaced is the error of a call whose table was dropped and created again.
var ErrReplaced = fmt.Errorf("not committed: another table has replaced this one: %w", conflict.ErrCleanedUp)

// Replaced returns [ErrReplaced] with a symptom. That is only quoted, because its advice doesn't apply.
func Replaced(symptom error) error { return fmt.Errorf("%w: %v", ErrReplaced, symptom) }

// unlessDropped returns the error of a change, unless a drop of its table explains a missing file or version. The
// change has failed before its commit, so nothing has confirmed the table.
func (s *State) unlessDropped(ctx context.Context, table string, failure error) error {
	_, lacksVersion := errors.AsType[*deltalog.VersionError](failure)
	isMissing := lacksVersion || errors.Is(failure, logstore.ErrNotFound) || errors.Is(failure, deltalog.ErrReplaced)
	if !isMissing || isNoAnswer(ctx, failure) {
		return failure
	}
	err := s.Refresh(ctx)
	switch {
	case errors.Is(err, deltalog.ErrNoTable):
		return err
	case err == nil && s.Head().Metadata.ID != table:
		return Replaced(failure)
	}
	return failure
}
