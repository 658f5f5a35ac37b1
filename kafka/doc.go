// Package kafka is for Go programs that keep Delta tables in step with Kafka topics, exactly once. Call [New] and
// [Sink.Run] to write one topic to one table. [NewFleet] runs a sink for each of many topics.
//
// A sink stops with [ErrLoss] before it commits rows that it can see to be wrong. [Config.AcceptLoss] lets it go on.
//
// The command deltaskip-kafka does the same without a program of your own. docs/kafka.md is the manual of both.
package kafka

// Design notes
//
// A single sink is a fleet of one.
//
//	one for the fleet      consumer group               consumer
//	                        │ ▲                          ▲    │
//	             partitions │ │ offsets for lag monitors │    │ messages
//	                        ▼ │                          │    ▼
//	one for each table     worker ─► attempt:        offsets  decode ─► batch ─► commit ─► dead letters
//	                                   ▲                 ▲                        │ │
//	                                   │                 └─────── the table ◄─────┘ │
//	                                   └─ after a conflict, a failure or a new schema
//
// The group only divides the work. The table alone knows how far each partition has come, in a txn action whose version
// is the last offset. An attempt reads these offsets, and subscribes to its topic from there. Whatever goes wrong, the
// attempt is dropped with all that was fetched for it, and another one begins.
//
// To follow a message, read group.go, worker.go, attempt.go, consumer.go, builder.go and commit.go. progress.go says
// why it takes effect exactly once, and memory.go how tables share memory. mirror.go has the way of Debezium's events.
//
// Invariants:
//
//  1. A batch is committed only if the table's offsets are those after which the batch began. So no message takes
//     effect twice, and none is left out, however many instances read a partition.
//  2. The same commit decides which messages are dead letters. Each message ends in one of the two tables, once.
//  3. A sink never skips offsets that the topic has lost, unless it is told to, and never applies the offsets of one
//     topic to another.
//  4. One batch is being committed, and one is being filled. When that one is full, fetching pauses. The batches
//     and caches of all tables have one bound each.
//  5. No goroutine is left after [Sink.Run].
//  6. A table that fails, hangs or stops doesn't keep the others from their messages.
//  7. Where the sink can see that a commit may make rows wrong, it stops before that commit, and again after each
//     start, unless that loss is accepted: see losses.go. It only warns of rows that are wrong already, as after a
//     migration without events, because a stop would keep out the snapshot that repairs them.
//  8. Drift is noted only on proof, before the event that proves it is committed. It lasts until the table has no row
//     from before a later snapshot or truncation.
