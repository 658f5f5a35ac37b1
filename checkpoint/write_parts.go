package checkpoint

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/value/sparkhash"
)

// partOf returns the part, from 0, that has an action in a checkpoint of several parts. Two writers of the same
// checkpoint may overwrite some of each other's parts, so all writers must agree (protocol, "Multi-part checkpoint").
//
// The protocol's key also has the id of the deletion vector, but Delta on Spark hashes the path alone. It is the writer
// to agree with.
func partOf(a action.Action, parts int) int {
	hash := uint32(sparkhash.Seed) // the hash of NULL
	switch a := a.(type) {
	case *action.Add:
		hash = sparkhash.Murmur3([]byte(a.Path), hash)
	case *action.Remove:
		hash = sparkhash.Murmur3([]byte(a.Path), hash)
	}
	return (int(int32(hash))%parts + parts) % parts
}
