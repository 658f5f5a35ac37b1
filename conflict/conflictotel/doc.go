// Package conflictotel is for services that report to OpenTelemetry. Call [New], and set the result as the Observer in
// the options of a table, a committer or a checker.
//
// It records the metrics deltaskip.check.* and deltaskip.commit.*. For work on rows, it records the duration, files,
// rows and bytes under deltaskip.query, deltaskip.change and deltaskip.compaction. The outcome of a duration is "done",
// or a [conflict.Failure].
//
// It also adds events to the span of the caller's context. [conflict.Observer] says which context that is if calls
// share work.
//
// To tell tables apart, give each the result of [Observer.ForTable].
// It is a separate module, so that the main module doesn't depend on OpenTelemetry.
package conflictotel

// Design notes
//
//	Table, Checker, Committer ──── events ──► Observer ──► metrics (deltaskip.*)
//	                                              └──────► events on the span of the caller's context
//
// Invariants:
//  1. Metric attributes have few distinct values: kinds, reasons, operations and outcomes. Paths, versions and
//     transaction ids appear only in span events. The table is an attribute only after ForTable.
//  2. Observing never fails. If an instrument can't be created, New returns an error.
