package compaction

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/store/tempfile"
)

// A trail records where a sort puts each row. Rows move from stage to stage: from a source, through runs, to a new
// file. Each stage has the next place of all its rows. Rows leave a stage in their order, so these lists only grow at
// their ends, and can go to a temporary file if they are too large for memory.
//
// One goroutine records. After flush, follow and close are safe for concurrent use.
type trail struct {
	folder string        // for the file
	room   *atomic.Int64 // bytes that the blocks of this trail and of others may still take in memory

	mu     sync.RWMutex
	stages []*stage // nil once the trail is closed
	file   *tempfile.File
	size   int64 // of the file
}

// A stage is a source, a run or a new file. The rows of a source are its live ones.
type stage struct {
	number int
	rows   int64 // that have arrived, or that were read from a source
	blocks []block
	tail   []place // of the rows after those of the blocks
}

// A block has the next places of consecutive rows, in one of three forms.
type block struct {
	end int64 // the row after its last

	places []place
	// Most rows come from large sorted files, and stay near each other. Their places are distances from the least one.
	least     place
	distances []uint16
	offset    int64 // in the file, if the block has neither places nor distances
}

// A place is a stage's number in the high bits, and one of its rows in the others.
type place = int64

const (
	rowBits       = 40
	placeBytes    = 8
	distanceBytes = 2
	blockPlaces   = 4096
)

func (t *trail) newStage() *stage {
	s := &stage{number: len(t.stages)}
	t.stages = append(t.stages, s)
	return s
}

// arrive returns the place of the next row that comes to a stage.
func (s *stage) arrive() place {
	s.rows++
	return int64(s.number)<<rowBits | (s.rows - 1)
}

// record notes where the next rows of a stage went.
func (t *trail) record(s *stage, places []place) error {
	s.tail = append(s.tail, places...)
	if len(s.tail) < blockPlaces {
		return nil
	}
	return t.seal(s)
}

// flush seals the tails of all stages.
func (t *trail) flush() error {
	for _, s := range t.stages {
		if err := t.seal(s); err != nil {
			return err
		}
	}
	return nil
}

// seal makes a block of a stage's tail.
func (t *trail) seal(s *stage) error {
	if len(s.tail) == 0 {
		return nil
	}
	b := block{end: int64(len(s.tail)), offset: t.size}
	if len(s.blocks) > 0 {
		b.end += s.blocks[len(s.blocks)-1].end
	}
	b.least = slices.Min(s.tail)
	near := slices.Max(s.tail)-b.least <= math.MaxUint16
	rows := int64(len(s.tail))
	switch {
	case near && t.room.Add(-rows*distanceBytes) >= 0:
		b.distances = make([]uint16, rows)
		for i, p := range s.tail {
			b.distances[i] = uint16(p - b.least)
		}
	case !near && t.room.Add(-rows*placeBytes) >= 0:
		b.places = slices.Clone(s.tail)
	default:
		if err := t.write(arrow.GetBytes(s.tail)); err != nil {
			return tempError(err)
		}
	}
	s.blocks = append(s.blocks, b)
	s.tail = nil
	return nil
}

func (t *trail) write(data []byte) (err error) {
	if t.file == nil {
		if t.file, err = tempfile.Create(t.folder); err != nil {
			return err
		}
	}
	t.size += int64(len(data))
	_, err = t.file.Write(data)
	return err
}

var errTrailClosed = errors.New("the compaction has forgotten where its rows went")

// follow returns the last stage of a row, and its position there.
func (t *trail) follow(s *stage, row int64) (*stage, int64, error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.stages == nil {
		return nil, 0, errTrailClosed
	}
	for len(s.blocks) > 0 {
		next, err := t.next(s, row)
		if err != nil {
			return nil, 0, err
		}
		s, row = t.stages[next>>rowBits], next&(1<<rowBits-1)
	}
	return s, row, nil
}

func (t *trail) next(s *stage, row int64) (place, error) {
	i := sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].end > row })
	if i == len(s.blocks) {
		return 0, fmt.Errorf("row %d of a file with %d rows", row, s.rows)
	}
	if i > 0 {
		row -= s.blocks[i-1].end
	}
	b := s.blocks[i]
	if b.places != nil {
		return b.places[row], nil
	}
	if b.distances != nil {
		return b.least + place(b.distances[row]), nil
	}
	var next [1]place
	_, err := t.file.ReadAt(arrow.GetBytes(next[:]), b.offset+row*placeBytes)
	return next[0], err
}

// close frees the memory, and deletes the file.
func (t *trail) close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.stages {
		s.blocks = nil
	}
	t.stages = nil
	if t.file == nil {
		return nil
	}
	return t.file.Close()
}
