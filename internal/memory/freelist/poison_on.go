//go:build assert

package freelist

// poison overwrites a freed buffer, so that a late reader fails its test.
func poison(b []byte) {
	for n := copy(b, "\xcc"); n < len(b); n *= 2 {
		copy(b[n:], b[:n])
	}
}
