package action

import (
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
)

// ErrOutside matches errors about paths that don't name a file inside the table.
var ErrOutside = logpath.ErrOutside

// FileName converts the path of an action to a file name relative to the table root, as log stores expect it. It
// returns an error that matches [ErrOutside] if the path is absolute, is a URI with a scheme, or leaves the table root.
func FileName(uri string) (string, error) { return logpath.FileName(uri) }

// ReplayPath returns the spelling by which log replay distinguishes files, as in Delta on Spark. An add or remove
// replaces an earlier action only if both have the same replay path and the same deletion vector. Percent escapes are
// not resolved, but redundant path elements are dropped. So two paths with different results may still name the same
// data file.
func ReplayPath(path string) string { return logpath.Replay(path) }
