package diagnose

import "github.com/deltaskip/deltaskip/predicate"

// maxScanBytes limits the queries that share a scan. They stay in memory with their programs, and with the program of
// their union. An input beyond the limit takes several scans.
//
// The memory is estimated, not measured, so that the same queries share a scan on every machine. TestFootprint compares
// the estimates with the heap.
const maxScanBytes = 64 << 20

const (
	bytesPerQuery       = 4 << 10
	bytesPerLineByte    = 16  // an id may be any JSON
	bytesPerSQLByte     = 160 // a short constant takes a node of the parsed tree
	bytesPerNode        = 2 << 10
	bytesPerStringByte  = 16 // a string has copies in the keys of the compilers, and in their tests
	bytesPerPattern     = 12 << 10
	bytesPerPatternByte = 400 // a pattern of LIKE is compiled
)

// textFootprint estimates the memory of a query with its parsed tree, whether it is valid or not.
func textFootprint(q Query) int64 {
	return bytesPerQuery + bytesPerLineByte*int64(q.length) + bytesPerSQLByte*int64(len(q.Predicate))
}

// treeFootprint estimates the memory of the programs for a bound tree. That tree may be far larger than its text,
// because binding writes functions out and computes constants.
func treeFootprint(e predicate.Expr) int64 {
	n := int64(bytesPerNode)
	switch e := e.(type) {
	case *predicate.Literal:
		n += bytesPerStringByte * int64(len(e.Value.S))
	case *predicate.Opaque:
		n += bytesPerStringByte * int64(len(e.SQL))
	case *predicate.Like:
		if pattern, ok := e.Pattern.(*predicate.Literal); ok {
			n += bytesPerPattern + bytesPerPatternByte*int64(len(pattern.Value.S))
		}
	}
	for _, child := range e.Children() {
		n += treeFootprint(child)
	}
	return n
}
