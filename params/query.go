package params

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A Query chooses rows and columns of a table. The zero value chooses all of them, in the newest version.
type Query struct {
	// Where is a predicate in Spark SQL; "" means all rows. Each ? stands for the next of Args, which may be numbers,
	// strings, times, slices for IN (?) and the like: see [predicate.ParseWith].
	Where string
	Args  []any
	// Keys restricts the result to rows that equal one of its rows in all of its columns; nil means no restriction. If
	// lookups repeat, the table keeps an index of these columns in memory, and reads only the pages that have the rows.
	Keys arrow.RecordBatch

	Columns []string // names of the columns, in the order of the result; none means all
	Limit   int64    // maximum number of rows, which may be any that match; 0 means all

	Version *int64    // nil means the newest version
	Time    time.Time // chooses the version that was the newest at this time; can't be combined with Version

	// Ordered returns the rows of each file in their order, and file after file. One core then decodes them. By
	// default, batches come in no particular order. Ordered doesn't sort, not even by a declared key.
	Ordered   bool
	Workers   int              // row groups that are decoded at once, if memory allows; 0 means GOMAXPROCS
	Allocator memory.Allocator // allocates all Arrow buffers; nil means memory.DefaultAllocator
}

// A ChangeQuery chooses a range of versions, including both ends. The zero value is all versions that the table has
// now.
type ChangeQuery struct {
	// From is the first version. It may be the one after the newest, which has no changes yet.
	From int64
	// FromTime starts with the first version at this time or later; can't be combined with From.
	FromTime time.Time

	// To is the last version; nil means the newest. Without Follow, so does any later version.
	To *int64
	// ToTime ends with the newest version at this time, which must not be in the future; can't be combined with To.
	ToTime time.Time

	// Follow waits for new versions, until the context ends or To is reached.
	Follow bool
	// Poll is the longest time between two polls of the log; 0 means one second. After a commit, it is shorter.
	Poll time.Duration

	// AfterVersion is called after the last batch of each version, and for versions without changes. It runs in the
	// goroutine of the loop. Save the version there, and resume with From set to the next one. An error ends the loop.
	AfterVersion func(version int64) error
}
