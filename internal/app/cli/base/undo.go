package base

import (
	"bufio"
	"fmt"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
)

// UndoJSON says how to undo a commit. It is empty if the log no longer has the version before it.
type UndoJSON struct {
	Undo        string `json:"undo,omitempty"`        // in Spark SQL
	UndoCommand string `json:"undoCommand,omitempty"` // for a shell
}

// Undo returns how to undo a version, given the upkeep that followed it.
func (t *Writable) Undo(version int64, after UpkeepJSON) UndoJSON {
	if after.CleanedLog != nil && after.CleanedLog.Oldest >= version {
		return UndoJSON{}
	}
	return UndoJSON{
		Undo:        fmt.Sprintf("RESTORE TABLE %s TO VERSION AS OF %d", SqlName(t.Name), version-1),
		UndoCommand: fmt.Sprintf("deltaskip restore %s --version %d", shellword.Of(t.Name), version-1),
	}
}

func (u *UndoJSON) Print(w *bufio.Writer) {
	if u.Undo != "" {
		fmt.Fprintln(w, "To undo it, and all later commits (it can't be undone once an old file is vacuumed or lost):")
		fmt.Fprintf(w, "  %s\n", u.UndoCommand)
	}
}
