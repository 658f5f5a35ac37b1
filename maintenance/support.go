package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/property"
)

// These are the highest protocol versions, which list their features by name.
const (
	maxReaderVersion = 3
	maxWriterVersion = 7
)

// checkCleanable returns an error unless files of the table may be deleted. Catalog-managed tables are left to their
// catalog. An invalid property may have been meant to keep files.
func checkCleanable(p *action.Protocol, m *action.Metadata) error {
	if err := cmp.Or(checkNoCatalog(p), checkSupported(p, m)); err != nil {
		return err
	}
	if err := property.CheckFor(property.Cleaning, m.Configuration); err != nil {
		return err
	}
	return nil
}

func checkNoCatalog(p *action.Protocol) error {
	for _, name := range slices.Concat(p.ReaderFeatures, p.WriterFeatures) {
		if strings.HasPrefix(name, "catalogManaged") || strings.HasPrefix(name, "catalogOwned") {
			return fmt.Errorf("table feature %s: this is left to the table's catalog: %w",
				name, deltalog.ErrCatalogManaged)
		}
	}
	return nil
}

// checkSupported returns an error unless this package knows all requirements of a table for its writers. An unknown
// feature may need files that nothing refers to in a known way.
func checkSupported(p *action.Protocol, m *action.Metadata) error {
	for _, name := range slices.Concat(p.ReaderFeatures, p.WriterFeatures) {
		if !feature.IsKnown(name) {
			return fmt.Errorf("table feature %s is not known: %w",
				name, &deltalog.UnsupportedError{Features: []string{name}})
		}
	}
	if p.MinReaderVersion > maxReaderVersion || p.MinWriterVersion > maxWriterVersion {
		return fmt.Errorf("reader version %d and writer version %d are not known",
			p.MinReaderVersion, p.MinWriterVersion)
	}
	for name, value := range m.Configuration {
		switch {
		case value == "":
		case name == "delta.coordinatedCommits.commitCoordinator-preview":
			return fmt.Errorf("table property %s: %w", name, deltalog.ErrCatalogManaged)
		case strings.HasPrefix(name, "delta.redirect"):
			return fmt.Errorf("the table is redirected to another one (table property %s)", name)
		}
	}
	return nil
}

const day = 24 * time.Hour

// clock returns the given time, or the current one if it is zero.
func clock(now time.Time) time.Time {
	if now.IsZero() {
		return time.Now()
	}
	return now
}
