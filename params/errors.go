package params

import (
	"fmt"
)

// A KeyError says why the key of a row can't be used.
type KeyError struct {
	Row    int    // position in the batch, from 0
	Key    string // the key, such as "id = 5"
	Reason string
}

func (e *KeyError) Error() string {
	return fmt.Sprintf("row %d, key %s: %s", e.Row, e.Key, e.Reason)
}

// An UnsureError says that this engine can't tell whether a row matches a predicate. Nothing was written.
type UnsureError struct {
	Path      string
	Row       int64 // physical row of the file, from 0
	Predicate string
	Reason    string // what can't be evaluated
}

func (e *UnsureError) Error() string {
	return fmt.Sprintf("nothing was changed, because it is unknown whether row %d of %s matches %.500s: %s",
		e.Row, e.Path, e.Predicate, e.Reason)
}

// A ChangesError names the version whose changes can't be read.
type ChangesError struct {
	Version int64
	Err     error
}

func (e *ChangesError) Error() string {
	return fmt.Sprintf("changes of version %d: %v", e.Version, e.Err)
}

func (e *ChangesError) Unwrap() error { return e.Err }
