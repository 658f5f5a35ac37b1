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
	// AllowEmpty lets a stream without rows delete the old rows. Otherwise that is an error, because a failed export
	// or a source that has been read before looks the same.
	AllowEmpty bool
	// ReplaceConcurrent also replaces the rows that other writers have added, changed or deleted since the call began.
	// Otherwise such rows are a conflict. Don't set it if the new rows are computed from the old ones.
	ReplaceConcurrent bool
	// Confirm is called before the commit, with the rows and files that it would delete and add. If Confirm returns an
	// error, nothing is written. It turns off no other check. It is called again if the commit has to be redone.
	Confirm func(Result) error

	// The rest is as in [Options].
	Actions  []action.Action
	Files    datafile.Options
	Budget   time.Duration
	Progress func(Progress)

	UserMetadata string
}
