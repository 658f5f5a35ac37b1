package conflict

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// checkProtocol compares the winner's protocol with the one that was read, and adopts it. It ignores features that only
// work through metadata: see checkMetadata.
func checkProtocol(t *candidate, w *winner) error {
	if w.Protocol == nil && t.protocol == t.txn.Protocol {
		return nil // neither side changes it, which saves a pass over the actions
	}
	own := first[*action.Protocol](t.actions)
	if own != nil && w.Protocol == nil {
		// Dropping a feature was allowed because nothing used it, but the winner may use it. Delta validates again,
		// feature by feature, at the winner's version. That needs the operation itself, which can be run again.
		if dropped := missingFrom(supported(own), t.txn.Protocol); len(dropped) > 0 {
			return t.featureConflict(w, ProtocolChanged, FeatureDropped, dropped[0])
		}
	}
	if w.Protocol == nil {
		return nil
	}
	if p := w.Protocol; p.MinReaderVersion > listingReader || p.MinWriterVersion > listingWriter {
		return t.conflict(w, UnsupportedFeature, FeatureUnknown)
	}
	if unknown := missingFrom(t.known, w.Protocol); len(unknown) > 0 {
		return t.featureConflict(w, UnsupportedFeature, FeatureUnknown, unknown[0])
	}
	if own != nil && w.Version == 0 {
		return t.tableCreated(w)
	}
	if own != nil {
		return t.conflict(w, ProtocolChanged, ProtocolChangeBoth)
	}
	if removed := missingFrom(supported(w.Protocol), t.txn.Protocol); len(removed) > 0 {
		return t.featureConflict(w, ProtocolChanged, FeatureRemoved, removed[0])
	}
	t.protocol = w.Protocol
	return nil
}

// tableCreated returns the conflict between two transactions that create one table. It lists the differences between
// the tables, except for those that always exist.
func (t *candidate) tableCreated(w *winner) error {
	kind := ProtocolChanged
	if takesOverFiles(t.operation) {
		kind = ConcurrentWrite
	}
	f := t.conflict(w, kind, TableCreated)
	if own := first[*action.Metadata](t.actions); own != nil && w.Metadata != nil {
		f.Metadata = slices.DeleteFunc(tableDifferences(own, w.Metadata), func(d Difference) bool {
			return d.Field == "id" || d.Field == "createdTime"
		})
	}
	return f
}

// checkAddedFeatures looks for a feature that the winner added and that binds writers merely by being supported. It
// runs after checkMetadata, so that a feature that came with a metadata change is reported as a metadata change, as in
// Delta.
func checkAddedFeatures(t *candidate, w *winner) error {
	if w.Protocol == nil {
		return nil
	}
	added := missingFrom(supported(t.txn.Protocol), w.Protocol)
	if i := slices.IndexFunc(added, func(name string) bool { return features[name].bindsWriters }); i >= 0 {
		return t.featureConflict(w, ProtocolChanged, FeatureAdded, added[i])
	}
	return nil
}

func (t *candidate) featureConflict(w *winner, kind Kind, reason Reason, feature string) error {
	f := t.conflict(w, kind, reason)
	f.Feature = feature
	return f
}
