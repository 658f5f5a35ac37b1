package main

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/deltaskip/deltaskip/action"
)

// mostExtra is the number of files that only deltaskip may find. It widens bounds that writers round.
const mostExtra = 2

// A file has what a reader of its rows needs. The peers send it in the JSON of an add.
type file struct {
	Path            string
	Size            int64
	PartitionValues map[string]*string
	DeletionVector  *action.DeletionVector
}

func (f file) String() string {
	text, _ := json.Marshal(f) // strings and integers can't fail
	return string(text)
}

// files are the data files that a read may match, in any order.
type files []file

// Files implements [readrace.Answer].
func (f files) Files() int { return len(f) }

// Check implements [readrace.Answer]. deltaskip must have all of theirs, with the same fields, and hardly any others.
// No path may appear twice.
func (f files) Check(theirs files) error {
	unmatched := make(map[string]file, len(f))
	for _, our := range f {
		if _, ok := unmatched[our.Path]; ok {
			return fmt.Errorf("deltaskip lists %s twice", our.Path)
		}
		unmatched[our.Path] = our
	}
	for _, their := range theirs {
		our, ok := unmatched[their.Path]
		if !ok {
			return fmt.Errorf("it lists %s more often than deltaskip", their.Path)
		}
		if !reflect.DeepEqual(our, their) {
			return fmt.Errorf("it lists %v, but deltaskip lists %v", their, our)
		}
		delete(unmatched, their.Path)
	}
	if len(unmatched) > mostExtra {
		return fmt.Errorf("it lists %d files, but deltaskip lists %d", len(theirs), len(f))
	}
	return nil
}
