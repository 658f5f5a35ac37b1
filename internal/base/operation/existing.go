package operation

import "strings"

// TakesOverFiles reports whether an operation creates a table from existing files: RESTORE, CLONE and CONVERT, as Delta
// names them. RESTORE and CLONE copy the statistics of the earlier writer. CONVERT computes the statistics of a Parquet
// table from its rows, but copies those of an Iceberg table from its manifests, which ignore NaN.
func TakesOverFiles(name string) bool {
	name = strings.ToUpper(name)
	return strings.Contains(name, "RESTORE") || strings.Contains(name, "CLONE") || strings.Contains(name, "CONVERT")
}
