package hedge

import "time"

const (
	// repeatPrice is how many answers pay for one repeat.
	repeatPrice = 20
	// mostSaved limits the repeats that a burst can get from earlier answers.
	mostSaved = 64 * repeatPrice
	// longestProbeGap is the longest time between two probes.
	longestProbeGap = 20 * time.Second
)

// A budget limits repeats. Those of stragglers are paid for by answers. A silent request must be repeated even if there
// have been none, so it is sent as a probe: one at a time, and more only when probes are answered.
type budget struct {
	saved     int // answers that haven't paid for a repeat yet
	probes    int // that may be sent at once
	nextProbe time.Time
}

// earn counts an answer.
func (b *budget) earn() { b.saved = min(b.saved+1, mostSaved) }

// charge counts a request that has failed, and that somebody will send again. So a store that refuses more than one
// request in twenty gets no repeats.
func (b *budget) charge() { b.saved = max(b.saved-repeatPrice, 0) }

// spend pays for a repeat, if it can.
func (b *budget) spend() bool {
	if b.saved < repeatPrice {
		return false
	}
	b.saved -= repeatPrice
	return true
}

// probe reports whether a request that has been silent for a time may be repeated now.
func (b *budget) probe(now time.Time, silent time.Duration) bool {
	switch {
	case b.probes > 0:
		b.probes--
	case now.Before(b.nextProbe):
		return false
	}
	b.nextProbe = now.Add(min(silent, longestProbeGap))
	b.charge()
	return true
}

// probeAnswered notes that the store works, and that the first copy was lost. Others may be lost, too: a whole pool of
// connections can die at once.
func (b *budget) probeAnswered(othersWait bool) {
	b.nextProbe = time.Time{}
	if othersWait {
		b.probes += 2
	}
}

// inVain notes that a repeat has become a straggler itself, and lost to the first copy.
// The store may be slow as a whole.
func (b *budget) inVain() {
	b.saved /= 2
	b.probes = 0
}
