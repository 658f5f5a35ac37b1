package cloud

import (
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// A Store is the folder of a table in a bucket. It is safe for concurrent use. The vendors' packages return the same
// type.
//
// A *Store is a logstore.Store, and has the optional methods that make it fast. Its method Close() error releases the
// store's connections.
type Store = objects.Store

// A local folder by its URL needs no guard against slow requests.
func init() { hedge.Exempt(func(s *Store) bool { return hedge.Needless(s.Store) }) }
