package diskcache

import (
	"crypto/sha256"
	"encoding/hex"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// This file says which files are kept, and under which keys.

const (
	logDir     = "_delta_log/"
	sidecarDir = logDir + "_sidecars/"
)

// neverChanges reports whether a file is part of the log, and is never replaced by another one.
func neverChanges(name string) bool {
	dir, base := path.Split(name)
	if dir != logDir {
		return dir == sidecarDir
	}
	version, _, dotted := strings.Cut(base, ".")
	return dotted && len(version) == 20 && strings.Trim(version, "0123456789") == ""
}

// isCheckpoint reports whether a file is a checkpoint, a part of one, or a sidecar.
func isCheckpoint(name string) bool {
	return neverChanges(name) && (strings.HasPrefix(name, sidecarDir) || strings.Contains(name, ".checkpoint."))
}

// isData reports whether a file is a data file whose blocks are kept.
func (s *Store) isData(name string) bool {
	return s.data && strings.HasSuffix(name, ".parquet") && !strings.HasPrefix(name, logDir)
}

// identifies reports whether an entry differs from those of other files with its name. Without that, nothing is kept.
func identifies(e logstore.Entry) bool { return e.ETag != "" || !e.ModTime.IsZero() }

// state returns what tells a file from others with its name and size.
func state(e logstore.Entry) string {
	if e.ETag != "" {
		return e.ETag
	}
	return e.ModTime.UTC().Format(time.RFC3339Nano)
}

// sameFile reports whether two entries of one name show the same contents.
func sameFile(a, b logstore.Entry) bool { return a.Size == b.Size && state(a) == state(b) }

// layout names the form of segments. Those of other releases have other keys, and are deleted when room is needed.
const layout = "2"

// key returns the name under which a file's blocks are kept.
func (s *Store) key(e logstore.Entry) string {
	if n, ok := s.note(e.Name); ok && n.Key != "" && sameFile(n.Entry, e) {
		return n.Key
	}
	key := s.hash(e.Name, state(e), strconv.FormatInt(e.Size, 10), layout)
	if e.Size <= segmentBytes {
		key = smallPrefix + key
	}
	return s.prefix(e.Name) + key
}

// prefix returns how the keys of a file begin. It marks the log where data files compete with it (invariant 5).
func (s *Store) prefix(name string) string {
	if s.data && strings.HasPrefix(name, logDir) {
		return logPrefix
	}
	return ""
}

func (s *Store) hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(append(parts, s.table), "\x00")))
	return hex.EncodeToString(sum[:16])
}
