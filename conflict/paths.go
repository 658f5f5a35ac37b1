package conflict

import (
	"path"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// This package compares paths in two ways, with a type for each. The log can spell one data file in several ways, such
// as "p=ä/f" and "p=%C3%A4/f". Replay then treats it as two files: a remove of one leaves the other in the table.
//
//	dataFile  two actions may mean the same data file           finds a conflict
//	logFile   replay treats the files of two actions as one     lifts one: the file was removed, merged, …
//
// Lookups by the checks use dataFile as the key. Only a [changedFile] that isn't unclear can lift a conflict: winner
// and loser agree on its logFile.
type (
	dataFile string
	logFile  string
)

func dataFileOf(path string) dataFile {
	path = action.CanonicalPath(action.ReplayPath(path)) // so that one logFile never becomes two dataFiles
	if scheme, rest, ok := strings.Cut(path, "://"); ok {
		host, name, _ := strings.Cut(rest, "/")
		if scheme = strings.ToLower(scheme); scheme == "s3a" || scheme == "s3n" {
			scheme = "s3"
		}
		path = scheme + "://" + strings.ToLower(host) + "/" + name
	}
	return dataFile(path)
}

func logFileOf(path string) logFile { return logFile(action.ReplayPath(path)) }

// sameLogFile reports whether replay treats two paths as the same file.
func sameLogFile(a, b string) bool { return a == b || logFileOf(a) == logFileOf(b) }

// noteAbsolute remembers a read file if its path is absolute.
func (r *readState) noteAbsolute(f *ReadFile) {
	if strings.HasPrefix(f.Path, "/") || strings.Contains(f.Path, ":/") {
		name := path.Base(string(dataFileOf(f.Path)))
		put(&r.absolute, name, append(r.absolute[name], f))
	}
}

// matchAbsoluteReads counts a file that the winner removes as read if a read file's absolute path ends with its path.
// Programs open files by their absolute paths, and may list those. The log has paths below the table's folder.
func matchAbsoluteReads(t *candidate, w *winner) error {
	if t.read.absolute == nil {
		return nil
	}
	for _, r := range w.Removes {
		file := string(dataFileOf(r.Path))
		for _, read := range t.read.absolute[path.Base(file)] {
			if strings.HasSuffix(string(dataFileOf(read.Path)), "/"+file) {
				t.countAsRead(&ReadFile{Path: r.Path, PartitionValues: read.PartitionValues})
			}
		}
	}
	return nil
}
