package params

import (
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
)

// OverwriteOptions say which rows an overwrite replaces. With the zero value, it replaces all rows.
type OverwriteOptions struct {
	// Where replaces only the rows for which this predicate is TRUE. It must be TRUE for every new row, too.
	Where string
	Args  []any // the values of the parameters (?) in Where
	// Partitions replaces only the partitions that the new rows have.
	Partitions bool
	// AddColumns adds the columns that the batches have and the table lacks. Otherwise such columns are an error.
	AddColumns bool
	// Confirm is called before the commit, with the rows and files that it would delete and add. If Confirm returns an
	// error, nothing is written. If others change these rows before the commit, it is called again. If it returns nil,
	// the overwrite also replaces the rows that others have written since the call began. Without Confirm, such rows
	// are a conflict.
	Confirm func(Result) error

	// The rest is as in [Options].
	Actions  []action.Action
	Files    datafile.Options
	Budget   time.Duration
	Progress func(Progress)

	UserMetadata string
}
