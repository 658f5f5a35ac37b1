package operation

import "strings"

// TakesOverFiles reports whether an operation creates a table from existing files: RESTORE, CLONE and CONVERT, as Delta
// names them. RESTORE and CLONE copy the statistics of the earlier writer. CONVERT computes the statistics of a Parquet
// table from its rows, but copies those of an Iceberg table from its manifests, which ignore NaN.
func TakesOverFiles(name string) bool {
	name = strings.ToUpper(name)
	return strings.Contains(name, "RESTORE") || strings.Contains(name, "CLONE") || strings.Contains(name, "CONVERT")
}

// FollowsSpark reports whether an engineInfo is that of Delta on Spark, or of an engine that follows its rules. Such an
// engine tracks what a transaction reads, and identifies files by their paths and deletion vectors.
func FollowsSpark(engine string) bool {
	return strings.HasPrefix(engine, "Apache-Spark/") && strings.Contains(engine, " Delta-Lake/") ||
		strings.HasPrefix(engine, "Databricks-Runtime/") ||
		engine == "deltaskip" || strings.HasPrefix(engine, "deltaskip/")
}
