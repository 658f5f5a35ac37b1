package checkpoint

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"uuid"
)

// A Name is the parsed name of a checkpoint's top-level file (protocol, "Checkpoint Naming Scheme").
type Name struct {
	Version     int64
	Part, Parts int    // for a multi-part checkpoint, 1 ≤ Part ≤ Parts; both 0 for other shapes
	UUID        string // for a UUID-named V2 checkpoint, else empty
	JSON        bool   // the UUID-named file is JSON
}

// ParseName parses a file name without its folder. It returns false for anything except a checkpoint's top-level file.
func ParseName(base string) (Name, bool) {
	fields := strings.Split(base, ".")
	if len(fields) < 3 || fields[1] != "checkpoint" {
		return Name{}, false
	}
	version, ok := digits(fields[0], 20)
	if !ok {
		return Name{}, false
	}
	n := Name{Version: version}
	ext := fields[len(fields)-1]
	switch middle := fields[2 : len(fields)-1]; {
	case len(middle) == 0 && ext == "parquet":
		return n, true
	case len(middle) == 1 && (ext == "parquet" || ext == "json"):
		if _, err := uuid.Parse(middle[0]); err != nil || len(middle[0]) != 36 {
			return Name{}, false
		}
		n.UUID, n.JSON = middle[0], ext == "json"
		return n, true
	case len(middle) == 2 && ext == "parquet":
		part, ok1 := digits(middle[0], 10)
		parts, ok2 := digits(middle[1], 10)
		if !ok1 || !ok2 || part < 1 || part > parts || parts > 1<<31-1 {
			return Name{}, false
		}
		n.Part, n.Parts = int(part), int(parts)
		return n, true
	}
	return Name{}, false
}

// digits parses exactly n decimal digits.
func digits(s string, n int) (int64, bool) {
	if len(s) != n || strings.Trim(s, "0123456789") != "" {
		return 0, false
	}
	v, err := strconv.ParseInt(s, 10, 64)
	return v, err == nil
}

// String returns the file name that ParseName parses to n.
func (n Name) String() string {
	switch {
	case n.Parts > 0:
		return fmt.Sprintf("%020d.checkpoint.%010d.%010d.parquet", n.Version, n.Part, n.Parts)
	case n.UUID != "" && n.JSON:
		return fmt.Sprintf("%020d.checkpoint.%s.json", n.Version, n.UUID)
	case n.UUID != "":
		return fmt.Sprintf("%020d.checkpoint.%s.parquet", n.Version, n.UUID)
	}
	return fmt.Sprintf("%020d.checkpoint.parquet", n.Version)
}

// checkComplete returns an error unless names are the top-level files of one checkpoint, each once. Nothing inside the
// files shows that a part is missing, so the table would seem to have fewer files.
func checkComplete(names []string) error {
	if len(names) == 0 {
		return errors.New("no file is named: pass the checkpoint's file, or all of its parts")
	}
	first, _ := ParseName(path.Base(names[0]))
	if first.Parts == 0 && len(names) == 1 { // a single file may have any name
		return nil
	}
	refuse := func(name, format string, args ...any) error {
		reason := fmt.Errorf(format+": pass all parts of one checkpoint, each once", args...)
		return &Error{File: name, RowGroup: -1, Err: reason}
	}
	named := make(map[int]bool, len(names))
	for _, name := range names {
		n, _ := ParseName(path.Base(name))
		switch {
		case n.Parts == 0:
			return refuse(name, "the file is not a part of a multi-part checkpoint")
		case n.Version != first.Version || n.Parts != first.Parts || path.Dir(name) != path.Dir(names[0]):
			return refuse(name, "the file belongs to another checkpoint than %s", names[0])
		case named[n.Part]:
			return refuse(name, "part %d is named twice", n.Part)
		}
		named[n.Part] = true
	}
	for part := 1; part <= first.Parts; part++ {
		if !named[part] {
			return refuse(names[0], "part %d of %d is missing", part, first.Parts)
		}
	}
	return nil
}
