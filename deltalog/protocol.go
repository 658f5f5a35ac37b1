package deltalog

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

const maxReaderVersion = 3

// readerFeatures lists, in alphabetical order, the features that this package supports. The comments say what each one
// means for reading the log.
var readerFeatures = []string{
	"columnMapping",            // statistics and partition values use physical names
	"deletionVectors",          // part of a file's key
	"geospatial",               // no statistics are used
	"timestampNtz",             //
	"timestampWithoutTimezone", // an older name of timestampNtz
	"typeWidening",             // statistics may have an earlier type
	"typeWidening-preview",     //
	"v2Checkpoint",             // package checkpoint
	"vacuumProtocolCheck",      // irrelevant for readers of the log
	"variantShredding",         // no statistics are used
	"variantShredding-preview", //
	"variantType",              // no statistics are used
	"variantType-preview",      //
}

// catalogFeatures are all names, old and new, of the feature that a catalog decides on the table's versions. Such a
// table can only be read from a [storekind.Arbiter].
var catalogFeatures = []string{"catalogManaged", "catalogManaged-preview", "catalogOwned-preview"}

// ReaderFeatures returns the supported reader features, in alphabetical order. A table with any other reader feature
// can't be opened.
func ReaderFeatures() []string { return slices.Clone(readerFeatures) }

// checkReadable returns nil if a table with this protocol can be read from any store. Otherwise it returns an
// [UnsupportedError], or an error that matches [ErrCatalogManaged]. It ignores features that concern only writers.
func CheckReadable(p *action.Protocol) error { return new(Log).checkReadable(p) }

// checkReadable returns nil if this log can be read when the table has the given protocol. Unlike the function
// checkReadable, it accepts catalog-managed tables that are reached through their catalog.
func (l *Log) checkReadable(p *action.Protocol) error { return checkReadable(p, l.arbitrated) }

// checkReadable is checkReadable for a table that is, or isn't, reached through its catalog.
func checkReadable(p *action.Protocol, arbitrated bool) error {
	if p.MinReaderVersion > maxReaderVersion {
		return &UnsupportedError{ReaderVersion: p.MinReaderVersion}
	}
	var unknown []string
	for _, name := range p.ReaderFeatures {
		if slices.Contains(catalogFeatures, name) {
			if arbitrated {
				continue
			}
			return fmt.Errorf(
				"reader feature %s: %w, and its directory doesn't show which commits count: open it by its "+
					"name in the catalog, "+
					"such as uc://main.sales.orders", name, ErrCatalogManaged)
		}
		if !slices.Contains(readerFeatures, name) {
			unknown = append(unknown, name)
		}
	}
	if unknown != nil {
		slices.Sort(unknown)
		return &UnsupportedError{Features: slices.Compact(unknown)}
	}
	return nil
}
