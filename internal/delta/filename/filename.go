// Package filename names data files so that the name proves which table a file was written for. [Fold] compares
// names, and [Unique] tells what the name of any writer promises.
//
// A name looks like that of any Delta writer: part-00000-UUID.parquet. The last eight digits of the UUID are a hash of
// the table's id and of the rest of the name, with its folder. So the proof doesn't hold for a file of another program
// or another table, or for a copy in another folder. Stored tables depend on this format.
package filename

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"uuid"
)

const (
	extension   = ".parquet"
	proofDigits = 8
)

// New returns a new name for a data file of the table with an id. dir is empty, or ends in a slash.
func New(table, dir string, number int) string {
	stem := fmt.Sprintf("%spart-%05d-%s", dir, number, uuid.NewV4())
	return complete(table, stem[:len(stem)-proofDigits])
}

// IsOf reports whether [New] made a name for the table with an id.
func IsOf(table, name string) bool {
	stem, ok := strings.CutSuffix(name, extension)
	return ok && len(stem) > proofDigits && name == complete(table, stem[:len(stem)-proofDigits])
}

// complete appends the proof and the extension to the beginning of a name.
func complete(table, beginning string) string {
	sum := sha256.Sum256([]byte(table + "\x00" + beginning))
	return beginning + hex.EncodeToString(sum[:proofDigits/2]) + extension
}
