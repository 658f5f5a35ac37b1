// Package transact decides which calls of one process commit together, and runs transactions. Package change does the
// work on rows and files. Its invariants hold here too, and its tests are those of both.
//
// Upserts, deletes by keys and transactions wait in a [Queue]. Those that wait together become a group, and one
// version.
//
// The group's transaction passes through the committer's queue, where it meets appends and compactions. It doesn't
// linger there. With a single queue, those would have to wait for searches, and for the reruns of transactions.
//
// A small transaction keeps its writes in memory, and those that wait together become one version, a bundle:
//
//	transaction_state.go   the states of a call, and its table of transitions. Begin here
//	transaction.go         one loop, with a step for each state
//	tx*.go                 one run: it records keys and predicates, and has old and new rows in package overlay
//	queue_call.go          the caller waits for the queue's answer; queue_commit.go is the queue's side
//	bundle*.go             checks the runs, reruns fast losers one after the other, and commits the net effect
//	reservation.go         slow losers take turns by their rows, outside the queue
//
// A large or unusual transaction goes on in a [change.Sandbox], which writes files and commits alone.
//
// A transaction that loses twice takes one of these paths:
//
//	fast   running, valid; a member changes its row: stale; rerun: stacked; the bundle loses to another process: stale;
//	       rerun in the bundle's next attempt: stacked, and committed
//	slow   running, valid, stale, lost; the same again; reserving; running, valid, and committed
//
// A bundle begins on a version W, and commits as a later version C. Its result is that of running its members one after
// the other just before C. A function depends only on the rows that its recorded reads choose, and every write reads
// the rows that it removes. So it is enough that each member has seen the rows that its reads choose at its place:
//
//   - A member that ran on an older version V is admitted only if its reads choose the same rows in V and W: at the
//     same places of the same files, which never change, or else with the same values and ids. In doubt, or if the
//     definition differs, it loses.
//   - It also loses if a member before it has removed or added a row that its reads choose. Both rows are in memory.
//   - A loser may get a rerun, on W and the writes of all members so far. It is then the next member, so it has seen
//     its place. That run is never used in another attempt or bundle, and no caller gets its result or its error before
//     the bundle has committed.
//   - The commit has the reads of all members, at Serializable, including those of functions that returned an error. So
//     package conflict lets it pass only versions between W and C that change none of these rows.
//
// The order also agrees with real time. Members are under way together, and C is committed during each of their calls.
// A run that writes nothing needs no commit: its version was the newest at some moment of the call, because the call
// polls the log before the function sees anything. It may fetch its first rows meanwhile (tx_poll.go).
//
// Nobody starves within a process. A rerun can't lose to other members, the oldest losers get the first reruns, and
// each bundle gives at least one. A slow function reserves its rows instead. If it still loses, its rival is outside
// the queue, so it goes on alone and makes a claim, as any change does. A group that keeps losing in spite of its claim
// gives way: the call that causes this goes on alone, and the queue goes on without it. Package pacing explains all
// waits, and the alternatives that were rejected.
//
// Sources: bundles follow Aria (Lu et al., VLDB 2020), and the check of reads against rows is HyPer's (Neumann et al.,
// SIGMOD 2015).
package transact
