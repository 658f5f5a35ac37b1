package live

import (
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/conflict"
)

// A VersionError says that the table isn't at the version that [State.RequireVersion] names. No rows were committed.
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

// A requirement is a version, and the commits after it that only prepare the change.
type requirement struct{ version, prepared int64 }

// A purpose says what a commit is for.
type purpose bool

const (
	changes  purpose = false
	prepares purpose = true
)

// RequireVersion lets the next change succeed only if no other writer has committed since a version. Until then, calls
// that find a newer one fail with a [*VersionError]. It is for programs that make one call at a time.
func (s *State) RequireVersion(version int64) error {
	s.required.Store(&requirement{version: version})
	if found := s.Head().Version; found != version {
		return &VersionError{Required: version, Found: found}
	}
	return nil
}

// check returns an error if a version is by another writer. r may be nil.
func (r *requirement) check(found int64) error {
	if r != nil && found > r.version+r.prepared {
		return &VersionError{Required: r.version, Found: found}
	}
	return nil
}

// purposeOf returns the purpose of a transaction that isn't a reservation. A compaction may start by itself, so it is
// never the change that a version is required for.
func purposeOf(txn *conflict.Transaction) purpose {
	if txn.CommitInfo != nil && txn.CommitInfo.Operation() == "OPTIMIZE" {
		return prepares
	}
	return changes
}

// commitRequired makes a commit keep the promise of [State.RequireVersion].
func (s *State) commitRequired(txn *conflict.Transaction, why purpose, commit func() error) error {
	r := s.required.Load()
	if r == nil {
		return commit()
	}
	txn.CommitOnlyAs(r.version + r.prepared + 1)
	err := commit()
	if lost, ok := errors.AsType[*conflict.Conflict](err); ok && r.check(lost.Winner.Version) != nil {
		return r.check(lost.Winner.Version)
	}
	switch {
	case err != nil:
	case why == prepares:
		s.required.Store(&requirement{version: r.version, prepared: r.prepared + 1})
	default:
		s.required.Store(nil)
	}
	return err
}
