package offerfile

import (
	"fmt"
	"strconv"
	"strings"
	"uuid"

	"github.com/deltaskip/deltaskip/deltalog"
)

// Dir is inside the log's folder, so that the right to offer is the right to commit. Other engines ignore
// subfolders there, and VACUUM leaves them alone.
const Dir = deltalog.Dir + "/_deltaskip/offers"

// A Name identifies an offer. A transaction that is offered again gets a new one.
type Name struct {
	From int64  // the first version that the transaction has not been checked against
	ID   string // a random UUID
}

// NewName returns the name for a new offer.
func NewName(from int64) Name { return Name{From: from, ID: uuid.NewV4().String()} }

// Last returns the last version that may accept the offer.
func (n Name) Last() int64 { return n.From + Window - 1 }

// String returns the base name of the file. It doesn't begin with a digit, so no reader takes it for a file of the log.
func (n Name) String() string { return fmt.Sprintf("offer-%020d-%s", n.From, n.ID) }

// Path returns the name of the file in the table's store.
func (n Name) Path() string { return Dir + "/" + n.String() }

// ParseName parses a base name.
func ParseName(base string) (n Name, ok bool) {
	digits, id, _ := strings.Cut(strings.TrimPrefix(base, "offer-"), "-")
	from, err := strconv.ParseInt(digits, 10, 62) // so that adding the window doesn't overflow
	parsed, notUUID := uuid.Parse(id)
	n = Name{From: from, ID: parsed.String()}
	return n, err == nil && notUUID == nil && from > 0 && n.String() == base
}

// TurnRequestPrefix begins the names of the files by which the first release asked for a turn. They are deleted.
const TurnRequestPrefix = "turn-"
