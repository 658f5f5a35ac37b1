//go:build !linux

package bench

// peakRSS returns the peak resident set size of this process in bytes, or 0 if the system doesn't report it.
func peakRSS() int64 { return 0 }
