package maintenance

import (
	"path"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/checkpoint"
)

// A logKind is the kind of a file in the log's folder that belongs to a version.
type logKind uint8

const (
	commitFile logKind = iota
	checkpointFile
	otherFile // such as N.crc, and N.M.compacted.json, which belongs to version N
)

// A logFile is the parsed name of a file that belongs to a version.
type logFile struct {
	version   int64
	kind      logKind
	compacted bool
	hidden    bool // begins with a dot: a checksum by Hadoop, or a temporary file
}

// parseLogFile parses a file name without its folder. It returns false for names of an unknown kind.
func parseLogFile(base string) (f logFile, ok bool) {
	name, hidden := strings.CutPrefix(base, ".")
	f.hidden = hidden
	if len(name) < 21 || name[20] != '.' || strings.Trim(name[:20], "0123456789") != "" {
		return f, false
	}
	version, err := strconv.ParseInt(name[:20], 10, 64)
	if err != nil {
		return f, false
	}
	f.version = version
	rest := name[21:]
	switch {
	case rest == "json":
		f.kind = commitFile
	case strings.HasPrefix(rest, "checkpoint."):
		f.kind = checkpointFile
	case rest == "crc" || strings.HasSuffix(rest, ".compacted.json"):
		f.kind, f.compacted = otherFile, rest != "crc"
	default:
		return f, hidden
	}
	return f, true
}

// isTemporary reports whether a name is one that writers give to a file before it is complete.
func isTemporary(base string) bool {
	return strings.HasSuffix(base, ".tmp") && (base[0] == '.' || base[0] == '_')
}

// checkpointSets finds complete checkpoints in a sorted listing.
type checkpointSets struct {
	version int64
	parts   map[int][]string // by the number of parts that the checkpoint has
}

// add returns the names of a checkpoint's top-level files if the given file completes one.
func (s *checkpointSets) add(name string, f logFile) []string {
	n, ok := checkpoint.ParseName(path.Base(name))
	if f.hidden || !ok {
		return nil
	}
	if n.Parts == 0 {
		return []string{name}
	}
	if n.Version != s.version || s.parts == nil {
		s.version, s.parts = n.Version, map[int][]string{}
	}
	// Names are distinct, so the right number means that none is missing.
	if s.parts[n.Parts] = append(s.parts[n.Parts], name); len(s.parts[n.Parts]) < n.Parts {
		return nil
	}
	return s.parts[n.Parts]
}
