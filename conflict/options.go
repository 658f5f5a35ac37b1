package conflict

import (
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// Options configure how transactions are checked. The zero Options is valid and decides as Delta does.
type Options struct {
	Mode Mode

	// The next four options reason about rows instead of whole files. They are independent of each other and off by
	// default, as in Delta.

	// RemovedRows lifts the conflict over a file that the transaction read and a winner removed, or deleted rows of, if
	// no row that disappeared makes a read predicate TRUE: the transaction would have read the same without those rows.
	// It requires mode Exact and predicates that describe everything that was read. The conflict stays if there are no
	// predicates, if the whole table was read, if a predicate contains something that is not evaluated, or if no
	// predicate may match the file. It also stays for a file that the transaction itself removes, marks or adds again:
	// both sides would carry over its rows.
	RemovedRows bool
	// RowLevel lets two transactions both commit if they marked different rows of one file by deletion vectors. The
	// loser's vector becomes the union of both. This requires that both vectors only grew, and that no row marked by
	// the winner makes a read predicate of the loser TRUE. The merged vectors are files that must be written before the
	// commit, see Result.Files.
	RowLevel bool
	// Rearranged ignores a winner that only moved rows between files (OPTIMIZE, REORG, or a compaction recorded by
	// RecordCompaction; all with dataChange false). It applies if the transaction only appends new files, or if it
	// neither read nor removes any file that the winner removed.
	Rearranged bool
	// Compaction lets a compaction and a transaction that deletes or changes rows of its sources both commit, in either
	// order. This requires that the compaction kept the order of the rows and recorded its sources (RecordCompaction).
	// Rows that were deleted from a source are then deleted from the compacted file. For a compaction that
	// changed the order, see [Sorting].
	Compaction bool

	// Table names the table in messages, in the cache and in profiler labels.
	Table string
	// Features are the table features that the writer honours; nil means KnownFeatures. A winner that makes the table
	// depend on any other feature is a conflict.
	Features []string
	// Cache keeps winners from one check to the next; nil means that the checker has its own cache of 64 MiB.
	// Each committer also keeps its own recent commits: up to the size of the cache, and at most 64 MiB. So a shared
	// cache doesn't bound many committers. A [SharedLimit] does.
	Cache    *WinnerCache
	Observer Observer // nil means none
	Workers  int      // batches evaluated, or files read, at once; 0 means GOMAXPROCS, up to 8
	// ReadAhead is the number of winners that are read at once; 0 means as many as MaxMemoryBytes allows, up to 256.
	ReadAhead int
	Memory    memory.Allocator // makes every Arrow buffer; nil means memory.DefaultAllocator
	// MaxStatsBytes limits the size of one file's statistics; 0 means 1 MiB. Longer statistics count as missing.
	MaxStatsBytes int
	// PartitionZone is the session time zone of the table's writers. Partition values of timestamp columns are local
	// times in that zone, unless they name a zone. nil means that the zone is unknown: such a value then stands for any
	// instant within 18 hours of it in UTC. This also applies in mode Off, where Delta uses the reader's zone.
	PartitionZone *time.Location

	// Roots are directories outside the table that its actions may refer to. Files in them are read in mode Exact and
	// for the four options about rows, and by the calls of a deltaskip.Table that read rows. Without Roots, a path that
	// leads out of the table is never opened.
	Roots []rows.Root
	// DataFiles is the store through which the table's data files and deletion vectors are read, and merged vectors are
	// written; nil means that of the log, to which a [Committer] adds a cache. Checks also read files that
	// aren't committed yet. If a redo may write such a name again, your own cache must notice that.
	DataFiles logstore.Store `json:"-"`
	// MaxMemoryBytes limits the approximate memory for the commits that one check holds at a time in addition to the
	// cache, including decoded data; 0 means 4 GiB. If a single commit needs more, the error matches [action.ErrLimit].
	// The cache of data files and deletion vectors may take three quarters of that again, up to 384 MiB.
	MaxMemoryBytes int64
	// Limits restrict the cost of reading data files and deletion vectors. A file that exceeds a limit counts as
	// unreadable.
	Limits rows.Limits
}

// guardStores makes the requests to the options' own stores end, as those of the log do, and has the observer's
// [Counters] count all of them. log may be nil.
func (o *Options) guardStores(log *deltalog.Log) {
	if log != nil {
		countRequests(o.Observer, log.Guarded())
	}
	o.DataFiles = hedge.Store(o.DataFiles)
	countRequests(o.Observer, o.DataFiles)
	o.Roots = slices.Clone(o.Roots)
	for i := range o.Roots {
		o.Roots[i].Store = hedge.Store(o.Roots[i].Store)
		countRequests(o.Observer, o.Roots[i].Store)
	}
}

// A Mode sets how closely a check examines the files that a winner added.
type Mode uint8

const (
	// Off compares partition values only, as Delta does: on an unpartitioned table, any added file conflicts. It is the
	// zero Mode, so that linking this package changes no results until another mode is set.
	Off Mode = iota
	// Stats also compares the files' column statistics.
	Stats
	// Exact also reads the live rows of files that statistics cannot exclude. It reads only the columns, row groups and
	// pages that a read may match. A file that cannot be read is a conflict, and so is a predicate that cannot be
	// evaluated on a row.
	Exact
)

func (m Mode) String() string {
	switch m {
	case Off:
		return "off"
	case Stats:
		return "stats"
	case Exact:
		return "exact"
	}
	return fmt.Sprintf("Mode(%d)", uint8(m))
}

// ParseMode parses the name of a mode.
func ParseMode(name string) (Mode, error) {
	for _, m := range []Mode{Off, Stats, Exact} {
		if name == m.String() {
			return m, nil
		}
	}
	return Off, fmt.Errorf("unknown mode %q, want off, stats or exact", name)
}
