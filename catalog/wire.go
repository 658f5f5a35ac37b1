package catalog

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"uuid"
)

// The types below are the JSON documents of the Delta API. Fields that this package doesn't use are left out.

// A table is the answer to "load" and to every change of a table.
type table struct {
	Metadata metadata `json:"metadata"`
	Commits  []commit `json:"commits"`              // accepted and maybe unpublished; sorted by check
	Latest   *int64   `json:"latest-table-version"` // set by check if the table is catalog-managed
	// Maintenance has what clients may do beyond checkpoints, checksums and compacting the log. Older servers lack it.
	Maintenance []string `json:"allowed-maintenance-operations"`
}

type metadata struct {
	ETag             string            `json:"etag"`
	UUID             string            `json:"table-uuid"`
	Location         string            `json:"location"`
	Properties       map[string]string `json:"properties"`
	PartitionColumns []string          `json:"partition-columns"`
	LastVersion      *int64            `json:"last-commit-version"` // that changed metadata
}

// A commit is an accepted commit, or one to accept.
type commit struct {
	Version   int64  `json:"version"`
	Timestamp int64  `json:"timestamp"` // in-commit timestamp, in milliseconds
	File      string `json:"file-name"`
	Size      int64  `json:"file-size"`
	Modified  int64  `json:"file-modification-timestamp"` // milliseconds
}

// managed reports whether the catalog arbitrates the table's commits.
func (t *table) managed() bool {
	return t.Metadata.Properties["delta.feature.catalogManaged"] != ""
}

// allowsCompaction reports whether clients may write the same rows to other files.
func (t *table) allowsCompaction() bool { return slices.Contains(t.Maintenance, "DATA_REORGANIZATION") }

// check returns an error if the answer contradicts itself. It sorts the commits, because servers don't agree on the
// order.
func (t *table) check() error {
	invalid := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", errLasting, fmt.Sprintf(format, args...))
	}
	if t.Metadata.UUID == "" || t.Metadata.Location == "" {
		return invalid("the catalog gives no id or no location for the table")
	}
	if !t.managed() {
		return nil
	}
	slices.SortFunc(t.Commits, func(a, b commit) int { return cmp.Compare(a.Version, b.Version) })
	for i, c := range t.Commits {
		if !validStaged(c.File, c.Version) {
			return invalid("the catalog names %q as the file of version %d", c.File, c.Version)
		}
		if c.Version < 0 || c.Size < 0 || i > 0 && c.Version != t.Commits[i-1].Version+1 {
			return invalid("the catalog lists version %d of %d bytes at the wrong place", c.Version, c.Size)
		}
	}
	n := len(t.Commits)
	if t.Latest == nil && n == 0 { // no commit since the table was created
		t.Latest = t.Metadata.LastVersion
	}
	switch {
	case t.Latest == nil && n > 0:
		t.Latest = &t.Commits[n-1].Version
	case t.Latest == nil || *t.Latest < 0 || *t.Latest == math.MaxInt64: // so that there is a next version
		return invalid("the catalog doesn't say which version of the table is the newest")
	case n > 0 && t.Commits[n-1].Version != *t.Latest:
		return invalid("the catalog lists commits up to version %d, and says that version %d is the newest",
			t.Commits[n-1].Version, *t.Latest)
	}
	return nil
}

// stagedName returns a new name for the file of a commit, in stagedDir.
func stagedName(version int64) string { return fmt.Sprintf("%020d.%s.json", version, uuid.NewV4()) }

// validStaged reports whether a file name from the catalog may belong to a version. Servers store whatever they are
// sent, even paths.
func validStaged(name string, version int64) bool {
	id, ok := strings.CutPrefix(name, fmt.Sprintf("%020d.", version))
	if !ok {
		return false
	}
	id, ok = strings.CutSuffix(id, ".json")
	_, err := uuid.Parse(id)
	return ok && len(id) == 36 && err == nil
}

// An update is a request to change a table. The catalog makes all changes or none.
type update struct {
	Requirements []requirement `json:"requirements"`
	Updates      []any         `json:"updates"` // of the types below
}

type requirement struct {
	Type string `json:"type"`
	UUID string `json:"uuid,omitempty"`
	ETag string `json:"etag,omitempty"`
}

type addCommit struct {
	Action string `json:"action"` // add-commit
	Commit commit `json:"commit"`
}

type setPublished struct {
	Action    string `json:"action"` // set-latest-backfilled-version
	Published int64  `json:"latest-published-version"`
}

// require returns a request that only changes the table with the given id.
func require(uuid string) *update {
	return &update{Requirements: []requirement{{Type: "assert-table-uuid", UUID: uuid}}}
}

// report adds that all versions up to the given one are published.
func (u *update) report(published int64) {
	u.Updates = append(u.Updates, setPublished{"set-latest-backfilled-version", published})
}
