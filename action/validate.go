package action

import (
	"fmt"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// Validate returns an error unless readers can parse the line that [Append] writes for an action. It finds members that
// aren't JSON, incomplete deletion vectors, and lines over 64 MiB. It is cheap for usual actions.
func Validate(a Action) error {
	r := a.rest()
	lists := [3][]Field{r.Fields, r.Siblings}
	var vector *DeletionVector
	size := 0
	plain := len(r.Fields)+len(r.Siblings) == 0 // the encoder can't go wrong, unless the line is long
	switch a := a.(type) {
	case *Add:
		vector = a.DeletionVector
		size = len(a.Path) + len(a.Stats) + mapBytes(a.PartitionValues) + mapBytes(a.Tags)
	case *Remove:
		vector = a.DeletionVector
		size = len(a.Path) + len(a.Stats) + mapBytes(a.PartitionValues) + mapBytes(a.Tags)
	case *CommitInfo:
		plain = len(r.Siblings) == 0 // any JSON is a valid member
	case *Metadata:
		lists[2], plain = a.Format.Fields, false
	case *Unknown:
		lists[2], plain = []Field{{Name: a.Key, Value: a.Text}}, false
	default:
		plain = false
	}
	if vector != nil {
		lists[2] = vector.Fields
		size += len(vector.PathOrInlineDV)
		plain = plain && vector.plain()
	}
	for _, fields := range lists {
		for _, f := range fields {
			if _, err := jsonscan.Text(f.Value); err != nil {
				return fmt.Errorf("%s: the member %q is not JSON: %w", a.Name(), f.Name, err)
			}
			size += len(f.Name) + len(f.Value)
			plain = plain && len(f.Value) < jsonscan.MaxDepth // it can't be nested too deeply for the line
		}
	}
	if plain && size < maxPlainBytes {
		return nil
	}
	return parseAgain(a)
}

// maxPlainBytes is a size of strings that fits a line, even if every byte needs an escape of six bytes.
const maxPlainBytes = defaultMaxBytes / 8

func (d *DeletionVector) plain() bool {
	return d.StorageType != "" && d.PathOrInlineDV != "" && (d.Offset == nil || *d.Offset >= 0) && len(d.Fields) == 0
}

func mapBytes(m map[string]*string) (n int) {
	for key, value := range m {
		n += len(key) + 1
		if value != nil {
			n += len(*value)
		}
	}
	return n
}

func parseAgain(a Action) error {
	line := append(Append(nil, a), '\n')
	if err := CheckLength(line, 0); err != nil {
		return fmt.Errorf("%s: %w", a.Name(), err)
	}
	parsed, err := Parse(line)
	if err != nil {
		return fmt.Errorf("%s: readers can't parse it: %w", a.Name(), err)
	}
	_, was := a.(*Unknown)
	if _, is := parsed.(*Unknown); was && !is {
		return fmt.Errorf("an unknown action would be read as %s: use the type of that action", parsed.Name())
	}
	return nil
}
