// Package sidecars decides how many adds a sidecar gets. The writer of checkpoints and the forecast share the rule.
//
// A small sidecar is cheap to rewrite when one of its files changes. But replaced sidecars stay for a day or more, and
// delta-rs lists them all. So sidecars are larger only if a checkpoint has many adds to write.
package sidecars

const (
	// UsualRows is the number of adds in a row group of a checkpoint, unless the caller chooses another.
	UsualRows = 16 << 10
	// few is how many sidecars a checkpoint writes before they grow.
	few = 8
	// A sidecar is a single row group, so the writer holds several whole ones. These limit its memory.
	maxGrowth = 8
	maxBytes  = 48 << 20
)

// Rows returns the adds of a full sidecar, given their usual number, and the adds and bytes that a checkpoint writes.
func Rows(usual int, adds, bytes float64) int {
	count := max(few, bytes/maxBytes)
	return max(usual, int(min(adds/count, float64(maxGrowth*usual))))
}
