package deltalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// A trace is what a checkpoint that covers a commit, and the commits up to that checkpoint, show of it.
type trace struct {
	shown   bool // the table has had one of the commit's changes
	lacking bool // the checkpoint lacks a change, and no commit that is left has undone it
	hidden  bool // the table may have had a change: other changes, expiry or damage hide that
	gap     bool // some commits up to the checkpoint are gone
}

// A fact is one part of a table's state.
type fact struct {
	subject string // a file, an application, a domain, the metadata or the protocol
	value   string
}

const (
	filePrefix        = "file "
	applicationPrefix = "application "
)

func fileSubject(path string) string {
	return filePrefix + logpath.Canonical(action.ReplayPath(path))
}

func liveFact(file action.Key) fact { return fact{fileSubject(file.Path), "live " + file.DV} }

// removedFact holds for a file that has any tombstone, and for a domain that was removed.
func removedFact(f fact) fact { return fact{f.subject, "removed"} }

// expiredFact holds for an application that a checkpoint may have left out because of its age.
func expiredFact(batch fact) fact { return fact{batch.subject, "expired"} }

// removalFact holds only for the tombstone of this very action.
func removalFact(r *action.Remove) fact {
	if r.DeletionTimestamp == nil {
		return fact{fileSubject(r.Path), "removed at an unknown time"}
	}
	return fact{fileSubject(r.Path), fmt.Sprint("removed at ", *r.DeletionTimestamp)}
}

// settings returns the facts of batches and metadata.
func settings(txns []*action.Txn, m *action.Metadata) (facts []fact) {
	for _, txn := range txns {
		facts = append(facts, fact{applicationPrefix + txn.AppID, fmt.Sprint(txn.Version)})
	}
	if m != nil {
		facts = append(facts, metadataFact(m))
	}
	return facts
}

// metadataFact ignores the spelling of the schema, because an engine may serialize it again for a checkpoint.
func metadataFact(m *action.Metadata) fact {
	var schema any
	if err := json.Unmarshal([]byte(m.SchemaString), &schema); err != nil {
		schema = m.SchemaString
	}
	name := *cmp.Or(m.TableName, new(""))
	description := *cmp.Or(m.Description, new(""))
	return fact{"metadata", fmt.Sprintln(m.ID, name, description, schema, m.PartitionColumns, m.Configuration)}
}

// features returns the facts of domains and a protocol.
func features(domains []*action.DomainMetadata, p *action.Protocol) (facts []fact) {
	for _, d := range domains {
		f := fact{"domain " + d.Domain, "set to " + d.Configuration}
		if d.Removed {
			f = removedFact(f)
		}
		facts = append(facts, f)
	}
	if p != nil {
		names := slices.Sorted(slices.Values(p.WriterFeatures)) // these include the reader features
		facts = append(facts, fact{"protocol", fmt.Sprint(p.MinReaderVersion, p.MinWriterVersion, names)})
	}
	return facts
}

// addedBy returns the facts of a commit's adds.
func addedBy(c *Commit) (facts []fact, _ error) {
	for add, err := range c.Adds() {
		if err != nil {
			return nil, err
		}
		facts = append(facts, liveFact(add.Key()))
	}
	return facts, nil
}

// trace compares a covered commit with the next usable checkpoint. If the commit looks late, it also makes sure that no
// later commit has repeated the changes that the checkpoint shows, as a retry does.
func (l *Log) trace(ctx context.Context, ls *listing, version int64, looksLate bool) (trace, error) {
	l = l.Uncached()
	ctx = caching.Listed(ctx) // the caller's listing may be the one that is in doubt
	first := version
	if ls.hasLateCheckpoint(version) { // the writer of a late commit may have written it
		first++
	}
	sets := checkpointsBetween(ls.checkpoints, first, math.MaxInt64)
	next := sets[len(sets)-1].version
	var e *evidence
	commit, err := l.Commit(ctx, version)
	if err == nil {
		e, next, err = l.compareWithNext(ctx, commit, sets)
		if errors.Is(err, logstore.ErrNotFound) && !looksLate { // a lost sidecar doesn't cut the chain
			err = ErrCorrupt
		}
	}
	gap := ls.firstOfRun(next) > version
	if err == nil && !gap && (len(e.lacking) > 0 || looksLate && len(e.shown) > 0) {
		err = l.explain(ctx, e, version+1, next)
	}
	switch {
	case errors.Is(err, logstore.ErrNotFound): // a clean-up is under way
		return trace{hidden: true, gap: true}, nil
	case unreadable(err): // callers that need the file will report it
		return trace{hidden: true, gap: gap}, nil
	case err != nil:
		return trace{}, err
	}
	return trace{shown: len(e.shown) > 0, lacking: len(e.lacking) > 0, hidden: e.hidden, gap: gap}, nil
}

// The evidence has the facts behind a trace.
type evidence struct {
	shown, lacking map[fact]bool
	hidden         bool
}

// compareWithNext compares a commit with the oldest usable one of some checkpoints. It also returns the version of the
// last checkpoint that it has tried.
func (l *Log) compareWithNext(
	ctx context.Context, commit *Commit, sets []checkpointSet,
) (e *evidence, next int64, err error) {
	for _, set := range slices.Backward(sets) {
		next = set.version
		e, err = l.compareWith(ctx, commit, set)
		if !unreadable(err) && !errors.Is(err, logstore.ErrNotFound) {
			break
		}
	}
	return e, next, err
}

// compareWith compares a commit with a checkpoint.
func (l *Log) compareWith(ctx context.Context, commit *Commit, set checkpointSet) (*evidence, error) {
	made, err := addedBy(commit)
	if err != nil {
		return nil, err
	}
	var removes []*action.Remove
	if len(made) == 0 { // new files are the best evidence: another writer may have made the commit's other changes
		made = settings(commit.Txns, commit.Metadata)
		removes = commit.Removes
	}
	if len(made) == 0 && len(removes) == 0 { // the weakest evidence: many writers set the same protocol
		isRemoval := func(f fact) bool { return f == removedFact(f) } // a checkpoint doesn't keep these
		made = slices.DeleteFunc(features(commit.Domains, commit.Protocol), isRemoval)
	}
	has, err := l.factsIn(ctx, set, made, removes)
	if err != nil {
		return nil, err
	}
	e := &evidence{shown: map[fact]bool{}, lacking: map[fact]bool{}}
	for _, f := range made {
		switch {
		case has[f]:
			e.shown[f] = true
		case has[expiredFact(f)]:
			e.hidden = true
		default:
			e.lacking[f] = true
			e.hidden = e.hidden || has[removedFact(f)]
		}
	}
	for _, r := range removes {
		switch live, removal := liveFact(r.Key()), removalFact(r); {
		case has[live]:
			e.lacking[live] = true
		case has[removal]:
			e.shown[removal] = true
		default: // the tombstone may have expired
			e.hidden = true
		}
	}
	return e, nil
}

// explain drops the facts from the evidence that the commits of some versions account for.
func (l *Log) explain(ctx context.Context, e *evidence, first, last int64) error {
	changed := map[string]bool{} // by the subjects of the lacking facts
	for f := range e.lacking {
		changed[f.subject] = false
	}
	for commit, err := range logtail.Read(ctx, first, last, commitsAhead, l.Commit) {
		if err != nil {
			return err
		}
		facts, err := addedBy(commit)
		if err != nil {
			return err
		}
		facts = append(facts, settings(commit.Txns, commit.Metadata)...)
		facts = append(facts, features(commit.Domains, commit.Protocol)...)
		for _, r := range commit.Removes {
			if live := liveFact(r.Key()); e.lacking[live] && !changed[live.subject] { // its writer has seen the file
				e.shown[live] = true
			}
			facts = append(facts, removalFact(r))
		}
		for _, f := range facts {
			if _, isLacking := changed[f.subject]; isLacking {
				changed[f.subject] = true
				e.hidden = true
			} else if e.shown[f] {
				delete(e.shown, f)
				e.hidden = true
			}
		}
	}
	maps.DeleteFunc(e.lacking, func(f fact, _ bool) bool { return changed[f.subject] })
	return nil
}

// factsIn returns what a checkpoint has about the subjects of some facts and removes.
func (l *Log) factsIn(
	ctx context.Context, set checkpointSet, facts []fact, removes []*action.Remove,
) (map[fact]bool, error) {
	subjects := map[string]bool{}
	for _, f := range facts {
		subjects[f.subject] = true
	}
	for _, r := range removes {
		subjects[fileSubject(r.Path)] = true
	}
	if len(subjects) == 0 {
		return nil, nil
	}
	s := l.newSnapshot()
	defer s.Close() // only read: nothing is lost when closing fails
	if err := s.open(ctx, set, nil); err != nil {
		return nil, err
	}
	if s.Metadata == nil {
		return nil, l.damagedCheckpoint(set, ErrNoMetadata)
	}
	has := map[fact]bool{}
	for _, f := range settings(slices.Collect(maps.Values(s.Txns)), s.Metadata) {
		has[f] = true
	}
	for _, f := range features(slices.Collect(maps.Values(s.Domains)), s.Protocol) {
		has[f] = true
	}
	needsFiles := false
	for subject := range subjects {
		needsFiles = needsFiles || strings.HasPrefix(subject, filePrefix)
		app, isBatch := strings.CutPrefix(subject, applicationPrefix)
		if isBatch && s.Txns[app] == nil && expires(s.Metadata) {
			has[expiredFact(fact{subject: subject})] = true
		}
	}
	if !needsFiles {
		return has, nil
	}
	isOther := func(path, _ []byte) bool { return !subjects[fileSubject(string(path))] }
	for c, err := range s.checkpoint.Checkpoint.Columns(ctx, isOther, storedadds.Identity) {
		if err != nil {
			return nil, err
		}
		for i := range c.Len {
			has[liveFact(c.ActionKey(i))] = true
		}
	}
	for r, err := range s.checkpoint.Checkpoint.BriefRemoves(ctx, isOther) {
		if err != nil {
			return nil, err
		}
		has[removalFact(r)] = true
		has[removedFact(liveFact(r.Key()))] = true
	}
	return has, nil
}
