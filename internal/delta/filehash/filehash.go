// Package filehash hashes the identity of a file in log replay.
package filehash

import (
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
)

// Of returns the hash of a file. It takes the arguments of checkpoint.Seen. Checkpoints store the result, so it never
// changes. A collision only costs time.
func Of(path, deletionVector []byte) uint64 {
	var stack [256]byte
	key := logpath.AppendReplay(stack[:0], path)
	key = append(key, 0)
	key = append(key, deletionVector...)
	return xxh3.Hash(key)
}
