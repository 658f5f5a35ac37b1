// Package simulator simulates writers that race to commit to one table. It checks that the result equals the result of
// running their transactions one after another, in some order.
//
//	               seed
//	                │ decides who takes the next step, what transactions do, and what goes wrong in the store
//	writers ── read a version ► plan: rows change ► files and vectors ► conflict.Committer ──► log, in a faulty store
//	                              │                                          │ conflict          │
//	                              │ the same, as a function of rows          ▼                   ▼ its own replay
//	                              └────────► run again at each ◄──────── oracle: needless?   rows of each version
//	                                         place in the log                                    │
//	                                                └───────────────── must be equal ────────────┘
//
// A transaction has two forms. One is a function of the rows that it sees (work.does). The other is the list of file
// actions that an engine would make for the version that was read: rewritten parquet files, deletion vectors,
// compactions and restores, with statistics that may be missing, wide, truncated or recomputed. Row ids are never
// reused, and each row records which transaction wrote it.
//
// These checks follow each run:
//
//  1. The log has no gaps, and contains only commits. Each transaction is in it at most once. An acknowledged
//     transaction is in it exactly once, at the version that its writer was told. A rejected transaction isn't in it.
//     If the outcome stayed unknown, Committer.Resolve finds the right one.
//  2. The rows of each version are what its transaction makes of the version before, given the rows that its isolation
//     level lets it see. Under Serializable these are all rows. Under WriteSerializable, rows that blind appends added
//     after the read version are left out, unless a commit that changes data has rewritten their file. At
//     SnapshotIsolation, they are the rows of the read version.
//  3. The claims of add actions about their files are true: statistics enclose the values, and tight bounds are exact.
//  4. For every conflict, an oracle that knows the rows decides whether it was needless. It was, if the transaction
//     would have changed the rows of the newest version in the same way, and its actions could have been applied there.
//     If a conflict names rows, they must really conflict.
//  5. In runs with claims and pauses (turns.go), no writer passes a pause that it has read, and every writer ends,
//     although some holders die.
//
// The simulator itself has two invariants. A seed and a mode determine a run completely, whatever the checker's
// goroutines do. Only a run with both turns and faults may seldom take another course. And no expected result is
// computed by the code under test, except for deletion vectors and the JSON of actions.
//
// TestSimulator plays a few hundred runs; -runs, -seed and -mode select others. TestPlantedBugs, with -planted, shows
// that the simulator finds bugs that are planted in package conflict.
//
// TestJoinedCallsWhoseCallersLeave plays replicas that join the calls of busy keys, while callers leave at any step.
//
// TestRates bounds the rates, waits and requests of rival processes. TestCatchingUp counts a loser's round trips.
//
// TestRecovery requires that each route serves its load again ten seconds after a trouble; -recoveries adds seeds.
//
// TestVacuums plays open tables with vacuums, pauses, restores and slow writers. After each step it reads every version
// within the retention. Its seed doesn't decide the order of goroutines.
package simulator
