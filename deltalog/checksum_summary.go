package deltalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
)

// A summary has the facts about a version that are compared with a checksum file. Unknown ones are nil.
type summary struct {
	size     *Size
	protocol *action.Protocol
	metadata *action.Metadata
}

// unknownBytes takes the place of Size.Bytes if only the number of files is known.
const unknownBytes = -1

// agrees reports whether both summaries have a size, and no fact differs.
func (s summary) agrees(other summary) bool {
	return s.size != nil && other.size != nil && !s.contradicts(other)
}

func (s summary) contradicts(other summary) bool {
	ours, _ := s.difference(other)
	return ours != ""
}

// sameDefinition reports whether the protocol and the metadata agree, as far as they are known.
func (s summary) sameDefinition(other summary) bool {
	s.size = nil
	return !s.contradicts(other)
}

// difference describes both sides of the first fact that differs. The texts are empty if none does.
func (s summary) difference(other summary) (ours, theirs string) {
	if s.protocol != nil && other.protocol != nil && !sameProtocol(s.protocol, other.protocol) {
		return "one protocol", "another"
	}
	if s.metadata != nil && other.metadata != nil {
		if field := differingField(s.metadata, other.metadata); field != "" {
			return "one " + field, "another"
		}
	}
	if s.size != nil && other.size != nil && !s.size.matches(*other.size) {
		return s.size.text(), other.size.text()
	}
	return "", ""
}

func (s Size) matches(other Size) bool {
	return s.Files == other.Files && (s.Bytes == other.Bytes || s.Bytes == unknownBytes || other.Bytes == unknownBytes)
}

func (s Size) text() string {
	if s.Bytes == unknownBytes {
		return fmt.Sprintf("%d files", s.Files)
	}
	return fmt.Sprintf("%d files of %d bytes", s.Files, s.Bytes)
}

func sameProtocol(a, b *action.Protocol) bool { return protocolText(a) == protocolText(b) }

// differingField names the first part of the metadata that differs, or returns "". It compares meanings, because each
// writer of a checkpoint has its own way to spell JSON and missing values.
func differingField(a, b *action.Metadata) string {
	switch {
	case a.ID != b.ID:
		return "table id"
	case !sameJSON(a.SchemaString, b.SchemaString):
		return "schema"
	case !slices.Equal(a.PartitionColumns, b.PartitionColumns):
		return "list of partition columns"
	case !maps.Equal(a.Configuration, b.Configuration):
		return "set of properties"
	case differIfKnown(a.TableName, b.TableName):
		return "name"
	case differIfKnown(a.Description, b.Description):
		return "description"
	}
	return ""
}

func differIfKnown(a, b *string) bool { return a != nil && b != nil && *a != *b }

func sameJSON(a, b string) bool {
	if a == b {
		return true
	}
	var first, second any
	err := errors.Join(json.Unmarshal([]byte(a), &first), json.Unmarshal([]byte(b), &second))
	return err == nil && reflect.DeepEqual(first, second)
}

// A summaryChange has what a commit changes in a summary.
type summaryChange struct {
	fileCounts
	operation string
	protocol  *action.Protocol // nil if it stays
	metadata  *action.Metadata // nil if it stays
}

// note adds a line of the commit.
func (c *summaryChange) note(line changingLine) {
	switch a := line.action.(type) {
	case nil:
		c.count(line.kind, line.size, line.dataChange)
	case *action.Protocol:
		c.protocol = a
	case *action.Metadata:
		c.metadata = a
	}
}

// after returns the summary of the next version. Its size is nil if only a replay can tell.
func (s summary) after(c summaryChange) summary {
	if c.protocol != nil {
		s.protocol = c.protocol
	}
	if c.metadata != nil {
		s.metadata = c.metadata
	}
	if s.size == nil {
		return s
	}
	if next := s.size.after(c.fileCounts, c.operation); next != nil && s.size.Bytes != unknownBytes {
		s.size = next
		return s
	}
	// The size of a removed file is optional.
	counts := fileCounts{adds: Size{Files: c.adds.Files}, removes: Size{Files: c.removes.Files}, rewrites: c.rewrites}
	s.size = (&Size{Files: s.size.Files}).after(counts, c.operation)
	if s.size != nil {
		s.size.Bytes = unknownBytes
	}
	return s
}

// addUp returns the summary after some commits, by adding up their adds and removes as the writers of checksum files
// do. known has the changes from the first commit on, as far as the caller has them. After an invalid commit, nothing
// is known.
func (l *Log) addUp(ctx context.Context, s summary, commits []CommitFile, known []summaryChange) (summary, error) {
	known = known[:min(len(known), len(commits))]
	rest, err := l.summaryChanges(ctx, commits[len(known):])
	if err != nil {
		return summary{}, failedRequest(err)
	}
	return s.plus(known).plus(rest), nil
}

// plus is [summary.after] for consecutive commits.
func (s summary) plus(commits []summaryChange) summary {
	for _, c := range commits {
		s = s.after(c)
	}
	return s
}

func (l *Log) summaryChanges(ctx context.Context, commits []CommitFile) ([]summaryChange, error) {
	changes, err := l.changes(ctx, commits, nil)
	if err != nil {
		return nil, err
	}
	summaryChanges := make([]summaryChange, len(changes))
	for i, c := range changes {
		summaryChanges[i] = summaryChange{
			c.fileCounts, operationOf(c.commit.Info), c.commit.Protocol, c.commit.Metadata,
		}
	}
	return summaryChanges, nil
}

// replaySummary returns the summary at the end of a segment, by replaying it and counting its files.
func (l *Log) replaySummary(ctx context.Context, seg *segment) (summary, error) {
	s, err := l.replayed(ctx, seg)
	if err != nil {
		return summary{}, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	return s.summary(ctx)
}

// summary counts the files of the snapshot.
func (s *Snapshot) summary(ctx context.Context) (summary, error) {
	size, err := s.size(ctx)
	return summary{size: &size, protocol: s.Protocol, metadata: s.Metadata}, err
}

// replayed returns a snapshot that serves only to compare the end of a segment. It has no fallback, and its protocol
// may have a feature that the table has dropped since.
func (l *Log) replayed(ctx context.Context, seg *segment) (*Snapshot, error) {
	s := l.newSnapshot()
	s.segment = &segment{checkpoint: seg.checkpoint, commits: seg.commits}
	s.pinned = true
	var t tail
	err := s.open(ctx, seg.checkpoint, nil)
	if err == nil {
		t = l.tail(ctx, s.segment, l.newReplay(false), nil, nil)
		err = t.err
	}
	if err != nil {
		s.Close() // err explains more than an error from Close
		return nil, err
	}
	s.replay = t.replay
	for _, a := range t.actions {
		s.apply(a)
	}
	return s, nil
}

// failedRequest returns err, unless it is about an invalid file. Such a file proves nothing.
func failedRequest(err error) error {
	if errors.Is(err, logstore.ErrTooLarge) || errors.Is(err, ErrCorrupt) || errors.Is(err, checkpoint.ErrCorrupt) {
		return nil
	}
	return err
}
