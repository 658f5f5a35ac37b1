package live

import (
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/conflict"
)

// A VersionError says that the table isn't at the version that [State.RequireVersion] names. Nothing was committed.
// It is no conflict, because no new attempt can succeed.
type VersionError struct {
	Required int64
	Found    int64 // there may be later versions
}

func (e *VersionError) Error() string {
	if e.Found < e.Required {
		return fmt.Sprintf("the table has no version %d: its newest one is %d", e.Required, e.Found)
	}
	return fmt.Sprintf("the table has changed since version %d: it has version %d", e.Required, e.Found)
}

// RequireVersion lets the next commit succeed only directly after a version. Until then, calls that find the table at
// another version fail with a [*VersionError]. It is for programs that make one call at a time.
func (s *State) RequireVersion(version int64) error {
	s.required.Store(&version)
	return s.checkRequired(s.Head().Version)
}

// checkRequired returns an error if another version than the one that was found is required.
func (s *State) checkRequired(found int64) error {
	if required := s.required.Load(); required != nil && *required != found {
		return &VersionError{Required: *required, Found: found}
	}
	return nil
}

// commitRequired makes a commit keep the promise of [State.RequireVersion].
func (s *State) commitRequired(txn *conflict.Transaction, commit func() error) error {
	if s.required.Load() == nil {
		return commit()
	}
	if err := s.checkRequired(txn.ReadVersion); err != nil {
		return err
	}
	txn.ForbidRebase()
	err := commit()
	if lost, ok := errors.AsType[*conflict.Conflict](err); ok && lost.Winner.Version > txn.ReadVersion {
		return s.checkRequired(lost.Winner.Version)
	}
	if err == nil {
		s.required.Store(nil)
	}
	return err
}
