package storedadds

// Fields is a set of the fields of an add.
type Fields uint16

// The fields. [Columns] has their meanings.
const (
	Path Fields = 1 << iota
	Size
	Modified
	Records
	// TypedRecords is like Records, but a checkpoint reads no statistics in JSON for it. These are most of its bytes.
	TypedRecords
	Deleted
	Vector
	Partition
	Tags
	RowIDs
	Provider
	Whole // it can't be combined with other fields
)

// Sets of fields.
const (
	ReaderFields = Path | Size | Partition | Vector | RowIDs // what a reader of a file's rows needs
	Identity     = Path | Vector                             // what tells a file from all others
	Rows         = Records | Deleted                         // what [Columns.LiveRows] needs
	Late         = Identity | Partition | RowIDs             // what [Request.Choose] doesn't get
)

// Has reports whether f has one of some fields.
func (f Fields) Has(some Fields) bool { return f&some != 0 }

// A Request says what a scan reads of the adds that survive. It does so in its last step, while it has the pages of
// the earlier steps. With any fields, its Prune must be safe for concurrent use, and return a new bitmap each time.
type Request struct {
	Fields Fields
	// Choose is optional. It gets the columns without the [Late] ones, and returns the files that the caller may need,
	// in ascending order. The scan may leave the others out. Calls overlap, and may include files that aren't live.
	Choose func(*Columns) []int
	// ToEnd announces that the caller won't stop early. The scan then saves requests, and its first batch comes later.
	ToEnd bool
	// AllRows keeps the adds that Prune excludes in their batches, so that the caller can tell each add's position.
	AllRows bool
}
