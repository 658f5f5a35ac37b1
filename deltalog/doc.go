// Package deltalog is for programs that read the log of a Delta table: its files, its commits, or its state at a
// version. Call [Open] with a store, and then [Log.Snapshot]:
//
//	log := deltalog.Open(store, deltalog.Options{})
//	snapshot, err := log.Snapshot(ctx, deltalog.SnapshotOptions{})
//	if err != nil {
//		return err
//	}
//	defer snapshot.Close()
//	for add, err := range snapshot.Adds(ctx) { … }
//
// To find the files that may match a predicate, pass the snapshot to conflict.ListFiles. That decodes far less
// than [Snapshot.Adds]. [Log.Head] returns the newest version without its files, [Log.Commit] one commit, and
// [Log.History] the commits with their times.
//
// A damaged log gives an error that names the file, never a smaller table.
package deltalog

// Design notes
//
//	_last_checkpoint (a hint) ─► listing ─► segment: a checkpoint and the commits after it
//	                                            │
//	            Log.Snapshot ◄── replay ◄───────┤        protocol, metadata, txns, domains: in memory
//	                 │                          │        adds and removes: one bit per line that is still valid
//	                 ├─ Batches ◄── checkpoint.Batches(Seen), then the valid lines of the commits ──► colstats.Batch
//	                 ├─ Adds, Removes ◄─ the same as whole actions
//	                 ├─ Compare ◄── checksum files, and a replay if they differ ──► Verification
//	                 └─ Next ◄── the commits since ──► the newest Snapshot
//	            Log.Head ◄── N.crc or the checkpoint, and the commits after it ──► the state without files, for writers
//	                 └─ After ◄── the next Commit ──► the next Head ──► Log.WriteChecksum
//	            Log.Commit ◄── one commit, adds kept as text ──► Commit.Batches, Commit.Adds
//	       Log.WalkTable, Log.History ◄── all commits with their times, forward or backward
//
// Sources: Delta protocol, "Delta Log Entries", "Checkpoints", "Action Reconciliation".
//
// Speed:
//
//   - Replay only checks each line of a commit and finds its key, because the predicate isn't known yet. Batches parses
//     the statistics of the adds that are still valid. The snapshot caches commits in between, so the usual ones are
//     requested once. Larger local files are read again into reused buffers, which costs less than allocating memory.
//   - Only its path shows whether a later commit replaced a file of the checkpoint, and paths take several times as
//     long as bounds. So a scan that counts no files reads the bounds first, and then only the paths near files that
//     may match. A Bloom filter of the later actions avoids the lookup for most of these paths.
//
// Invariants:
//  1. Log order is the checkpoint's adds in the order of its files, then the commits by version, line by line. Batches,
//     Adds and Removes yield actions in this order, whatever runs in parallel. A damaged checkpoint can change the
//     order between two reads, except within [Snapshot.WithFallback]. No read yields a file twice.
//  2. The files of a snapshot have distinct keys (path, deletion vector). If several actions have the same key, the
//     last one counts, by version and then by line. Paths are compared by [action.ReplayPath].
//  3. All commits after the checkpoint are read from their commit files. If one is missing, the error is a [GapError].
//     Compacted files are ignored. They contain nothing that the commits lack. And some existing ones were written
//     without reconciling their lines, which would bring removed files back.
//  4. A failure is an error that names the file, and the line if there is one. It is never a smaller table.
//  5. A table that requires a reader feature which isn't in [ReaderFeatures] can't be opened.
//  6. Replay needs less than 100 bytes of memory for each file action in the commits after the checkpoint, and none for
//     file actions in the checkpoint. A snapshot also caches up to 8 MiB of these commits.
//  7. A [Head] has no guesses. What only the log can tell, such as the size of the table after an unusual commit, is
//     unknown.
//  8. A snapshot, a walk and a history never mix the commits of two tables that had the same folder.
//  9. The time that History shows for a version leads back to that version.
//  10. A commit that a checkpoint covers is in force only if commits lead back from it to version 0 or to a checkpoint
//     (place.go). No writer continues a version with a commit that is cut off (place_doubt.go).
