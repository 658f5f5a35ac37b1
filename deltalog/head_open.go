package deltalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/caching"
)

// Head reads the newest state of the table without its files. It reads less than [Log.Snapshot]: if a version checksum
// file has what it needs, it leaves out the checkpoint. Such a file may lack the batches of applications, and doesn't
// prove them in a store where Spark overwrites commits: see [Head.Txn].
func (l *Log) Head(ctx context.Context) (*Head, error) {
	return buildVersion(ctx, l, nil, l.hint(ctx), l.head)
}

// HeadAt is like [Log.Head], for any version. The error is a [VersionError] if the log doesn't have the version.
func (l *Log) HeadAt(ctx context.Context, version int64) (*Head, error) {
	h := l.hint(ctx)
	if h.version > version {
		h = hint{}
	}
	return buildVersion(ctx, l, &version, h, l.head)
}

func (l *Log) head(ctx context.Context, seg *segment) (*Head, error) {
	// A few commits more take no longer than the checkpoint. Any failure of the shortcut is ignored: the checkpoint
	// gives a better error, or succeeds.
	trusted := l.state.Ledger.TrustsChecksumsAfter(seg.checkpoint.version)
	if s := seg.shortcut; trusted && s != nil && len(s.commits) <= len(seg.commits)+openAhead {
		h, err := l.follow(ctx, seg, s.commits, func(ctx context.Context) (*Head, error) {
			return l.confirmedHead(ctx, seg)
		})
		if err == nil {
			return h, nil
		}
	}
	return l.replayedHead(ctx, seg)
}

// replayedHead reads a head from the checkpoint and all commits after it.
func (l *Log) replayedHead(ctx context.Context, seg *segment) (*Head, error) {
	return l.follow(ctx, seg, seg.commits, func(ctx context.Context) (*Head, error) {
		return l.checkpointed(ctx, seg.checkpoint)
	})
}

// follow returns the head of a segment, given a function that reads the state before the given commits. Both are read
// at the same time.
func (l *Log) follow(
	ctx context.Context, seg *segment, commits []CommitFile, base func(context.Context) (*Head, error),
) (*Head, error) {
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	var g errgroup.Group
	var changes []change
	based := make(chan struct{})
	g.Go(func() (err error) {
		changes, err = l.changes(reading, commits, based)
		return err
	})
	h, err := base(ctx)
	if err == nil {
		l.state.Strays.SeeProtocol(h.Protocol)
	}
	close(based)
	if err != nil {
		cancel()
		_ = g.Wait()
		return nil, err
	}
	err = g.Wait()
	for i := range changes {
		c, size := &changes[i], h.Size
		h = h.after(&c.commit)
		if size != nil {
			h.Size = size.after(c.fileCounts, operationOf(c.commit.Info))
		}
	}
	if h.Protocol != nil {
		if unsupported := checkReadable(h.Protocol, l.arbitrated); unsupported != nil {
			return nil, unsupported // takes precedence over errors in lines: the unsupported feature may explain them
		}
	}
	switch {
	case err != nil:
		return nil, err
	case h.Protocol == nil:
		return nil, fmt.Errorf("version %d: %w", seg.version, ErrNoProtocol)
	case h.Metadata == nil:
		return nil, fmt.Errorf("version %d: %w", seg.version, ErrNoMetadata)
	}
	h.NewestAt, h.listed = seg.newestAt, seg
	h.arbitrated = l.arbitrated
	h.ledgerView = ledger.ViewAt(seg.basis)
	if seg.head != nil {
		h.Entry = seg.head.Entry
		if h.inCommit == nil && len(commits) == 0 && h.Metadata.Enabled(inCommitTimestamps) {
			info, err := l.info(ctx, *seg.head)
			if err != nil && !errors.Is(err, ErrCorrupt) {
				return nil, err
			}
			if info != nil {
				h.TxnID, h.inCommit = info.TxnID(), info.InCommitTimestamp()
			}
		}
		if h.TxnID == "" && h.hash == 0 && l.state.Ledger.EntriesVary.Load() {
			read, _ := l.readFingerprint(ctx, *seg.head) // after an error, comparisons stay undecided
			h.hash = read.Text()
		}
	}
	return h, nil
}

// checkpointed reads the state in a checkpoint, or returns the state before the first commit if there is none.
func (l *Log) checkpointed(ctx context.Context, set checkpointSet) (*Head, error) {
	if len(set.names) == 0 {
		return &Head{Version: -1, Size: &Size{}}, nil
	}
	all := Commit{Version: set.version}
	ctx = caching.Listed(ctx, set.entries...)
	for text, err := range checkpoint.ReadActions(ctx, l.cached(), set.names, l.o.Checkpoint) {
		if err != nil {
			return nil, err
		}
		a, err := action.Parse(text)
		if err != nil {
			return nil, l.damagedCheckpoint(set, err)
		}
		all.put(a)
	}
	return headOf(&all), nil
}

// headOf returns the head that has the actions of a whole state. Unlike a commit, they don't show the version's writer.
func headOf(state *Commit) *Head {
	h := (&Head{}).after(state)
	h.safe = hazards.SafeRun{}
	return h
}

// headInChecksum reads the state in a checksum file. It fails if the file lacks something other than the batches of
// applications.
func (l *Log) headInChecksum(ctx context.Context, file CommitFile) (*Head, error) {
	sum, err := l.checksum(ctx, file)
	if err != nil {
		return nil, err
	}
	if sum.Protocol == nil || sum.Metadata == nil || sum.Domains == nil && mayHaveDomains(sum.Protocol) {
		return nil, corrupt(file.Entry.Name, 0, errors.New("it lacks the protocol, the metadata or the domains"))
	}
	h := headOf(&Commit{
		Version: file.Version, Protocol: sum.Protocol, Metadata: sum.Metadata, Txns: sum.Txns, Domains: sum.Domains,
	})
	h.partial = sum.Txns == nil || expires(sum.Metadata)
	h.summed = true
	h.safe, _ = hazards.ParseSafeRun(sum.SafeVersions, file.Version)
	h.TxnID, h.inCommit = sum.TxnID, sum.InCommitTimestamp
	if sum.NumFiles != nil && sum.TableSizeBytes != nil {
		h.Size = &Size{*sum.NumFiles, *sum.TableSizeBytes}
	}
	return h, nil
}

// WithBatches returns a result of [Log.Head] with the batches of all applications. It is for callers that can't wait
// until a batch is asked for. So that tables without batches pay nothing, it believes an empty list in a checksum file,
// which can't have the batch of a lost commit.
func (l *Log) WithBatches(ctx context.Context, h *Head) (*Head, error) {
	if !h.partial && !h.doubted() {
		return h, nil
	}
	whole := *h
	whole.partial = false
	whole.summed = false
	if !h.partial && h.txns.isEmpty() {
		return &whole, nil
	}
	replayed, err := l.replayedHead(ctx, h.listed)
	if err != nil { // the listing may be old, or its checkpoint damaged
		replayed, err = buildVersion(ctx, l, &h.Version, hint{}, l.replayedHead)
	}
	if err != nil {
		return nil, err
	}
	whole.txns = replayed.txns
	return &whole, nil
}

// mayHaveDomains reports whether a table with this protocol can have metadata domains.
func mayHaveDomains(p *action.Protocol) bool {
	return slices.ContainsFunc(p.WriterFeatures, func(feature string) bool {
		return feature == "domainMetadata" || feature == "rowTracking" || feature == "clustering"
	})
}

// A change is what one commit changes in a head.
type change struct {
	commit     Commit // without file actions
	fileCounts fileCounts
}

// changes reads what commits change. With an error, it returns the changes up to the invalid line. based is as for
// [Log.collectRemoves].
func (l *Log) changes(ctx context.Context, commits []CommitFile, based <-chan struct{}) ([]change, error) {
	all := make([]change, len(commits))
	for i, c := range commits {
		all[i].commit = Commit{Version: c.Version, Entry: c.Entry}
	}
	prints := make([]ledger.Fingerprint, len(commits))
	chunks := l.chunks(selection{commits: commits, prints: prints, replaying: true})
	scan := func(_ context.Context, c *chunk) ([]changingLine, error) { return l.changesIn(c, commits) }
	removes := l.collectRemoves(l.state.Strays.NewRecord(), commits, 0, make([]writer, len(commits)), based)
	for lines, err := range ordered.Map(ctx, l.o.Workers, chunks, scan, nil) {
		for _, line := range lines {
			if info, ok := line.action.(*action.CommitInfo); ok {
				removes.writers[line.commit] = writerOf(info)
			}
			if line.action != nil {
				all[line.commit].commit.put(line.action)
				removes.seeAction(line.action)
			} else {
				removes.seeFile(line.commit, line.file)
				all[line.commit].fileCounts.count(line.kind, line.size, line.dataChange)
			}
		}
		if err != nil {
			return all, err
		}
	}
	removes.finish()
	for i, f := range prints {
		all[i].commit.hash = f.Text()
	}
	return all, nil
}

// A changingLine is a line of a commit that changes a head.
type changingLine struct {
	commit     int32
	action     action.Action // nil for an add or remove
	kind       logline.Kind
	size       int64
	dataChange bool
	file       fileAction // only from [Log.changesIn]
}

// changesIn parses the lines of a chunk.
func (l *Log) changesIn(c *chunk, commits []CommitFile) ([]changingLine, error) {
	defer c.release()
	found := make([]changingLine, 0, len(c.ranges))
	var line logline.Line
	for at, text := range c.lines() {
		err := line.Scan(text)
		change := changingLine{commit: at.commit, kind: line.Kind, dataChange: line.DataChange}
		if err == nil {
			switch line.Kind {
			case logline.Add, logline.Remove:
				err = logpath.CheckInside(line.Path)
				change.size = storedadds.SizeIn(text)
				change.file = fileActionOf(filehash.KeyOf(line.Path, line.DeletionVector), &line)
			case logline.CommitInfo, logline.Metadata, logline.Protocol, logline.Txn,
				logline.DomainMetadata:
				if change.action, err = action.Parse(text); errors.Is(err, action.ErrEmpty) {
					continue
				}
			default:
				continue
			}
		}
		if err != nil {
			return found, damaged(l.cached(), commits[at.commit].Entry, int(at.line), err)
		}
		found = append(found, change)
	}
	return found, nil
}
