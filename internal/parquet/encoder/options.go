package encoder

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/useragent"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// Options control how files are encoded. The zero value works. No size may be negative.
type Options struct {
	Column Column // applies to all leaf columns
	// Adjust changes the options of single leaf columns. path has the names from the root to the leaf, with dots.
	Adjust func(path string, physical leaf.Physical, c *Column)

	PageBytes int // size of a page's values before they are encoded; 0 means 128 KiB
	// KeyPageRows splits the sections of the strings in SortedBy into still smaller pages, because a search for a key
	// reads only these. It must divide PageRows, and be a multiple of 64. 0 means PageRows.
	KeyPageRows     int
	DictionaryBytes int   // size at which a dictionary stops growing; 0 means 1 MiB
	RowGroupRows    int64 // maximum rows of a row group; 0 means 1 Mi
	StepRows        int   // maximum rows between two checks of a page's size; 0 means 1024

	// PageRows makes small pages, for readers of single rows. A page then has at most that many rows. The pages of all
	// columns end at the same rows, and earlier if they have SectionBytes together. A row group has at most as many
	// such sections as it would have with full pages. Copied rows only keep to PageRows. 0 means large pages.
	PageRows     int
	SectionBytes int // before they are encoded; 0 means 128 KiB

	PagesV2         bool // write DataPageV2
	Version1        bool // write the version and the names of encodings of Parquet 1.0
	DecimalsAsBytes bool // store all decimals as FIXED_LEN_BYTE_ARRAY; otherwise those of up to 18 digits are integers

	CreatedBy      string // "" means "deltaskip version 1.2.3"
	RootName       string // "" means "schema"
	RootRepetition Repetition
	SortedBy       []SortingColumn // the order that the caller guarantees within each row group

	// Recipe identifies everything besides the schema on which the bytes of a row depend. If it is set, rows can be
	// copied between files with the same recipe; see [Format.CanCopy].
	Recipe string
}

// versioned begins the name of the writer in footers. Readers parse it: without a version, parquet-java takes the
// file for one of its own early ones, whose DELTA_BYTE_ARRAY is faulty (PARQUET-246).
const versioned = useragent.Product + " version "

// Wrote reports whether some release of this package wrote a file, given the name of the writer in its footer. The
// first releases had no version there.
func Wrote(createdBy string) bool {
	return createdBy == useragent.Product || strings.HasPrefix(createdBy, versioned)
}

func (o Options) withDefaults() Options {
	o.PageBytes = cmp.Or(o.PageBytes, 128<<10)
	o.DictionaryBytes = cmp.Or(o.DictionaryBytes, 1<<20)
	o.RowGroupRows = cmp.Or(o.RowGroupRows, 1<<20)
	o.StepRows = cmp.Or(o.StepRows, 1<<10)
	if o.PageRows > 0 {
		o.StepRows = min(o.StepRows, o.PageRows)
	}
	o.SectionBytes = cmp.Or(o.SectionBytes, 128<<10)
	o.Column.BoundBytes = cmp.Or(o.Column.BoundBytes, 256)
	o.CreatedBy = cmp.Or(o.CreatedBy, versioned+useragent.Version())
	o.RootName = cmp.Or(o.RootName, "schema")
	return o
}

// Column has the options of a leaf column.
type Column struct {
	Codec      leaf.Codec
	Level      *int          // compression level; nil means a fast one
	Encoding   leaf.Encoding // for values that aren't in a dictionary
	Dictionary DictionaryUse
	PageBytes  int // ends pages before Options.PageBytes does, unless it is 0

	DictionaryBytes int // replaces Options.DictionaryBytes, unless it is 0

	NoStatistics bool // write no bounds and null counts
	NoPageIndex  bool
	NoPageBounds bool // the page index only says where the pages are
	BoundBytes   int  // longer bounds of strings are truncated; 0 means 256

	Bloom BloomFilter
}

// A DictionaryUse says when a column chunk has a dictionary.
type DictionaryUse uint8

// The uses of dictionaries.
const (
	DictionaryIfUseful  DictionaryUse = iota // give it up as soon as values repeat too rarely
	DictionaryUntilFull                      // give it up at Options.DictionaryBytes
	NoDictionary
)

// A BloomFilter describes the Bloom filters of a column. The zero value means none.
type BloomFilter struct {
	FalsePositives float64 // probability, between 0 and 1
	Distinct       int64   // expected distinct values of a chunk; 0 means that they are counted
	MaxBytes       int64   // 0 means 1 MiB
}

// A SortingColumn is one key of the order of rows.
type SortingColumn struct {
	Leaf                   int
	Descending, NullsFirst bool
}

// FollowTable applies the table properties delta.parquet.compression.codec and delta.parquet.format.version. Options
// stay as they are if a property is absent. It fails if a property has an invalid value.
func (o *Options) FollowTable(configuration map[string]string) error {
	if name, ok := configuration[CodecProperty]; ok {
		codec, known := codecNames[strings.ToLower(strings.TrimSpace(name))]
		if !known {
			return fmt.Errorf(
				"table property %s is %q: set it to zstd, snappy, gzip, lz4_raw, lz4 or uncompressed",
				CodecProperty, name)
		}
		o.Column.Codec = codec
	}
	if version, ok := configuration[VersionProperty]; ok {
		o.PagesV2 = version2().MatchString(version)
		if !o.PagesV2 && version != "1.0.0" {
			return fmt.Errorf("table property %s is %q: set it to 1.0.0 or 2.12.0", VersionProperty, version)
		}
	}
	return nil
}

// The table properties that FollowTable applies.
const (
	CodecProperty   = "delta.parquet.compression.codec"
	VersionProperty = "delta.parquet.format.version"
)

var (
	version2 = lazy.Regexp(`^2\.\d+\.\d+$`)
	// The protocol doesn't name Brotli, and Spark can't read it.
	codecNames = map[string]leaf.Codec{
		"none":         leaf.CodecUncompressed,
		"uncompressed": leaf.CodecUncompressed,
		"snappy":       leaf.CodecSnappy,
		"gzip":         leaf.CodecGzip,
		"lz4":          leaf.CodecLZ4Hadoop,
		"lz4_raw":      leaf.CodecLZ4Raw,
		"zstd":         leaf.CodecZstd,
	}
)
