package conflict

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/strays"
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
	path = logpath.Canonical(action.ReplayPath(path)) // so that one logFile never becomes two dataFiles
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
				t.countRemovedAsRead(&ReadFile{Path: r.Path, PartitionValues: read.PartitionValues})
			}
		}
	}
	return nil
}

// absentFiles says what to do about the remove of a file that the table doesn't have.
type absentFiles uint8

const (
	allowAbsent absentFiles = iota
	rejectAbsent
)

// respell returns a transaction whose actions on existing files spell their paths as the log does. A remove with
// another spelling would leave its file in the table, beside the rows that the transaction wrote in its place. An add
// with another spelling would add the file a second time. Paths that a selection has returned cost nothing, nor do
// those with only one spelling. For others, respell lists the files of the read version. absent decides about the
// remove of a file that isn't among them.
func (c *Checker) respell(ctx context.Context, t *Transaction, absent absentFiles) (*Transaction, error) {
	wanted := t.respellable()
	if len(wanted) == 0 {
		return t, nil
	}
	live, err := c.live(ctx, t.ReadVersion, wanted)
	if err != nil {
		return nil, fmt.Errorf("looking up how the log spells the files of version %d: %w",
			t.ReadVersion, err)
	}
	respelled := *t
	respelled.Actions = slices.Clone(t.Actions)
	for i, a := range respelled.Actions {
		switch a := a.(type) {
		case *action.Remove:
			b := *a
			if b.Path, err = live.spell(a.Path); err == nil && absent == rejectAbsent && wanted[dataFileOf(a.Path)] &&
				!live.has(b.Path) {
				err = &TransactionError{Path: a.Path, Action: a.Name(), Reason: fmt.Sprintf(
					"remove: version %d doesn't have this file: use the path as the log has it (Snapshot.Adds), not "+
						"the file's name in the store", t.ReadVersion)}
			}
			respelled.Actions[i] = &b
		case *action.Add:
			b := *a
			b.Path, err = live.spell(a.Path)
			respelled.Actions[i] = &b
		}
		if err != nil {
			return nil, err
		}
	}
	return &respelled, nil
}

// respellable returns the files of the transaction that the log may have under another spelling.
func (t *Transaction) respellable() map[dataFile]bool {
	if t.ReadVersion < 0 {
		return nil
	}
	var wanted map[dataFile]bool
	var removed map[dataFile]bool // whose paths have other spellings
	for _, a := range t.Actions {
		r, _ := a.(*action.Remove)
		if r == nil || strays.HasOneSpelling(r.Path) {
			continue
		}
		file := dataFileOf(r.Path)
		put(&removed, file, true)
		if t.doubtsPath(r.Path) {
			put(&wanted, file, true)
		}
	}
	compacts := t.declaresCompaction()
	for _, a := range t.Actions {
		add, _ := a.(*action.Add)
		if add == nil || !t.doubtsPath(add.Path) {
			continue
		}
		// It may be an existing file, with another deletion vector, other statistics or row ids.
		if file := dataFileOf(add.Path); removed[file] || !add.DataChange && !compacts {
			put(&wanted, file, true)
		}
	}
	return wanted
}

// declaresCompaction reports whether a transaction has the name and shape of a compaction, whose adds are new files.
func (t *Transaction) declaresCompaction() bool {
	if slices.ContainsFunc(t.Actions, isNil) { // validate rejects it
		return false
	}
	r := rearrangementOf(t)
	return r != nil && r.declared() && len(r.removes) > 0
}

// checkRemovedPaths is what remains of respell without a log. A path that is no URI is likely the file's name in the
// store, which is not how the log spells it. A colon before the first slash is no such sign: delta-rs writes that.
func checkRemovedPaths(actions []action.Action) error {
	for _, a := range actions {
		r, ok := a.(*action.Remove)
		if !ok || logpath.CheckURI("./"+r.Path) == nil {
			continue
		}
		if err := checkURI(r, r.Path); err != nil {
			return err
		}
	}
	return nil
}

// respellIfPossible is like respell, for callers that only ask a question about the log. The log may no longer have the
// version that was read, or may not show it yet. In that case the paths stay as they are, and only the winners' changes
// to them are checked.
func (c *Checker) respellIfPossible(ctx context.Context, t *Transaction) (*Transaction, error) {
	respelled, err := c.respell(ctx, t, allowAbsent)
	var version *deltalog.VersionError
	if errors.As(err, &version) || errors.Is(err, deltalog.ErrNoTable) || errors.As(err, new(*deltalog.GapError)) {
		return t, nil
	}
	return respelled, err
}

// spellings are the paths of the table's files as spelled in the log, by data file.
type spellings map[dataFile][]string

// has reports whether replay treats a path as a file of the table.
func (s spellings) has(path string) bool {
	return slices.ContainsFunc(s[dataFileOf(path)], func(live string) bool { return sameLogFile(live, path) })
}

// spell returns the table's spelling of a path. A path that isn't in the table stays as it is.
func (s spellings) spell(path string) (string, error) {
	switch live := s[dataFileOf(path)]; {
	case len(live) == 0 || s.has(path):
		return path, nil
	case len(live) > 1:
		return "", &TransactionError{
			Path: path, Reason: fmt.Sprintf(
				"the table has this data file as %q, and it is not clear which of them is meant", live),
		}
	default:
		return live[0], nil
	}
}

// live returns the wanted data files that the table has at a version.
func (c *Checker) live(ctx context.Context, version int64, wanted map[dataFile]bool) (spellings, error) {
	began := time.Now()
	s, err := c.snapshotAt(ctx, version)
	if err != nil {
		return nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	defer c.reportScan(ctx, version, reasonPaths, began)
	var found spellings
	err = s.WithFallback(ctx, func(s *deltalog.Snapshot) (err error) {
		found, err = c.searchPaths(ctx, s, wanted)
		return err
	})
	return found, err
}

func (c *Checker) searchPaths(ctx context.Context, s *deltalog.Snapshot, wanted map[dataFile]bool) (spellings, error) {
	table, err := s.Table()
	if err != nil {
		return nil, err
	}
	found := spellings{}
	for b, err := range s.Batches(ctx, &colstats.Layout{Table: table}, deltalog.BatchOptions{Stats: c.colstats()}) {
		if err != nil {
			return nil, err
		}
		for i := range b.Len() {
			path, err := b.Path(i)
			if err != nil {
				return nil, err
			}
			// A file occurs once for each deletion vector.
			if file := dataFileOf(path); wanted[file] && !found.has(path) {
				found[file] = append(found[file], path)
			}
		}
	}
	return found, nil
}

// tookEffect reports whether a winner's removes took their files out of the table. Removes don't take effect if their
// writer spells paths differently from the log. The rows that the winner moved are then in the table twice.
//
// That doesn't affect a loser that reads none of these rows, so only some losers have to look up files that they don't
// know.
func (c *Checker) tookEffect(ctx context.Context, t *candidate, w *winner) (bool, error) {
	wanted := map[dataFile]bool{}
	doubtful := w.removedFiles().respellable
	for _, r := range doubtful {
		file := dataFileOf(r.Path)
		known := t.read.files[file] != nil || t.read.removes.get(file) != nil
		if !t.spells(file, r.Path) || !known && t.mayDependOnUnknownFiles() {
			wanted[file] = true
		}
	}
	if len(wanted) == 0 {
		return true, nil
	}
	live, err := c.live(ctx, w.Version-1, wanted)
	if err != nil {
		return false, ctx.Err()
	}
	return !slices.ContainsFunc(doubtful, func(r *action.Remove) bool {
		return wanted[dataFileOf(r.Path)] && !live.has(r.Path)
	}), nil
}

// mayDependOnUnknownFiles reports whether a file that the transaction doesn't know may have rows that it has read.
func (t *candidate) mayDependOnUnknownFiles() bool {
	if t.isolation.Level == SnapshotIsolation { // no added file is a conflict
		return false
	}
	listsFiles := t.read.inferred || t.txn.ReadFiles != nil && t.txn.hasSelection()
	return t.txn.ReadWholeTable || len(t.txn.Reads) == 0 || !listsFiles
}
