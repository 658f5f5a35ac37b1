package simulator

import (
	"bytes"
	"fmt"

	"github.com/google/uuid"
)

// fileNames are names of data files and of files of deletion vectors.
type fileNames struct {
	data    []string
	vectors []uuid.UUID
}

// giveBack lets later transactions write other contents under the names of one that has certainly failed.
func (w *world) giveBack(t *work) {
	if w.reusesNames {
		w.spare.data = append(w.spare.data, t.wrote.data...)
		w.spare.vectors = append(w.spare.vectors, t.wrote.vectors...)
	}
}

// dataName returns the name for the next data file.
func (p *planner) dataName() string {
	name := fmt.Sprintf("%s-%d", p.name, len(p.wrote.data))
	if p.world.reusesNames { // caches only trust a name with a UUID
		name += "-" + uuid.Nil.String()
	}
	name = takeOr(&p.world.spare.data, name+".parquet")
	p.wrote.data = append(p.wrote.data, name)
	return name
}

// vectorsID returns the id for the next file of deletion vectors.
func (p *planner) vectorsID() (uuid.UUID, error) {
	var random [16]byte
	for i := range random {
		random[i] = byte(p.d.Uint32())
	}
	id, err := uuid.NewRandomFromReader(bytes.NewReader(random[:]))
	id = takeOr(&p.world.spare.vectors, id)
	p.wrote.vectors = append(p.wrote.vectors, id)
	return id, err
}

// takeOr removes and returns the first spare name. If there is none, it returns the fresh one.
func takeOr[T any](spare *[]T, fresh T) T {
	if len(*spare) == 0 {
		return fresh
	}
	name := (*spare)[0]
	*spare = (*spare)[1:]
	return name
}
