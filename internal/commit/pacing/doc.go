// Package pacing decides when a writer writes, offers, waits, asks others to wait, or gives up. The manual has a table
// of all waits, in docs/concepts.md.
//
// A call waits only for what it depends on, and every wait ends with the call's context. No wait makes a commit right:
// the log and the conflict checks do that alone. So any wait may be cut short, and any claim may be lost.
//
// # The state machine
//
// Each committer has one [Writer], and each of its transactions has its [Attempts]. They only remember the events that
// they are told:
//
//	events: Lost, Won, Saw, … ──► Writer.Next(Attempts, View, now) ──► Step: Write, Check, Offer, Collect, Claim, Wait
//	             ▲                                                       │
//	             └─────────── the pacer of package conflict ◄────────────┘
//
// This package reads no clock and no store, draws no random number, and starts no goroutine. So the scripts in testdata
// can play several writers in one goroutine, with the same result each time.
//
// # The rules
//
// Writers race, and the last winner usually wins again, because it knows the newest version first. It never notices the
// losers, because a lost attempt leaves nothing in the log. So:
//
//	attempts.go  A loser backs off at random, which is free.
//	claims.go    If it keeps losing, it leaves a claim in the store. Others wait for the claims before their own.
//	tenure.go    It gives up a claim that doesn't help.
//	offers.go    Where versions are shared, a loser offers its transaction to a collector instead.
//	rotation.go  Where they aren't, or offers keep conflicting, busy replicas write one version each, in turn.
//	next.go      The order of these rules.
//
// A clash is a sign that processes want the same rows. Two in close succession make the writer take turns for a while,
// also where versions are shared. A joiner then builds contended keys in the turn: see [Writer.HoldTurn]. These count:
//
//   - A joiner loses to another replica, and its transaction has several calls or has lost before.
//   - A collector refuses at least half of the offers.
//   - A version changes rows that another writer's last turn has written: see [Writer.Overlaps].
//   - Another writer asks for a turn while this one has no place. That can be only the first of the two.
//
// Other engines make no claims. They get room from the table's interval, or from a pause, which is a claim that comes
// before all others. Neither counts against a budget. Package claims keeps the files.
//
// # Rejected alternatives
//
// A lock in the store would cost two round trips for each commit, and Spark wouldn't take it. A strict queue of claims
// leaves the log idle between any two of them, so claims of about the same age race. Backoff that grows with lost
// races delays most the writers that have waited longest. A rest after a run of versions is too short for Spark, and
// our own writers get in sooner by a claim.
//
// Locking rows as they are read would need a search for deadlocks, and would let a hot row change once in a version. A
// rerun on the writes of the group lets it change hundreds of times. Rerunning slow functions there, too, makes the
// whole queue wait for each. So only slow functions reserve rows, all at once, and by what their last run has read.
//
// Claims don't name rows. Each writer would have to read each claim instead of listing them, and older releases would
// still wait for all. So a change that keeps losing to another process holds up all changes of that process meanwhile.
package pacing
