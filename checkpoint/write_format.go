package checkpoint

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// isOwn reports whether this package wrote a file. Readers in this package then rely on two facts: no bound is NaN, and
// no maximum ends in "?\uFFFD".
func (p *parquetFile) isOwn() bool { return encoder.Wrote(p.CreatedBy) }

// columns says which columns the Parquet files of a checkpoint have. It is immutable.
type columns struct {
	schema  *arrow.Schema
	json    bool              // adds have their statistics as text
	newTree func() *statsTree // returns nil unless adds have their statistics as a struct
}

func newColumns(s *State, o WriteOptions) *columns {
	c := &columns{json: o.Stats == StatsAsJSON || o.Stats == StatsAsBoth, newTree: func() *statsTree { return nil }}
	asStruct := o.Stats == StatsAsStruct || o.Stats == StatsAsBoth
	if o.Stats == StatsAsAsked {
		asked := func(name string) bool {
			return !strings.EqualFold(strings.TrimSpace(s.Metadata.Configuration[name]), "false")
		}
		c.json, asStruct = asked("delta.checkpoint.writeStatsAsJson"), asked("delta.checkpoint.writeStatsAsStruct")
	}
	if asStruct {
		c.newTree = func() *statsTree { return newStatsTree(s, o.Zone) }
	}
	fields := []arrow.Field{c.addField(c.newTree()), removeField}
	if !o.V2 { // sidecars have only adds and removes
		fields = append(fields, metadataField, protocolField, txnField, domainMetadataField)
	}
	c.schema = arrow.NewSchema(fields, nil)
	return c
}

// pageOptions is set by tests that need many pages with few rows.
var pageOptions encoder.Options

// fetchedPageBytes is the size of the pages that a reader of single adds needs. The text of statistics keeps the
// default of 128 KiB: it has most of the bytes, so smaller pages would multiply the page index, which readers keep.
const fetchedPageBytes = 16 << 10

// isFetched reports whether a leaf gets pages of fetchedPageBytes.
func (c *columns) isFetched(path string) bool {
	if strings.HasPrefix(path, "add.stats_parsed.") {
		return !c.json
	}
	return strings.HasPrefix(path, "add.") && !strings.HasPrefix(path, "add.stats") &&
		!strings.HasPrefix(path, "add.partitionValues_parsed.")
}

// format says how the columns are encoded.
func (c *columns) format(s *State, o WriteOptions) (*encoder.Format, error) {
	e := pageOptions
	e.RowGroupRows = int64(o.RowGroupRows)
	// Every reader of the table decodes the checkpoint first, and Snappy is much faster to decode than zstd.
	e.Column.Codec = leaf.CodecSnappy
	// An invalid property leaves the default in place. Without checkpoints, the table would get slower and slower.
	_ = e.FollowTable(s.Metadata.Configuration)
	_, codecIsAsked := s.Metadata.Configuration[encoder.CodecProperty]
	e.Adjust = func(path string, physical leaf.Physical, column *encoder.Column) {
		isBound := strings.HasPrefix(path, "add.stats_parsed.minValues.") ||
			strings.HasPrefix(path, "add.stats_parsed.maxValues.")
		if c.isFetched(path) {
			column.PageBytes = fetchedPageBytes
		}
		if !c.json && strings.HasPrefix(path, "add.stats_parsed.") { // a single add needs a hundred dictionaries
			column.DictionaryBytes = fetchedPageBytes
		}
		// Their bounds would be most of the page index, and exclude nothing.
		column.NoPageBounds = path == "add.stats" || path == "add.path" || path == "remove.path"
		switch {
		case path == "add.stats":
			column.Dictionary, column.BoundBytes = encoder.NoDictionary, 32
		case path == "add.path" || path == "remove.path":
			column.Dictionary = encoder.NoDictionary
		case isBound && physical != leaf.ByteArray && physical != leaf.Boolean && !codecIsAsked:
			// Compression finds only copies of a few bytes in numbers. A reader would spend more time on them than on
			// everything else that it does with the bounds.
			column.Dictionary, column.Codec = encoder.NoDictionary, leaf.CodecUncompressed
		}
	}
	e.Recipe = recipe(s, o, e.Column.Codec, e.PagesV2, codecIsAsked)
	return encoder.NewFormat(c.schema.Fields(), e)
}

// recipeVersion must be raised whenever the rows of earlier releases are no longer good, for example because a
// statistic turns out to be in doubt. Otherwise checkpoints would go on copying them. Writers with different versions
// convert each other's checkpoints in full.
const recipeVersion = 1

// recipe sums up what the rows of a file depend on, besides its columns. The history of a column's type is part of the
// table's schema.
func recipe(s *State, o WriteOptions, settings ...any) string {
	h := sha256.New()
	fmt.Fprintln(h, recipeVersion, o.RowGroupRows, settings, s.Metadata.SchemaString, s.Table.PartitionColumns)
	for _, name := range s.Table.PartitionColumns {
		if c, err := s.Table.Lookup(name); err != nil || !mayBeLocal(c, nil) || o.Zone == nil {
			continue
		}
		for year := 1970; year < 2040; year++ { // the name "Local" stands for other zones on other machines
			fmt.Fprintln(h, time.Date(year, 1, 1, 0, 0, 0, 0, o.Zone).Unix(),
				time.Date(year, 7, 1, 0, 0, 0, 0, o.Zone).Unix())
		}
		fmt.Fprintln(h, o.Zone)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}
