package fileindex

import (
	"bytes"
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/index/bounds"
)

// A storedAdd is an add of the checkpoint, in one of two forms. Callers may change the adds that they get, so a decoded
// add serves only one selection. A line serves any number, and gives the garbage collector no pointers to follow.
type storedAdd struct {
	decoded *action.Add
	line    []byte // if decoded is nil
	key     key
}

func (a storedAdd) survivor(hit bounds.Hit) survivor {
	return survivor{add: a.decoded, line: a.line, key: a.key, all: hit.All}
}

// bytes returns how much memory the add takes as a line. For a decoded add, that is a lower bound.
func (a storedAdd) bytes() int64 {
	if a.decoded != nil {
		return int64(len(a.decoded.Path)+len(a.decoded.Stats)) + bytesPerEntry
	}
	return int64(cap(a.line)) + bytesPerEntry
}

// asLine returns the add in the form that can be shared. Callers reuse the buffer for many adds.
func (a storedAdd) asLine(buffer *[]byte) storedAdd {
	if a.decoded == nil {
		return a
	}
	*buffer = action.Append((*buffer)[:0], a.decoded)
	if a.decoded.PartitionValues == nil { // a commit needs the map, but here a missing one must stay missing
		*buffer = bytes.Replace(*buffer, []byte(`,"partitionValues":{}`), nil, 1)
	}
	return storedAdd{line: bytes.Clone(*buffer), key: a.key}
}

// decodeAdds returns the selected adds by position. files has a position for each of them.
func decodeAdds(ctx context.Context, selections []colstats.Selection, files []int) (map[int]storedAdd, error) {
	decoded, err := colstats.DecodeAdds(ctx, selections)
	if err != nil {
		return nil, err
	}
	adds := make(map[int]storedAdd, len(files))
	for i, add := range decoded {
		adds[files[i]] = storedAdd{decoded: add, key: keyOf(add)}
	}
	return adds, nil
}

// share turns each add into a line if several selections want it. wanted has all their positions, sorted.
func share(adds map[int]storedAdd, wanted []int) {
	var buffer []byte
	for i, file := range wanted {
		if i > 0 && file == wanted[i-1] && adds[file].decoded != nil {
			adds[file] = adds[file].asLine(&buffer)
		}
	}
}
