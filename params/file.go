package params

import (
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// A File is a file in which rows may match.
type File struct {
	*action.Add
	// AllMatch is set if the log says that all rows match a read. Unless partition values prove that, it rests on the
	// statistics of the file's writer, which can be false. Check the rows before you remove another writer's file.
	AllMatch bool
}

// Remove returns the action that removes the file from the table. The data file stays until VACUUM, or
// Table.UnusedFiles, finds it.
func (f File) Remove() *action.Remove {
	const dataChange = true
	now := time.Now().UnixMilli()
	return f.Removal(&now, dataChange)
}
