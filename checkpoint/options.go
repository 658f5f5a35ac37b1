package checkpoint

import (
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// Options control how a checkpoint is read. The zero value works.
type Options struct {
	Allocator memory.Allocator // makes every Arrow buffer; nil means memory.DefaultAllocator
	// Workers is how many files are opened, and how many pieces of row groups are decoded at once; 0 means GOMAXPROCS,
	// up to 8. If pages are large, fewer pieces are decoded at once.
	Workers int
	// AheadBytes is how much of remote files each step of a scan holds in memory: for columns of statistics, for their
	// texts, and for paths. That much arrives in one round trip, and 0 means 32 MiB. If the files implement
	// logstore.EarlyReader, 0 means 8 MiB for each worker, between 16 and 32 MiB. Eight times as much arrives then,
	// except in the first read of a larger row group without a page index. A piece with large pages or many columns may
	// exceed the limit, and is then held alone. A reader of all actions holds as much, and up to twice as much if row
	// groups are larger than the limit. A few pages of each column come on top.
	AheadBytes int64

	// The limits below bound what malformed or malicious files can cost. Exceeding a limit is an error that matches
	// [action.ErrLimit] and names the option.

	MaxPageBytes   int   // bytes of one page of a column, decompressed; 0 means 64 MiB
	MaxFooterBytes int   // bytes of a parquet footer; 0 means 64 MiB
	MaxJSONBytes   int64 // bytes of a V2 checkpoint's top-level JSON file; 0 means 1 GiB
	MaxRows        int64 // rows of one parquet file; 0 means 1<<28
	MaxSidecars    int   // sidecars of a V2 checkpoint; 0 means 1<<16
}

func (o Options) withDefaults() Options {
	o.Allocator = zeroed.Allocator(o.Allocator)
	if o.Workers <= 0 {
		o.Workers = ordered.Decoders()
	}
	if o.MaxJSONBytes <= 0 {
		o.MaxJSONBytes = 1 << 30
	}
	if o.MaxSidecars <= 0 {
		o.MaxSidecars = 1 << 16
	}
	return o
}

func (o Options) limits() leaf.Limits {
	return leaf.Limits{MaxFooterBytes: o.MaxFooterBytes, MaxPageBytes: o.MaxPageBytes, MaxRows: o.MaxRows}
}
