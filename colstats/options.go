package colstats

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
)

// MaxBatchLen is the maximum number of files in a [Batch].
const MaxBatchLen = 64 << 10

// DefaultMaxStatsBytes applies if Options.MaxStatsBytes is zero.
const DefaultMaxStatsBytes = 1 << 20

// A NaNOrder says whether the writer of the statistics counted NaN for a column's maximum, as Spark does, and wrote all
// digits of decimals. [Options].Trust and OwnTrust can express the same and more.
type NaNOrder uint8

const (
	// NaNUnknown is for writers that may have ignored NaN. NaN may then occur outside any bounds.
	NaNUnknown NaNOrder = iota
	// NaNOrdered is equivalent to NaNCounts and ExactDecimals in Options.Trust.
	NaNOrdered
	// NaNOrderedIfOwn is equivalent to NaNCounts and ExactDecimals in Options.OwnTrust. It applies to adds whose
	// statistics were computed by their own commit. These have dataChange true and no deletion vector. Other adds may
	// have another writer's statistics.
	NaNOrderedIfOwn
)

// Options control how leaves are read. The zero value works.
type Options struct {
	Allocator memory.Allocator // makes every Arrow buffer; nil means memory.DefaultAllocator
	// MaxStatsBytes limits the text of one file's statistics; 0 means DefaultMaxStatsBytes. A longer text counts as
	// missing.
	MaxStatsBytes int
	// Zone is the session time zone of the writers. Partition values of timestamp columns are local times in this zone,
	// unless they name one. nil means unknown: then such a value stands for any instant within 18 hours of it in UTC.
	Zone *time.Location
	NaN  NaNOrder // the zero value NaNUnknown trusts no writer
	// Trust is what is known about all statistics, in addition to what holds for any writer. OwnTrust is what is known
	// about statistics that their own commit computed: see [TrustOf].
	Trust, OwnTrust Trust
	// Lines makes [Batch.Lines] available. Batches made from lines of JSON then keep them in memory. Batches from other
	// sources read them on demand.
	Lines bool
}

func (o Options) allocator() memory.Allocator { return zeroed.Allocator(o.Allocator) }

func (o Options) maxStatsBytes() int {
	if o.MaxStatsBytes <= 0 {
		return DefaultMaxStatsBytes
	}
	return o.MaxStatsBytes
}
