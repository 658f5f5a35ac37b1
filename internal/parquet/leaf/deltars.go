package leaf

import (
	"strconv"
	"strings"
)

// lastOldParquetRS is the release of parquet-rs with which delta-rs replaced its writer of checkpoints.
const lastOldParquetRS = 55

// IsOldDeltaRSCheckpoint reports whether a checkpoint is by delta-rs before 1.0, or by its Rust crate before 0.27.
func (f *File) IsOldDeltaRSCheckpoint() bool {
	version, ok := strings.CutPrefix(f.CreatedBy, "parquet-rs version ")
	if !ok {
		return false
	}
	major, _, _ := strings.Cut(version, ".")
	n, err := strconv.Atoi(major)
	if n == lastOldParquetRS { // the new writer begins with the adds
		return len(f.Root.Children) > 0 && f.Root.Children[0].Name == "metaData"
	}
	return err != nil || n < lastOldParquetRS
}
