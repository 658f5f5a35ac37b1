package filename

import (
	"fmt"
	"strconv"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
)

// PrefixFor returns the folder for a new file of rows or vectors: a random one if the table wants its files spread, and
// otherwise none.
func PrefixFor(m *action.Metadata) string {
	if !m.Enabled("delta.randomizeFilePrefixes") {
		return ""
	}
	length, err := strconv.Atoi(m.Configuration["delta.randomPrefixLength"])
	if err != nil || length < 1 {
		length = 2
	}
	id := uuid.NewV4()
	return fmt.Sprintf("%x", id[:])[:min(length, 12)]
}
