package conflict

import (
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// catalogFeatures are the names, old and new, of the feature that a catalog decides on the table's versions.
var catalogFeatures = []string{"catalogManaged", "catalogManaged-preview", "catalogOwned-preview"}

// catalogFeatureOf returns the name of that feature if a protocol supports it, or "".
func catalogFeatureOf(p *action.Protocol) string {
	for _, name := range catalogFeatures {
		if supports(p, name) {
			return name
		}
	}
	return ""
}

// checkCatalog rejects what must not be written without the table's catalog, and what the catalog has reserved for
// itself. In a catalog-managed table, a file in the log is not a commit. So the store has to be a [logstore.Arbiter].
func (c *Committer) checkCatalog(t *candidate) error {
	for _, m := range []*action.Metadata{t.txn.Metadata, t.metadata} {
		if m != nil && m.Configuration["delta.coordinatedCommits.commitCoordinator-preview"] != "" {
			return fmt.Errorf("conflict: coordinated commits: commit through the table's coordinator: %w",
				deltalog.ErrCatalogManaged)
		}
	}
	was, is := catalogFeatureOf(t.txn.Protocol), catalogFeatureOf(t.protocol)
	feature := is
	if feature == "" {
		feature = was
	}
	switch {
	case feature == "":
		return nil
	case c.arbiter == nil:
		return fmt.Errorf(
			"conflict: table feature %s: commit through the table's catalog: open the table by its name there, such "+
				"as uc://main.sales.orders: %w",
			feature, deltalog.ErrCatalogManaged)
	case was != is && t.txn.ReadVersion >= 0 && first[*action.Protocol](t.actions) != nil:
		return fmt.Errorf("conflict: table feature %s: only the catalog may add or drop it: %w",
			feature, deltalog.ErrCatalogManaged)
	case (t.compacted != nil || t.rearranges()) && !logstore.AllowsCompaction(c.arbiter):
		return fmt.Errorf("conflict: table feature %s: only the catalog may compact files, or rearrange their rows: %w",
			feature, deltalog.ErrCatalogManaged)
	}
	return nil
}

// hasTimestamps reports whether the commit needs an in-commit timestamp. Those of catalog-managed tables always do.
func (t *candidate) hasTimestamps() bool {
	return t.metadata.Enabled(propInCommitTimestamps) || catalogFeatureOf(t.protocol) != ""
}
