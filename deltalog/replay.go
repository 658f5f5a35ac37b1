package deltalog

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// A replay records which file actions in the commits of a segment are still valid, because no later action replaced
// them.
type replay struct {
	last *keyIndex // the last action for each key
	// For each commit: the lines with valid adds and with valid removes.
	adds, removes []lineSet
	trust         []colstats.Trust // for each commit: trust in the statistics that it computed itself
	writers       []writer         // for each commit
	// strays has the removes that may have missed their files. Later replays share it, and add their commits.
	strays     *strays.Record
	hasVectors bool // an add has a deletion vector
	// shared says for each commit whether its lines belong to an earlier replay, and must be copied before a change.
	shared []bool
	cache  commitCache
	prints []ledger.Fingerprint // for each commit
	// summaryChanges has an element for each commit if the snapshot has LowMemory, as in maintenance, and is nil
	// otherwise.
	summaryChanges []summaryChange
	// hashes has the results of [filehash.Of] for all adds and removes, chunk by chunk, if the replay has
	// summaryChanges.
	hashes [][]uint64

	filtering sync.Once
	filter    []uint64 // see makeFilter
}

// newReplay returns the replay of no commits.
func (l *Log) newReplay(lowMemory bool) *replay {
	r := &replay{last: new(keyIndex), strays: strays.NewRecord()}
	if lowMemory {
		r.summaryChanges = []summaryChange{}
	}
	if !lowMemory {
		r.cache.room = cacheBytes
	} else if storekind.IsRemote(l.store) {
		r.cache.room = smallCacheBytes
	}
	return r
}

// next returns a replay of the commits, which continues r with the ones that r lacks. It doesn't change r.
func (r *replay) next(commits []CommitFile) *replay {
	n := len(commits)
	next := &replay{last: r.last.next(), shared: slices.Repeat([]bool{true}, len(r.adds))}
	next.adds = append(make([]lineSet, 0, n), r.adds...)[:n]
	next.removes = append(make([]lineSet, 0, n), r.removes...)[:n]
	next.trust = append(make([]colstats.Trust, 0, n), r.trust...)[:n]
	next.writers = append(make([]writer, 0, n), r.writers...)[:n]
	next.strays = r.strays
	next.hasVectors = r.hasVectors
	next.prints = append(make([]ledger.Fingerprint, 0, n), r.prints...)[:n]
	if r.summaryChanges != nil {
		next.summaryChanges = append(make([]summaryChange, 0, n), r.summaryChanges...)[:n]
		next.hashes = slices.Clip(r.hashes)
	}
	next.cache = r.cache.next(commits)
	return next
}

// A lineSet is a set of line numbers, one bit each.
type lineSet []uint64

func (s *lineSet) add(line int32) {
	for int(line)/64 >= len(*s) {
		*s = append(*s, 0)
	}
	(*s)[line/64] |= 1 << (line % 64)
}

func (s lineSet) remove(line int32) {
	if int(line)/64 < len(s) {
		s[line/64] &^= 1 << (line % 64)
	}
}

func (s lineSet) any() bool {
	return slices.ContainsFunc(s, func(word uint64) bool { return word != 0 })
}

func (s lineSet) has(line int32) bool {
	return int(line)/64 < len(s) && s[line/64]>>(line%64)&1 != 0
}

// chunkContent is what [replay.scan] has parsed from one chunk.
type chunkContent struct {
	keys    []keyAt
	actions []action.Action // actions that aren't about files
	infos   []infoAt
	changes []changingLine // only if the replay has summaryChanges
	hashes  []uint64       // likewise

	hasVectors bool // an add has a deletion vector
}

// An infoAt is what a commit's commitInfo says about its statistics and its files.
type infoAt struct {
	commit    int32
	trust     colstats.Trust
	operation string
	writer    writer
}

type keyAt struct {
	key filehash.Key
	at  place
	fileAction
}

// replay reads the commits of a segment once, unless an earlier replay has read them. It calls other with
// the actions that aren't about files, in log order. based is as for [Log.collectRemoves].
func (l *Log) replay(
	ctx context.Context, commits []CommitFile, before *replay, based <-chan struct{}, other func(action.Action),
) (*replay, error) {
	r := before.next(commits)
	first := len(before.adds)
	source := l.chunks(selection{
		commits: commits, first: first, cache: &r.cache, prints: r.prints, replaying: true,
	})
	scan := func(_ context.Context, c *chunk) (chunkContent, error) { return r.scan(c, commits, l.cached()) }
	removes := l.collectRemoves(r.strays, commits, first, r.writers, based)
	for f, err := range ordered.Map(ctx, l.o.Workers, source, scan, nil) {
		for _, a := range f.actions { // includes the actions before an error: a protocol among them may explain it
			other(a)
			removes.seeAction(a)
		}
		if err != nil {
			return nil, err
		}
		for _, i := range f.infos {
			r.trust[i.commit] = i.trust
			r.writers[i.commit] = i.writer
			if r.summaryChanges != nil {
				r.summaryChanges[i.commit].operation = i.operation
			}
		}
		for _, k := range f.keys {
			r.put(k)
			removes.seeFile(k.at.commit, k.fileAction)
		}
		r.hasVectors = r.hasVectors || f.hasVectors
		if len(f.hashes) > 0 {
			r.hashes = append(r.hashes, f.hashes)
		}
		for _, line := range f.changes {
			r.summaryChanges[line.commit].note(line)
		}
	}
	removes.finish()
	return r, nil
}

// put makes k the valid action for its key.
func (r *replay) put(k keyAt) {
	if old, ok := r.last.replace(keyEntry{k.key, k.at}); ok {
		r.own(old.commit)
		r.adds[old.commit].remove(old.line)
		r.removes[old.commit].remove(old.line)
	}
	if k.add {
		r.adds[k.at.commit].add(k.at.line)
	} else {
		r.removes[k.at.commit].add(k.at.line)
	}
}

// own makes sure that the line sets of a commit belong to this replay alone.
func (r *replay) own(commit int32) {
	if int(commit) < len(r.shared) && r.shared[commit] {
		r.adds[commit], r.removes[commit] = slices.Clone(r.adds[commit]), slices.Clone(r.removes[commit])
		r.shared[commit] = false
	}
}

// scan parses the lines of a chunk, which were read from a store.
func (r *replay) scan(c *chunk, commits []CommitFile, store logstore.Store) (chunkContent, error) {
	defer c.release()
	f := chunkContent{keys: make([]keyAt, 0, len(c.ranges))}
	var line logline.Line
	for at, text := range c.lines() {
		file := &commits[at.commit].Entry
		if err := line.Scan(text); err != nil {
			return f, damaged(store, *file, int(at.line), err)
		}
		switch line.Kind {
		case logline.Add, logline.Remove:
			if err := logpath.CheckInside(line.Path); err != nil {
				return f, damaged(store, *file, int(at.line), err)
			}
			key := filehash.KeyOf(line.Path, line.DeletionVector)
			f.keys = append(f.keys, keyAt{key, at, fileActionOf(key, &line)})
			f.hasVectors = f.hasVectors || line.Kind == logline.Add && len(line.DeletionVector) > 0
			if r.summaryChanges != nil {
				size := storedadds.SizeIn(text)
				f.changes = append(f.changes,
					changingLine{commit: at.commit, kind: line.Kind, size: size, dataChange: line.DataChange})
				f.hashes = append(f.hashes, filehash.Of(line.Path, line.DeletionVector))
			}
		case logline.CommitInfo:
			if info, err := parse[*action.CommitInfo](text); err == nil {
				operation := info.Operation()
				trust := colstats.TrustOf(info.EngineInfo(), operation)
				f.infos = append(f.infos, infoAt{at.commit, trust, operation, writerOf(info)})
			}
			if int(at.commit) < len(commits)-1 {
				continue // only the commitInfo of the newest commit is part of a snapshot
			}
			fallthrough
		case logline.Metadata, logline.Protocol, logline.Txn, logline.DomainMetadata:
			a, err := action.Parse(text)
			if errors.Is(err, action.ErrEmpty) {
				continue
			}
			if err != nil {
				return f, damaged(store, *file, int(at.line), err)
			}
			f.actions = append(f.actions, a)
			if r.summaryChanges != nil {
				f.changes = append(f.changes, changingLine{commit: at.commit, action: a})
			}
		}
	}
	return f, nil
}
