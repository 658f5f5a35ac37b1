package filehash

import (
	"bytes"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
)

// DataFile identifies a data file within one process, whatever its deletion vector and the escapes in its path.
func DataFile(path []byte) uint64 {
	var stack [512]byte
	return KeyOf(logpath.AppendCanonical(stack[:0], path), nil).Lo
}

// DataFileBy is [DataFile] for a caller that has the file's key. Most files need no second hash then.
func DataFileBy(key Key, path, deletionVector []byte) uint64 {
	isRelative := !bytes.HasPrefix(path, []byte("/")) && bytes.IndexByte(path, ':') < 0
	if len(deletionVector) == 0 && isRelative && bytes.IndexByte(path, '%') < 0 {
		return key.Lo
	}
	return DataFile(path)
}
