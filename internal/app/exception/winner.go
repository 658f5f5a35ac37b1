package exception

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// A Search looks for the winner of a message in a table's log.
type Search struct {
	Log         *deltalog.Log
	Newest      int64         // the table's newest version
	Columns     *schema.Table // for the names of partitions
	LostTo      *int64        // the winner, if the user knows it
	ReadVersion *int64        // the version that the job read, if the user knows it
}

// Suspects are the commits that a job may have lost to.
type Suspects struct {
	// Commits has at least one. The oldest is first if the job's start is known, and otherwise the newest.
	Commits []conflict.WinnerInfo
	// Identified is set if the message or the user names the one commit. Otherwise the commits only fit the message.
	Identified bool
	Searched   deltalog.Range // unless Identified
	Doubt      string         // a reason to think that this is the wrong table; usually empty
}

// ErrContradiction matches the errors about a winner or a start that the user gave, and that the message rules out.
var ErrContradiction = errors.New("that contradicts the message")

const (
	// maxSearched is how many commits are examined if the message doesn't name the winner.
	maxSearched = 1000
	workers     = 16
)

// Find returns the commits that fit a message. If none fits, that is an error.
func (s Search) Find(ctx context.Context, m *Message) (*Suspects, error) {
	version := m.Version
	if version == nil && m.TxnID != "" {
		found, err := history.Find(ctx, s.Log, m.TxnID, history.Options{})
		switch {
		case err != nil:
			return nil, err
		case found.Commit != nil:
			version = &found.Commit.Version
		case s.LostTo == nil:
			return nil, fmt.Errorf(
				"the log has no commit of transaction %s, which the message names: is this the right table, and does "+
					"its log still have that commit?", m.TxnID)
		}
	}
	switch {
	case version != nil && s.LostTo != nil && *version != *s.LostTo:
		return nil, fmt.Errorf("--lost-to %d: %w, which names version %d", *s.LostTo, ErrContradiction, *version)
	case version != nil:
		return s.named(ctx, m, *version)
	case s.LostTo != nil:
		return s.named(ctx, m, *s.LostTo)
	}
	return s.fitting(ctx, m)
}

// named checks the commit that the message or the user names.
func (s Search) named(ctx context.Context, m *Message, version int64) (*Suspects, error) {
	if s.ReadVersion != nil && version <= *s.ReadVersion {
		return nil, fmt.Errorf("the job is said to have read version %d: %w, because it lost to version %d",
			*s.ReadVersion, ErrContradiction, version)
	}
	commit, err := s.Log.Commit(ctx, version)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil, fmt.Errorf(
			"the job lost to version %d, which is not in the log; the newest version is %d: is this the right table, "+
				"and does its log still have that commit?", version, s.Newest)
	}
	if err != nil {
		return nil, err
	}
	info := conflict.InfoOf(commit)
	found := &Suspects{Commits: []conflict.WinnerInfo{info}, Identified: true}
	confirmed := m.TxnID != "" && m.TxnID == info.TxnID || m.Operation != "" && sameWords(m.Operation, info.Operation)
	switch {
	case !confirmed && !m.canCause(commit):
		return nil, fmt.Errorf(
			"version %d %s, so it can't have caused a %s: is this the right table, and the right version?",
			version, lacks[m.Kind], m.Kind.Exception())
	case !confirmed && m.Operation != "" && info.Operation != "":
		found.Doubt = fmt.Sprintf("The message names operation %s, but version %d is %s. Is this the right table?",
			m.Operation, version, info.Operation)
	}
	return found, nil
}

// lacks says why a commit can't cause a kind of conflict.
var lacks = map[conflict.Kind]string{
	conflict.ConcurrentAppend:       "added no files that count",
	conflict.ConcurrentDeleteRead:   "removed no files that count",
	conflict.ConcurrentDeleteDelete: "removed no files",
	conflict.ConcurrentTransaction:  "has no application id and no metadata domain",
	conflict.MetadataChanged:        "didn't change the metadata",
	conflict.ProtocolChanged:        "didn't change the protocol",
}

// fitting examines the commits after the start of the job or of the winner, or else the newest ones.
func (s Search) fitting(ctx context.Context, m *Message) (*Suspects, error) {
	found := &Suspects{Searched: deltalog.Range{First: max(s.Newest-maxSearched+1, 0), Last: s.Newest}}
	for _, read := range []*int64{s.ReadVersion, m.ReadVersion} {
		if read != nil && *read < s.Newest {
			found.Searched = deltalog.Range{First: *read + 1, Last: min(*read+maxSearched, s.Newest)}
		} else if read != nil {
			return nil, fmt.Errorf(
				"the winner came after version %d, but the newest version is %d: is this the right table?",
				*read, s.Newest)
		}
	}
	var versions []int64
	for v := found.Searched.First; v <= found.Searched.Last; v++ {
		versions = append(versions, v)
	}
	examine := func(ctx context.Context, version int64) (*conflict.WinnerInfo, error) {
		commit, err := s.Log.Commit(ctx, version)
		if errors.Is(err, logstore.ErrNotFound) { // cleaned up
			return nil, nil
		}
		if err != nil || !s.fits(m, commit) {
			return nil, err
		}
		return new(conflict.InfoOf(commit)), nil
	}
	for info, err := range ordered.Map(ctx, workers, ordered.Items(versions), examine, nil) {
		if err != nil {
			return nil, err
		}
		if info != nil {
			found.Commits = append(found.Commits, *info)
		}
	}
	if len(found.Commits) == 0 {
		return nil, fmt.Errorf(
			"no commit of versions %s fits the %s of the message: is this the right table? If the job ran earlier, "+
				"add --read-timestamp TIME", found.Searched, m.Kind.Exception())
	}
	if m.Timestamp != nil {
		exact := slices.DeleteFunc(slices.Clone(found.Commits), func(c conflict.WinnerInfo) bool {
			return c.Timestamp.UnixMilli() != *m.Timestamp
		})
		if len(exact) == 1 {
			return s.named(ctx, m, exact[0].Version)
		}
	}
	if s.ReadVersion == nil {
		slices.Reverse(found.Commits)
	}
	return found, nil
}

// fits reports whether a commit agrees with all that the message says about the winner.
func (s Search) fits(m *Message, c *deltalog.Commit) bool {
	info := conflict.InfoOf(c)
	switch {
	case c.Version == 0 && m.Kind != conflict.ProtocolChanged: // a job that lost to it had found no table
		return false
	case m.ReadVersion != nil && info.ReadVersion != nil && *m.ReadVersion != *info.ReadVersion:
		return false
	case m.Operation != "" && !sameWords(m.Operation, info.Operation):
		return false
	case m.Timestamp != nil && *m.Timestamp == info.Timestamp.UnixMilli():
		return true
	}
	return m.canCause(c) && (m.File == "" && m.Partition == "" ||
		slices.ContainsFunc(s.files(m, c), func(f file) bool { return m.names(f) }))
}

// canCause reports whether the job's engine can report the message's kind of conflict after a commit.
func (m *Message) canCause(c *deltalog.Commit) bool {
	switch m.Kind {
	case conflict.ConcurrentAppend:
		return c.NumAdds() > 0 && (m.Engine != Trino || !conflict.InfoOf(c).BlindAppend)
	case conflict.ConcurrentDeleteRead: // delta-rs doesn't count the files that a compaction removes as read
		return slices.ContainsFunc(c.Removes, func(r *action.Remove) bool {
			return r.DataChange || m.Engine != DeltaRS
		})
	case conflict.ConcurrentDeleteDelete:
		return len(c.Removes) > 0
	case conflict.ConcurrentTransaction:
		return m.Domain == "" && len(c.Txns) > 0 || m.Engine != DeltaRS && m.domainOf(c) != ""
	case conflict.MetadataChanged:
		return c.Metadata != nil
	case conflict.ProtocolChanged:
		return c.Protocol != nil
	}
	return true
}

// domainOf returns the metadata domain of a commit that the conflict may be about, or "".
func (m *Message) domainOf(c *deltalog.Commit) string {
	for _, d := range c.Domains {
		if d.Domain == m.Domain || m.Domain == "" && d.Domain != "delta.rowTracking" { // that one never conflicts
			return d.Domain
		}
	}
	return ""
}

// sameWords compares texts that may have been broken into lines at different places.
func sameWords(a, b string) bool { return squeeze(a) == squeeze(b) }

// A file is one that a commit added or removed.
type file struct{ path, partition string }

// files returns the files of a commit that can cause the message's kind of conflict.
func (s Search) files(m *Message, c *deltalog.Commit) (list []file) {
	switch m.Kind {
	case conflict.ConcurrentAppend:
		for add, err := range c.Adds() {
			if err == nil { // the check of the transaction reports it
				list = append(list, file{add.Path, s.partition(add.PartitionValues)})
			}
		}
	case conflict.ConcurrentDeleteRead, conflict.ConcurrentDeleteDelete:
		for _, r := range c.Removes {
			list = append(list, file{r.Path, s.partition(r.PartitionValues)})
		}
	}
	return list
}

// partition returns partition values as messages have them, or "" if there are none.
func (s Search) partition(values map[string]*string) string {
	var parts []string
	for _, name := range s.Columns.PartitionColumns {
		column, err := s.Columns.Lookup(name)
		if err != nil || len(values) == 0 {
			return ""
		}
		parts = append(parts, name+"=null")
		if value := values[column.Physical[0]]; value != nil {
			parts[len(parts)-1] = name + "=" + *value
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// names reports whether a file may be the one that the message is about. A remove needn't have partition values.
func (m *Message) names(f file) bool {
	return (m.File == "" || sameWords(path.Base(m.File), path.Base(f.path))) &&
		(m.Partition == "" || f.partition == "" || sameWords(m.Partition, f.partition))
}

// AnyCommit is the reason of a conflict in which the job's engine accepts no commit since its start.
const AnyCommit conflict.Reason = "ANY_COMMIT"

// Conflict describes the conflict of a message with a commit, from these two alone. read has files that the job is
// known to have read.
func (s Search) Conflict(m *Message, c *deltalog.Commit, read []conflict.ReadFile) *conflict.Conflict {
	found := &conflict.Conflict{
		Kind: m.Kind, Winner: conflict.InfoOf(c), Read: -1, Path: m.File, Partition: m.Partition,
	}
	wasRead := map[string]bool{}
	for _, f := range read {
		wasRead[f.Path] = true
	}
	if files := slices.DeleteFunc(s.files(m, c), func(f file) bool { return !m.names(f) }); len(files) > 0 {
		f := files[max(slices.IndexFunc(files, func(f file) bool { return wasRead[f.path] }), 0)]
		found.Path = f.path
		if f.partition != "" {
			found.Partition = f.partition
		}
	}
	switch m.Kind {
	case conflict.ConcurrentAppend:
		found.Reason = conflict.UnpartitionedTable
		if m.Engine == DeltaRS {
			found.Reason = conflict.RangesOverlap
		} else if found.Partition != "" {
			found.Reason = conflict.PartitionsOverlap
		}
	case conflict.ConcurrentDeleteRead:
		found.Reason = conflict.FileRemoved
	case conflict.ConcurrentDeleteDelete:
		found.Reason = conflict.FileRemovedTwice
	case conflict.ConcurrentTransaction:
		if m.Domain == "" && len(c.Txns) > 0 {
			found.Reason = conflict.ApplicationAdvanced
			found.App = c.Txns[0].AppID
			found.AppVersion = &c.Txns[0].Version
		} else if found.Domain = m.domainOf(c); found.Domain != "" {
			found.Reason = conflict.DomainChanged
		} else {
			found.Reason = conflict.ApplicationAdvanced
		}
	case conflict.MetadataChanged:
		found.Reason = conflict.MetadataChange
	case conflict.ProtocolChanged:
		found.Reason = conflict.ProtocolChangeBoth
	default:
		found.Reason = AnyCommit
	}
	return found
}
