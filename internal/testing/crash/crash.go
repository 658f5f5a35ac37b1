package crash

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// ErrUnsupported reports that this system or its sandbox doesn't allow tracing programs.
var ErrUnsupported = errors.New("crash: this system does not allow tracing programs")

// An Op is the effect of a system call.
type Op string

// The calls that change files, and output that other programs can see.
const (
	Create   Op = "create" // creates a file, with or without a name
	Mkdir    Op = "mkdir"
	Write    Op = "write"
	Truncate Op = "truncate"
	Sync     Op = "sync"   // syncs a file or folder
	Link     Op = "link"   // links From to the new name Path
	Rename   Op = "rename" // renames From to Path
	Unlink   Op = "unlink"
	Say      Op = "say" // writes to standard output
)

// A Call is a system call of the traced program.
type Call struct {
	Op     Op
	Path   string // relative to the folder; for an unnamed file, the last element begins with #
	From   string // for Link and Rename
	Failed bool   // the call failed, or the program was killed before it
}

func (c Call) String() string {
	s := string(c.Op) + " " + c.Path
	if c.From != "" {
		s = fmt.Sprintf("%s %s as %s", c.Op, c.From, c.Path)
	}
	if c.Failed {
		s += " (failed)"
	}
	return s
}

// A Result describes a run of the program.
type Result struct {
	Calls  []Call // in the order in which they began; if the program was killed, it was killed before the last one
	Killed bool
	Stdout string
	Stderr string
	Status int // exit status, if the program was not killed
}

// Durable returns an error if a power failure could undo something that the program had reported. That is the case if
// the program names a file before syncing its data, or writes output before syncing the folder of a new name.
func (r Result) Durable() error {
	var dirty []string // files and folders changed since their last sync
	changed := func(path string) {
		dirty = append(dirty, path)
	}
	isDirty := func(path string) bool {
		return slices.Contains(dirty, path)
	}
	for i, c := range r.Calls {
		if c.Failed {
			continue
		}
		switch c.Op {
		case Write, Truncate:
			changed(c.Path)
		case Create:
			changed(c.Path)
			if !strings.HasPrefix(filepath.Base(c.Path), "#") {
				changed(filepath.Dir(c.Path))
			}
		case Mkdir, Unlink:
			changed(filepath.Dir(c.Path))
		case Sync:
			kept := dirty[:0]
			for _, d := range dirty {
				if d != c.Path {
					kept = append(kept, d)
				}
			}
			dirty = kept
		case Link, Rename:
			if isDirty(c.From) {
				return fmt.Errorf("call %d: %s, which has not been synced", i+1, c)
			}
			changed(filepath.Dir(c.Path))
		case Say:
			for _, d := range dirty {
				if !temporary(d) {
					return fmt.Errorf("call %d: %s, before %s has been synced", i+1, c, d)
				}
			}
		}
	}
	return nil
}

// temporary reports whether a file may be lost, because it has no name or a name that readers ignore.
func temporary(path string) bool {
	base := filepath.Base(path)
	return strings.HasPrefix(base, "#") || strings.HasPrefix(base, ".") && base != "."
}
