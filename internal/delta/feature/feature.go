// Package feature knows Delta's table features: which ones a protocol supports, and which ones an action or a table's
// metadata needs. Its callers decide what follows if one is missing.
package feature

import (
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// A feature describes what the library knows about a table feature. Source: Delta protocol, "Valid Feature Names in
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
	// neither conflicts nor rebasing, so they are up to the caller.
	bindsMetadata bool
}

// features are the known table features. Each comment names the party that honours the feature when a transaction is
// committed: the committer, or the caller, which wrote the data files. The checks are in package conflict.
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
	// The committer, if the store is a storekind.Arbiter: see checkCatalog.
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

// Known returns the features that the library knows, in alphabetical order.
func Known() []string { return slices.Sorted(maps.Keys(features)) }

// IsKnown reports whether the library knows a feature.
func IsKnown(name string) bool { return known[name] }

// BindsWriters reports whether merely supporting a known feature places requirements on every commit.
func BindsWriters(name string) bool { return features[name].bindsWriters }

// BindsMetadata reports whether a known feature has rules for new metadata that the library doesn't implement.
func BindsMetadata(name string) bool { return features[name].bindsMetadata }

// MustListForReaders reports whether a protocol that lists a known feature for writers must also list it for readers.
// Delta 3.1 lists columnMapping for writers only, when it upgrades a table from reader version 2. So features with a
// legacy reader version are exempt.
func MustListForReaders(name string) bool {
	f := features[name]
	return f.readers && f.reader == 0
}

// These protocol versions list their features by name and imply none. They are also the highest versions.
const (
	ListingReader = 3
	ListingWriter = 7
)

// Supports reports whether a protocol supports a feature: it lists the feature, or implies it by its versions.
func Supports(p *action.Protocol, name string) bool {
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

// Lacks reports whether a protocol supports a feature under none of its names.
func Lacks(p *action.Protocol, name string) bool {
	if name == "timestampNtz" && Supports(p, "timestampWithoutTimezone") {
		return false
	}
	return !Supports(p, name) && !Supports(p, name+"-preview") && !Supports(p, name+"-dev")
}

// impliedBy reports whether the versions of a protocol imply the feature.
func (f feature) impliedBy(p *action.Protocol) bool {
	byReader := f.reader == 0 || p.MinReaderVersion < ListingReader && p.MinReaderVersion >= f.reader
	byWriter := f.writer != 0 && p.MinWriterVersion < ListingWriter && p.MinWriterVersion >= f.writer
	return byReader && byWriter
}

// A Set has the names of some features. It must not be changed.
type Set map[string]bool

var known = setOf(Known())

// Honoured returns the features that a writer honours, given their names. nil means the known ones.
func Honoured(names []string) Set {
	if names == nil {
		return known
	}
	return setOf(names)
}

func setOf(names []string) Set {
	set := make(Set, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// Supported returns all features that a protocol supports.
func Supported(p *action.Protocol) Set {
	names := Set{}
	if p == nil {
		return names
	}
	for _, name := range slices.Concat(p.ReaderFeatures, p.WriterFeatures) {
		names[name] = true
	}
	for name := range features {
		if Supports(p, name) {
			names[name] = true
		}
	}
	return names
}

// Missing returns the features of p that are not in the set, in alphabetical order.
func (s Set) Missing(p *action.Protocol) []string {
	if p == nil {
		return nil
	}
	var missing []string
	for _, list := range [][]string{p.ReaderFeatures, p.WriterFeatures} {
		for _, name := range list {
			if !s[name] {
				missing = append(missing, name)
			}
		}
	}
	for _, f := range legacyFeatures {
		if f.impliedBy(p) && !s[f.name] {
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
	for _, name := range Known() {
		if f := features[name]; f.writer != 0 {
			legacy = append(legacy, &namedFeature{name, f})
		}
	}
	return legacy
}()

// catalogFeatures are the names, old and new, of the feature that a catalog decides on the table's versions.
var catalogFeatures = []string{"catalogManaged", "catalogManaged-preview", "catalogOwned-preview"}

// Catalog returns the feature by which a protocol lets a catalog decide on the table's versions, or "".
func Catalog(p *action.Protocol) string {
	for _, name := range catalogFeatures {
		if Supports(p, name) {
			return name
		}
	}
	return ""
}
