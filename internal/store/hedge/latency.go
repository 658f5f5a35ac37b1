package hedge

import "time"

const (
	// instant is the time below which a response came from memory. It says nothing about the network.
	instant = time.Millisecond
	// leastMargin keeps a short delay of the process from making a straggler.
	leastMargin = 25 * time.Millisecond
	// leastSamples is how many responses it takes to judge a request.
	leastSamples = 3
	// leastMemory is over how many responses the estimate is averaged at least.
	leastMemory = 16
)

// A latency estimates how long requests have lately taken.
type latency struct {
	samples   int // up to leastSamples
	mean      time.Duration
	deviation time.Duration
	fastest   time.Duration // about a round trip without any queue
	bytes     int64         // the mean size
}

func (l *latency) known() bool { return l.samples == leastSamples }

// add learns from a response. peers is how many requests were open at some time together with this one.
//
// The responses to a burst arrive sorted by their latency. An estimate that followed the last few would run ahead of
// the stragglers, and never find one. So it averages over several bursts, as RFC 7323 does in its appendix G.
func (l *latency) add(took time.Duration, bytes, peers int64) {
	if l.samples == 0 {
		*l = latency{samples: 1, mean: took, deviation: took / 2, fastest: took, bytes: bytes}
		return
	}
	// One straggler moves the estimate little. If all requests get slower, each round raises it by almost half.
	took = min(took, 2*l.limit(bytes))
	l.samples = min(l.samples+1, leastSamples)
	memory := max(leastMemory, 2*peers)
	l.deviation += ((took - l.mean).Abs() - l.deviation) / time.Duration(memory)
	l.mean += (took - l.mean) / time.Duration(memory)
	l.fastest = min(took, l.fastest+(took-l.fastest)/256)
	l.bytes += (bytes - l.bytes) / leastMemory
}

// limit returns the time after which a request of a size is clearly slower than the others. The margin is at least half
// a round trip, because a request that is less late will probably be answered before its repeat.
func (l *latency) limit(bytes int64) time.Duration {
	limit := l.mean + max(3*l.deviation, l.fastest/2, leastMargin)
	if usual := max(l.bytes, smallBytes); bytes > usual && l.samples > 0 {
		return time.Duration(float64(limit) * float64(bytes) / float64(usual))
	}
	return limit
}

// A distance tells whether at least a quarter of the recent responses took a round trip. Otherwise the store is in
// memory, and its slow responses are the delays of a busy process.
type distance int

const mostDistance = 64

func (d *distance) addInstant() { *d = max(*d-1, -mostDistance) }
func (d *distance) addTrip()    { *d = min(*d+3, mostDistance) }
func (d *distance) far() bool   { return *d > 0 }

const (
	// smallBytes is the size up to which the time of a request is that of its round trip.
	smallBytes  = 64 << 10
	sizeClasses = 8
)

// sizeClass returns 0 for small requests, and one more for each factor of four.
func sizeClass(bytes int64) (class int) {
	for most := int64(smallBytes); bytes > most && class < sizeClasses-1; most *= 4 {
		class++
	}
	return class
}
