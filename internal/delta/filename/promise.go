package filename

import (
	"path"
	"strings"
	"uuid"
)

// Unique reports whether a file's own name has a UUID. Writers may use other names again for other contents.
func Unique(name string) bool {
	const length = 36
	for name = path.Base(name); len(name) >= length; name = name[1:] {
		if name[8] != '-' {
			continue
		}
		if _, err := uuid.Parse(name[:length]); err == nil {
			return true
		}
	}
	return false
}

// MayBeCommit reports whether a file has a name like that of a commit, in any folder.
func MayBeCommit(name string) bool {
	version, ok := strings.CutSuffix(path.Base(name), ".json")
	return ok && strings.Trim(version, "0123456789") == ""
}
