package conflict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// A feature describes what this package knows about a table feature. Source: Delta protocol, "Valid Feature Names in
// Table Features", and its RFCs.
type feature struct {
	reader, writer int // the legacy versions that imply the feature; 0 if none does
	// readers is set if readers must support the feature, too. A protocol that lists features for readers then lists it
	// there.
	readers bool
	// bindsWriters is set if merely supporting the feature places requirements on every commit, and on files written
	// before the feature was supported. The other features take effect through the table's metadata, whose changes have
	// their own check, or are handled by rebasing.
	bindsWriters bool
	// bindsMetadata is set if the feature has rules for new metadata that this library doesn't implement. They affect
	// neither conflicts nor rebasing, so they are up to the caller: see checkAlterable.
	bindsMetadata bool
}

// features are the known table features. Each comment names the party that honours the feature when a transaction is
// committed: the committer, or the caller, which wrote the data files.
//
// adaptiveMetadata is left out on purpose. Its commits can change files through manifests: see checkHiddenFiles.
var features = map[string]feature{
	"appendOnly":       {writer: 2}, // the committer: see checkAppendOnly
	"invariants":       {writer: 2}, // the caller
	"checkConstraints": {writer: 3}, // the caller
	"changeDataFeed":   {writer: 4}, // the caller
	"generatedColumns": {writer: 4}, // the caller
	// The caller; the committer checks the names of partition values.
	"columnMapping":       {reader: 2, writer: 5, readers: true},
	"identityColumns":     {writer: 6}, // the caller
	"allowColumnDefaults": {},          // the caller
	// The committer, if the store is a logstore.Arbiter: see checkCatalog.
	"catalogManaged":       {readers: true},
	"catalogOwned-preview": {readers: true}, // as catalogManaged
	"checkpointProtection": {},              // binds clean-ups of the log
	"clustering":           {},              // the caller
	"deletionVectors":      {readers: true}, // both: see checkVectors
	"domainMetadata":       {},              // the committer
	"geospatial":           {readers: true}, // the caller
	"geospatial-dev":       {readers: true}, // the caller
	// The caller; the committer checks numRecords.
	"icebergCompatV1":             {},
	"icebergCompatV2":             {},                   // as icebergCompatV1
	"icebergCompatV3":             {},                   // as icebergCompatV1
	"inCommitTimestamp":           {},                   // the committer
	"materializePartitionColumns": {bindsWriters: true}, // the caller
	"rowTracking":                 {},                   // the committer
	"timestampNtz":                {readers: true},      // the caller
	"timestampWithoutTimezone":    {readers: true},      // an older name of timestampNtz
	"typeWidening":                {readers: true},      // the caller
	"typeWidening-preview":        {readers: true},      // the caller
	"v2Checkpoint":                {readers: true},      // binds checkpoints
	"vacuumProtocolCheck":         {readers: true},      // binds VACUUM
	"variantShredding":            {readers: true},      // the caller
	"variantShredding-preview":    {readers: true},      // the caller
	"variantType":                 {readers: true},      // the caller
	"variantType-preview":         {readers: true},      // the caller
	// Refused once a table has a coordinator: see checkCatalog.
	"coordinatedCommits-preview": {bindsWriters: true},
	// Refused once a table is redirected: see checkHonoured.
	"redirectReaderWriter-preview": {bindsWriters: true, readers: true},
	"redirectWriterOnly-preview":   {bindsWriters: true}, // as redirectReaderWriter-preview

	"catalogManaged-preview":     {readers: true},       // as catalogManaged
	"collations":                 {bindsMetadata: true}, // the caller; bounds of collated strings prove nothing
	"collations-preview":         {bindsMetadata: true}, // as collations
	"columnMappingUsageTracking": {bindsMetadata: true}, // the caller
	"icebergWriterCompatV1":      {bindsMetadata: true}, // the caller
	"icebergWriterCompatV3":      {bindsMetadata: true}, // the caller
	// The caller; bounds of its types prove nothing.
	"timestampNanos": {bindsMetadata: true, readers: true},
}

// KnownFeatures returns the table features that this package can check conflicts under, in alphabetical order.
func KnownFeatures() []string { return slices.Sorted(maps.Keys(features)) }

var knownFeatures = setOf(KnownFeatures())

// featureSet returns the features that a writer honours. nil means the known ones.
func featureSet(names []string) map[string]bool {
	if names == nil {
		return knownFeatures
	}
	return setOf(names)
}

// These protocol versions list their features by name and imply none. They are also the highest versions.
const (
	listingReader = 3
	listingWriter = 7
)

// supports reports whether a protocol supports a feature: it lists the feature, or implies it by its versions.
func supports(p *action.Protocol, name string) bool {
	if p == nil {
		return false
	}
	if slices.Contains(p.WriterFeatures, name) || slices.Contains(p.ReaderFeatures, name) {
		return true
	}
	for _, f := range legacyFeatures { // checks ask often, and this is faster than a lookup in features
		if f.name == name {
			return f.impliedBy(p)
		}
	}
	return false
}

// impliedBy reports whether the versions of a protocol imply the feature.
func (f feature) impliedBy(p *action.Protocol) bool {
	byReader := f.reader == 0 || p.MinReaderVersion < listingReader && p.MinReaderVersion >= f.reader
	byWriter := f.writer != 0 && p.MinWriterVersion < listingWriter && p.MinWriterVersion >= f.writer
	return byReader && byWriter
}

// supported returns the names of all features that a protocol supports.
func supported(p *action.Protocol) map[string]bool {
	names := map[string]bool{}
	if p == nil {
		return names
	}
	for _, name := range slices.Concat(p.ReaderFeatures, p.WriterFeatures) {
		names[name] = true
	}
	for name := range features {
		if supports(p, name) {
			names[name] = true
		}
	}
	return names
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// missingFrom returns the features of p that are not in names, in alphabetical order.
func missingFrom(names map[string]bool, p *action.Protocol) []string {
	if p == nil {
		return nil
	}
	var missing []string
	for _, list := range [][]string{p.ReaderFeatures, p.WriterFeatures} {
		for _, name := range list {
			if !names[name] {
				missing = append(missing, name)
			}
		}
	}
	for _, f := range legacyFeatures {
		if f.impliedBy(p) && !names[f.name] {
			missing = append(missing, f.name)
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// A namedFeature is an entry of features.
type namedFeature struct {
	name string
	feature
}

// legacyFeatures are the features that a protocol may imply by its versions.
var legacyFeatures = func() (legacy []*namedFeature) {
	for _, name := range KnownFeatures() {
		if f := features[name]; f.writer != 0 {
			legacy = append(legacy, &namedFeature{name, f})
		}
	}
	return legacy
}()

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

// includes has the features that other features require.
var includes = map[string][]string{
	"clustering": {"domainMetadata"}, "rowTracking": {"domainMetadata"}, "variantShredding": {"variantType"},
	"icebergCompatV1": {"columnMapping"}, "icebergCompatV2": {"columnMapping"},
	"icebergCompatV3": {"columnMapping", "rowTracking"},
	"catalogManaged":  {"inCommitTimestamp"},
	"collations":      {"domainMetadata"}, "collations-preview": {"domainMetadata"},
	"icebergWriterCompatV1": {"icebergCompatV2"}, "icebergWriterCompatV3": {"icebergCompatV3"},
	"columnMappingUsageTracking": {"columnMapping"}, "timestampNanos": {"timestampNtz"},
}

// basicFeatures are the features of writer version 2. Delta's own writers give them to every table.
var basicFeatures = []string{"appendOnly", "invariants"}

// ProtocolFor returns the lowest protocol for a table with the given metadata. It supports what the metadata needs, the
// features named in more, and those of before, the table's current protocol; before is nil for a new table. If before
// supports all of them, the result is before. Neither of its versions is ever lowered.
func ProtocolFor(m *action.Metadata, before *action.Protocol, more ...string) (*action.Protocol, error) {
	wanted := slices.Clone(more)
	for _, n := range metadataNeeds(m) {
		wanted = append(wanted, n.feature)
	}
	for i := 0; i < len(wanted); i++ { // grows by the features that others include
		if _, known := features[wanted[i]]; !known {
			return nil, fmt.Errorf("conflict: table feature %s is not known", wanted[i])
		}
		wanted = append(wanted, includes[wanted[i]]...)
	}
	if before != nil &&
		!slices.ContainsFunc(wanted, func(name string) bool { return need{feature: name}.lacks(before) }) {
		return before, nil
	}
	wanted = slices.AppendSeq(wanted, maps.Keys(supported(before)))
	wanted = append(wanted, basicFeatures...)
	slices.Sort(wanted)
	wanted = slices.Compact(wanted)
	least := cmp.Or(before, &action.Protocol{})
	if p := legacyProtocol(wanted); p != nil && least.MinWriterVersion < listingWriter {
		p.MinReaderVersion = max(p.MinReaderVersion, least.MinReaderVersion)
		p.MinWriterVersion = max(p.MinWriterVersion, least.MinWriterVersion)
		return p, nil
	}
	p := &action.Protocol{MinReaderVersion: 1, MinWriterVersion: listingWriter, WriterFeatures: wanted}
	if least.MinReaderVersion > 1 {
		p.MinReaderVersion, p.ReaderFeatures = listingReader, []string{}
	}
	for _, name := range wanted {
		if features[name].readers {
			// Delta on Spark writes reader version 2 if column mapping is the only one, which some readers reject.
			p.MinReaderVersion = listingReader
			p.ReaderFeatures = append(p.ReaderFeatures, name)
		}
	}
	return p, nil
}

// legacyProtocol returns the lowest protocol whose versions imply the given features, or nil if some have to be listed.
func legacyProtocol(wanted []string) *action.Protocol {
	p := &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 1}
	for _, name := range wanted {
		f := features[name]
		if f.writer == 0 {
			return nil
		}
		p.MinReaderVersion, p.MinWriterVersion = max(p.MinReaderVersion, f.reader), max(p.MinWriterVersion, f.writer)
	}
	return p
}
