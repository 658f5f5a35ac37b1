// Package live is an open table, as the code that reads and changes its rows needs it.
//
//	deltaskip.Table ──► change, scan, compaction ──► Call ──► Table ──► State ──► conflict.GroupCommitter ──► log
//	                                                                      ▲                │
//	                                                                      └─ every commit ─┘
//
// A [State] follows the log: it has the newest version that the process knows, the files of that version, and the work
// that follows commits. That version may be a minute old, because polling the log costs a round trip. A [Call] is
// one call of a user, and sees to it that no answer depends on that age. Start reading at [Table.Do] for changes
// and compactions, and at [State.Read] for scans.
package live
