package deltalog

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/log/tablestate"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	replayOps    = bridge.Of[bridge.Replays[checkpoint.Checkpoint, checkpoint.Scan, checkpoint.Seen]]()
	batchOps     = bridge.Of[bridge.Batches[colstats.Batch, colstats.Raw]]()
	selectionOps = bridge.Of[bridge.Selections[colstats.Selection, action.Add]]()
)

func init() {
	bridge.Register(bridge.Snapshots[Snapshot, Head, Mismatch]{
		Columns:        (*Snapshot).columns,
		BriefRemoves:   (*Snapshot).briefRemoves,
		Forget:         (*Snapshot).forget,
		ValidateHead:   (*Snapshot).validateHead,
		Verified:       (*Snapshot).verified,
		WithCorrection: (*Snapshot).withCorrection,
	})
	bridge.Register(bridge.Removals[Log, Snapshot, Commit, strays.View]{
		CheckKept: (*Snapshot).checkKept,
		Complete:  (*Log).completeRemoves,
		LogOf:     func(s *Snapshot) *Log { return s.log },
		LookUp:    (*Snapshot).lookUpStrays,
		Remover:   (*Snapshot).remover,
		Report:    (*Log).reportRemoves,
		View:      (*Snapshot).strayView,
	})
	bridge.Register(bridge.Differences[Snapshot]{Diff: diff})
	bridge.Register(bridge.Scans[Snapshot, colstats.Layout, BatchOptions, colstats.Batch]{Batches: (*Snapshot).batches})
	bridge.Register(bridge.Logs[Log, logstore.Entry, tablestate.State, Options]{
		CanVerifyBy: (*Log).canVerifyBy,
		LargeInfo:   (*Log).largeInfo,
		State:       (*Log).sharedState,
		Options:     func(l *Log) Options { return l.o },
		WithOptions: (*Log).withOptions,
	})
	bridge.Register(bridge.Tails[Log, Head, CommitFile, Parts]{
		Following:      (*Log).following,
		TrustedSince:   (*Log).trustedSince,
		PartsAfterHead: (*Log).partsAfterHead,
		WithBatches:    (*Log).withBatches,
		ListsBatches:   func(h *Head) bool { return !h.partial },
	})
	bridge.Register(bridge.Views[Log, Head, CommitFile, ledger.Checkpoint]{
		CheckWritable: (*Log).checkWritable,
		ForSelection:  (*Log).forSelection,
		Respelling:    (*Log).respelling,
		Relist:        (*Log).relist,
	})
	bridge.Register(bridge.Commits[Commit]{
		AddKey:        (*Commit).addKey,
		AddOffset:     (*Commit).addOffset,
		Detach:        (*Commit).detach,
		Hash:          func(c *Commit) uint64 { return c.hash },
		IsCheckpoint:  func(c *Commit) bool { return c.isCheckpoint },
		RemovesBefore: (*Commit).removesBefore,
	})
}
