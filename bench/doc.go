// Package bench is for those who measure deltaskip. It holds the benchmarks of whole workloads, and docs/benchmarks.md
// has their commands.
//
// To generate a synthetic log, use `deltaskip gen`.
package bench
