package conflict

import "github.com/deltaskip/deltaskip/colstats"

// takesOverFiles reports whether an operation makes a table of existing files. Delta's names for these are RESTORE,
// CLONE and CONVERT.
func takesOverFiles(operation string) bool { return colstats.TakesOverFiles(operation) }

// checkOperation conflicts with every winner if the loser's operation takes over files, unless the loser lists what it
// read. Delta's operations list no reads and depend on every file, including those that they leave as they are: no
// other check would notice that a winner removed one. Delta never retries such a commit either.
func checkOperation(t *candidate, w *winner) error {
	if w.Version == 0 || t.txn.readsSomething() || !takesOverFiles(t.operation) {
		return nil // if both create the table, checkProtocol reports more detail
	}
	return t.conflict(w, ConcurrentWrite, WholeTableWrite)
}
