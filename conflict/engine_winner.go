package conflict

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Winner is a commit that got into the log before a transaction. It is safe for concurrent use, and needs no release.
// Keep it for all transactions that lost to it: the statistics of its files are decoded once for each set of columns.
type Winner struct{ parsed *winner }

// ParseWinner parses the contents of the commit file of a version. It copies them.
//
// It fails for a file without actions, for a checkpoint or a checksum file, and for a file that ends in the middle of
// an action. The format has no end marker, so the caller must make sure that no whole lines are missing.
func ParseWinner(version int64, commit []byte) (*Winner, error) {
	w, err := parseWinner(version, slices.Clip(commit)) // parsers may read into spare capacity
	if err != nil {
		return nil, err
	}
	w.parsed.Commit.Detach()
	return w, nil
}

// NewWinner returns the commit of a version that consists of the given actions, such as the Result.Actions that this
// process has just committed. They must be all of the commit's actions, including its commitInfo if it has one.
func NewWinner(version int64, actions ...action.Action) (_ *Winner, err error) {
	defer host.Recover(&err)
	for i, a := range actions {
		if isNil(a) {
			return nil, fmt.Errorf("version %d: action %d is nil", version, i)
		}
	}
	return parseWinner(version, encodeActions(actions))
}

// parseWinner is like ParseWinner, but keeps the data.
func parseWinner(version int64, data []byte) (_ *Winner, err error) {
	defer host.Recover(&err)
	if version < 0 {
		return nil, fmt.Errorf("conflict: a winner can't be version %d", version)
	}
	entry := logstore.Entry{Name: deltalog.CommitName(version), Size: int64(len(data))}
	commit, err := deltalog.ParseCommit(version, entry, data)
	if err != nil {
		return nil, err
	}
	if err := checkIsCommit(commit); err != nil {
		return nil, fmt.Errorf("version %d: %w", version, err)
	}
	if commit.Info != nil {
		if t := commit.Info.Timestamp(); t != nil && !inOtherUnit(*t) { // the nearest thing to the time of the file
			commit.Entry.ModTime = time.UnixMilli(*t)
		}
	}
	w := newWinner(commit)
	w.collected = true
	return &Winner{w}, nil
}

// errNoActions keeps a failed read from passing as a commit that changed nothing. Such a read yields no bytes, or a
// service's error message in JSON.
var errNoActions = errors.New("the commit has no action of the Delta protocol: pass the whole file")

// checkIsCommit refuses data that is not the commit of its version. Other files of the log have names that begin with
// the same number, and contain actions, too.
func checkIsCommit(c *deltalog.Commit) error {
	const pass = "pass the file %s"
	switch {
	case c.IsCheckpoint():
		return fmt.Errorf("the data is a checkpoint, not a commit: "+pass, c.Entry.Name)
	case c.Protocol != nil && slices.ContainsFunc(c.Protocol.Siblings, isChecksumMember):
		return fmt.Errorf("the data is a checksum file, not a commit: "+pass, c.Entry.Name)
	case !hasKnownAction(c):
		return errNoActions
	case c.Info == nil || c.Version == 0: // some writers create a table with readVersion 0
		return nil
	}
	if read := c.Info.ReadVersion(); read != nil && *read >= c.Version {
		return fmt.Errorf("the commit has read version %d, so it is a later one: "+pass, *read, c.Entry.Name)
	}
	return nil
}

// isChecksumMember reports whether a member is one that a checksum file has beside the table's protocol.
func isChecksumMember(f action.Field) bool { return f.Name == "tableSizeBytes" || f.Name == "numFiles" }

func hasKnownAction(c *deltalog.Commit) bool {
	return c.Info != nil || c.Protocol != nil || c.Metadata != nil ||
		c.NumAdds()+len(c.Removes)+len(c.CDC)+len(c.Txns)+len(c.Domains) > 0
}

// mayBeIncomplete reports whether a winner comes from the caller, who may have passed only some of its actions, and
// whether the commit depends on the others.
func (t *candidate) mayBeIncomplete(w *winner) bool { return w.collected && len(t.txn.Actions) > 0 }

func incomplete(w *winner, why string) error {
	return fmt.Errorf("version %d is incomplete: %s: pass all actions as they are in the log, such as "+
		"Result.Actions", w.Version, why)
}

// Version returns the version of the commit, or -1 for an empty Winner.
func (w *Winner) Version() int64 {
	if w == nil || w.parsed == nil {
		return -1
	}
	return w.parsed.Version
}

// Commit returns the contents of the commit file for version r.Version: r.Actions as lines of JSON. It returns nil
// unless the outcome is [Clear].
//
// No limit applies here, because the caller writes the commit. Don't write one that is longer than the MaxCommitBytes
// of the table's other programs ([deltalog.Options], 1 GiB by default): it stops their open tables and committers.
func (r Result) Commit() []byte {
	if r.Outcome != Clear {
		return nil
	}
	return encodeActions(r.Actions)
}

func encodeActions(actions []action.Action) (data []byte) {
	data = slices.Grow(data, expectedBytes(actions))
	for _, a := range actions {
		data = append(action.Append(data, a), '\n')
	}
	return data
}

// expectedBytes estimates the text of some actions. A buffer that grows by itself allocates five times its final size.
func expectedBytes(actions []action.Action) (bytes int) {
	const (
		otherFields = 160
		escapeShare = 4 // the quotes of statistics
	)
	for _, a := range actions {
		bytes += otherFields
		switch a := a.(type) {
		case *action.Add:
			bytes += len(a.Path) + len(a.Stats) + len(a.Stats)/escapeShare
		case *action.Remove:
			bytes += len(a.Path) + len(a.Stats) + len(a.Stats)/escapeShare
		}
	}
	return bytes
}
