package hedge

// A gate lets copies call a function of the caller, one at a time, and only until the call returns. It is no mutex,
// because the function may wait, and testing/synctest lets no time pass while a goroutine waits for a mutex.
type gate chan struct{} // holds a token while nobody passes

func newGate() gate {
	g := make(gate, 1)
	g <- struct{}{}
	return g
}

// pass calls f, unless the gate is closed.
func (g gate) pass(f func()) {
	if _, open := <-g; open {
		defer func() { g <- struct{}{} }()
		f()
	}
}

func (g gate) close() {
	<-g
	close(g)
}
