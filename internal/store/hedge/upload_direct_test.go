package hedge

import "testing"

// A store's upload isn't safe for concurrent use, and an abandoned write or clean-up may still be running.
func TestAnUploadThatMayBeInUseIsLeftAlone(t *testing.T) {
	for name, u := range map[string]*upload{
		"abandoned": {lost: make(chan struct{})},
		"ended":     {ended: true},
	} {
		u.direct(func() { t.Errorf("%s: the store's upload was called", name) })
	}
}
