package logstore

// A Wrapper is a Store that changes how another one is reached, but not what it is.
type Wrapper interface {
	Store
	Unwrap() Store
}

// IsLocal reports whether s is a [Local] folder, or wraps one.
func IsLocal(s Store) bool {
	_, ok := find[*Local](s)
	return ok
}

// find returns the first of s and the stores that it wraps that has a type or an optional interface.
func find[T any](s Store) (found T, ok bool) {
	for s != nil {
		if found, ok = s.(T); ok {
			return found, true
		}
		w, wraps := s.(Wrapper)
		if !wraps {
			break
		}
		s = w.Unwrap()
	}
	return found, false
}
