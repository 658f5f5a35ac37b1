package conflict

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
)

// KnownFeatures returns the table features that this package can check conflicts under, in alphabetical order.
func KnownFeatures() []string { return feature.Known() }

// checkActionNeeds rejects actions that need a feature that the table doesn't have.
func checkActionNeeds(t *candidate) error {
	for _, a := range t.actions {
		for _, n := range feature.ActionNeeds(a) {
			if feature.Lacks(t.protocol, n.Feature) && !t.mayLack(a, n) {
				return lacking(a, n)
			}
		}
	}
	// Readers use an in-commit timestamp as the time of the commit. The committer writes one only if the table property
	// is set.
	if info := t.txn.CommitInfo; info != nil && info.InCommitTimestamp() != nil &&
		!t.metadata.Enabled(propInCommitTimestamps) {
		if feature.Lacks(t.protocol, "inCommitTimestamp") {
			return lacking(info, feature.Need{Feature: "inCommitTimestamp", What: "inCommitTimestamp"})
		}
	}
	return nil
}

// mayLack reports whether an action is valid although the table lacks a feature that it needs.
func (t *candidate) mayLack(a action.Action, n feature.Need) bool {
	// Delta has also written this field under typeWidening, whose preview recognized files of an earlier type by it.
	if n.What == feature.RowVersionField && !feature.Lacks(t.protocol, "typeWidening") {
		return true
	}
	if leftovers[n.Feature] && t.addsExisting(a) {
		return true
	}
	return removesDomain(a) && !feature.Lacks(t.txn.Protocol, n.Feature)
}

// removesDomain reports whether an action removes a metadata domain. It may share a commit with the protocol that
// drops its feature.
func removesDomain(a action.Action) bool {
	d, isDomain := a.(*action.DomainMetadata)
	return isDomain && d.Removed
}

// leftovers are the features whose fields stay in existing files after the feature was dropped. They do no harm there.
var leftovers = map[string]bool{"rowTracking": true, "clustering": true}

// addsExisting reports whether an action adds a file that the table has, or had: with other rows deleted, or by a
// RESTORE.
func (t *candidate) addsExisting(a action.Action) bool {
	add, ok := a.(*action.Add)
	return ok && (takesOverFiles(t.operation) || t.read.removes.get(dataFileOf(add.Path)) != nil)
}

func lacking(a action.Action, n feature.Need) error {
	e := &TransactionError{Action: a.Name(), Feature: n.Feature}
	switch a := a.(type) {
	case *action.Add:
		e.Path = a.Path
	case *action.Remove:
		e.Path = a.Path
	case *action.CDC:
		e.Path = a.Path
	}
	e.Reason = fmt.Sprintf(
		"%s: %s needs table feature %s, which the table doesn't support: leave it out, or add the feature by a "+
			"protocol action",
		a.Name(), n.What, n.Feature)
	return e
}

// checkMetadataNeeds rejects metadata that needs a feature that the table doesn't have. Existing faults of the table
// are accepted: a commit that changes something else doesn't have to repair them.
func checkMetadataNeeds(t *candidate) error {
	own, protocol := first[*action.Metadata](t.actions), first[*action.Protocol](t.actions)
	if own == nil && protocol == nil {
		return nil
	}
	before := metadataNeeds(t.txn.Metadata)
	for _, n := range metadataNeeds(t.metadata) {
		existed := slices.Contains(before, n) && feature.Lacks(t.txn.Protocol, n.Feature)
		if !feature.Lacks(t.protocol, n.Feature) || existed {
			continue
		}
		if own == nil { // the protocol takes the feature away
			return &TransactionError{Action: protocol.Name(), Feature: n.Feature,
				Reason: fmt.Sprintf("protocol: the table needs feature %s because of %s: "+
					"keep the feature, or change the metadata as well", n.Feature, n.What)}
		}
		return lacking(own, n)
	}
	return nil
}

// metadataNeeds is like [feature.MetadataNeeds], with the cached schema.
func metadataNeeds(m *action.Metadata) []feature.Need {
	if m == nil {
		return nil
	}
	table, _ := parsedTable(m) // nil if it cannot be read
	return feature.MetadataNeeds(m, table)
}
