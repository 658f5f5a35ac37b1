// Package maintenance is for programs that commit through package conflict. Their tables need checkpoints, and their
// expired files must be deleted. A [github.com/deltaskip/deltaskip.Table] does both by itself.
//
// Keep one [Schedule] for the table, and call [Schedule.After] in the background with each version that you write.
// After a checkpoint, call [CleanLog] for the expired files of the log, or [Tidy] for those of the data, too.
// [FindUnused] searches the table's directory, as VACUUM does, but spares files that people made.
//
// Table properties say how often checkpoints are written, and how long old versions and their files are kept, as in
// Delta on Spark.
package maintenance

// Design notes
//
//	commits ─► Schedule ─► Checkpoint ─► readers open the table without older commits
//	                                       │
//	                     CleanLog deletes the files of the log that no retained version needs
//	                     FindUnused searches the folder for such data files
//	                     Tidy does both as they expire, and finds data files in the log
//
// Invariants:
//
//  1. Every version that was the newest at some time within delta.logRetentionDuration can be read, whatever is
//     running, fails or is killed.
//  2. After each deletion, every version of the log either reads as before, or has expired.
//  3. A time that can't be right deletes nothing: a commit that is older than one before it, or from the future.
//  4. Tables that are managed by a catalog, and tables with unknown features, are refused.
//  5. No data file or deletion vector is deleted that a version needs which was the newest within
//     delta.deletedFileRetentionDuration, or that is being committed. garbage.go has the one rule for that.
//  6. A vacuum deletes only files that the log has removed, or that were provably written for the table.
//     IncludeForeign adds only files whose name and folder another Delta writer would choose.
//  7. No deletion and no new checkpoint relies on a checkpoint or commits that contradict a checksum file, unless the
//     commits explain that file's numbers. [deltalog.Snapshot.Compare] has the cases, and [Findings] report them.
//     Where no checksum file vouches for a checkpoint, a clean-up compares it with the commits: see log_compare.go.
//  8. Before a clean-up deletes the files that have verified a checkpoint, it gives that checkpoint a checksum file.
//  9. A job goes on past a file or folder that the store refuses, and reports it. It stops only if the file may show
//     that another one is needed, or if readers would misread the log: see log_gaps.go and log_hint.go.
