package logtail

// A Place says whether a commit is part of the table. A clean-up frees the names of old commits. A commit that is then
// written under such a name isn't part of the table.
type Place uint8

// These are the possible places.
const (
	Unclear Place = iota // the log no longer shows which
	InForce              // the commit is part of the table
	Buried               // the commit came too late: newer versions were built without it
)

func (p Place) String() string { return [...]string{"unclear", "in force", "buried"}[p] }
