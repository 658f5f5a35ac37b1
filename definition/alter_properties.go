package definition

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	comment            = "comment" // the key by which Spark sets the description
	inCommitTimestamps = "delta.enableInCommitTimestamps"
	timestampsSince    = "delta.inCommitTimestampEnablement" // begins two keys
	catalogTableID     = "io.unitycatalog.tableId"
	protectedBefore    = "delta.requireCheckpointProtectionBeforeVersion"
)

// These are the reasons why a property or a feature can't be changed.
const (
	keptByWriters = "writers keep it up to date"
	byCatalog     = "only a catalog may change it"
	notForIceberg = "this library writes nothing for Iceberg or Hudi: use Spark"
	byOtherEngine = "this library can't do what the change requires: use Spark"
)

// fixedProperties has the reasons by the beginnings of keys.
var fixedProperties = map[string]string{
	maxColumnID: keptByWriters, timestampsSince: keptByWriters, "delta.rowTracking.": keptByWriters,
	"delta.rowTrackingSuspended": keptByWriters, protectedBefore: keptByWriters,
	"delta.coordinatedCommits.": byCatalog, catalogTableID: byCatalog, "delta.redirect": byOtherEngine,
	"delta.enableIceberg": notForIceberg, "delta.universalFormat.": notForIceberg,
}

// fixedFeatures has the reasons by the beginnings of names.
var fixedFeatures = map[string]string{
	"catalog": byCatalog, "coordinatedCommits": byCatalog, "redirect": byOtherEngine, "iceberg": notForIceberg,
	"clustering": "call ClusterBy instead",
}

func reasonFor(name string, reasons map[string]string) string {
	for prefix, reason := range reasons {
		if strings.HasPrefix(name, prefix) {
			return reason
		}
	}
	return ""
}

// SetProperties sets table properties. The key "comment" sets the description, and "delta.feature.NAME": "supported"
// adds a table feature. Before row tracking is turned on, the caller gives row ids to all files.
func (d *Draft) SetProperties(properties map[string]string) error {
	given := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		name, value := property.Normalize(key, properties[key])
		if earlier, twice := given[name]; twice && earlier != value {
			return invalid("property %s appears twice, in different letter cases", name)
		}
		given[name] = value
		feature, isFeature := strings.CutPrefix(name, property.FeaturePrefix)
		feature = spelledFeature(feature)
		switch {
		case name == "":
			return invalid("a property has no key")
		case !utf8.ValidString(name) || !utf8.ValidString(value):
			return invalid("property %q isn't UTF-8", name)
		case name == comment:
			d.metadata.Description = &value
		case name == "location" || name == "provider" || name == "clusteringColumns":
			return invalid("property %s is reserved by Spark", name)
		case property.IsConstraint(name):
			return invalid("property %s: call AddConstraint, which checks the rows", name)
		case name == minReader || name == minWriter:
			return invalid("property %s: the protocol follows from the table's features, so leave it out", name)
		case !isFeature:
			d.metadata.Configuration[name] = value
		case !strings.EqualFold(value, "supported"):
			return invalid("property %s is %q, and only \"supported\" is possible", name, value)
		case reasonFor(feature, fixedFeatures) != "" && !slices.Contains(d.txn.Protocol.WriterFeatures, feature):
			return invalid("property %s: %s", name, reasonFor(feature, fixedFeatures))
		default:
			d.features = append(d.features, feature)
		}
	}
	d.describe("SET TBLPROPERTIES", map[string]string{"properties": text(given)})
	if len(given) == 1 && given[property.RowTracking] == "true" { // spares Spark's writers a conflict
		d.info.Set("tags", []byte(`{"rowTrackingEnablementOnly":"true"}`))
	}
	return d.followProperties()
}

// UnsetProperties removes table properties. Keys that the table lacks are ignored, unless they are misspelled.
func (d *Draft) UnsetProperties(keys ...string) error {
	names := []string{}
	for _, key := range keys {
		name, _ := property.Normalize(key, "")
		if _, stored := d.metadata.Configuration[key]; stored { // other writers may have spelled it differently
			name = key
		} else if err := property.CheckKey(name); err != nil {
			return invalid("%w", err)
		}
		switch {
		case strings.HasPrefix(name, property.FeaturePrefix) || name == minReader || name == minWriter:
			return invalid("property %s: this library never lowers a protocol: use Spark's DROP FEATURE", name)
		case property.IsConstraint(name):
			name, _ = d.constraintKey(name[len(property.ConstraintPrefix):])
		case name == comment:
			d.metadata.Description = nil
		}
		delete(d.metadata.Configuration, name)
		names = append(names, name)
	}
	d.describe("UNSET TBLPROPERTIES", map[string]string{"properties": text(names), "ifExists": "true"})
	return d.followProperties()
}

// followProperties checks the properties that changed, and does what else they require.
func (d *Draft) followProperties() error {
	before, m := d.txn.Metadata, d.metadata
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(m.Configuration)),
		slices.Sorted(maps.Keys(before.Configuration))) {
		was, is := before.Configuration[key], m.Configuration[key]
		staysOff := strings.HasPrefix(key, "delta.enable") && !before.Enabled(key) && !m.Enabled(key)
		if reason := reasonFor(key, fixedProperties); reason != "" && was != is && !staysOff {
			return invalid("property %s: %s", key, reason)
		}
	}
	switch {
	case m.Enabled(property.SymlinkManifest) && !before.Enabled(property.SymlinkManifest):
		return invalid("property %s: this library doesn't write symlink manifests", property.SymlinkManifest)
	case before.Enabled(inCommitTimestamps) && !m.Enabled(inCommitTimestamps) && d.inCatalog():
		return invalid("property %s: the table's catalog needs it", inCommitTimestamps)
	case m.Enabled(property.RowTracking) && m.Enabled("delta.rowTrackingSuspended"):
		return invalid("property %s: the feature is being dropped", property.RowTracking)
	case before.Enabled(inCommitTimestamps) && !m.Enabled(inCommitTimestamps):
		takeProperties(m, &action.Metadata{}, timestampsSince) // the committer sets them if they are turned on again
	}
	nameTrackingColumns(m)
	if err := d.followMapping(); err != nil {
		return err
	}
	return d.checkClusterStatistics()
}

func (d *Draft) inCatalog() bool {
	return slices.ContainsFunc(d.txn.Protocol.WriterFeatures, func(f string) bool {
		return strings.HasPrefix(f, "catalog")
	})
}

// takeProperties gives m the properties of another table whose keys begin with prefix, in place of its own.
func takeProperties(m, from *action.Metadata, prefix string) {
	maps.DeleteFunc(m.Configuration, func(key, _ string) bool { return strings.HasPrefix(key, prefix) })
	for key, value := range from.Configuration {
		if strings.HasPrefix(key, prefix) {
			m.Configuration[key] = value
		}
	}
}

// followMapping turns on column mapping, if the properties ask for it. The existing files have the logical names, so
// these become the physical ones.
func (d *Draft) followMapping() error {
	was, is := d.table.MappingMode(), strings.ToLower(d.metadata.Configuration[mappingMode])
	if err := property.CheckValue(mappingMode, is); is != "" && err != nil {
		return invalid("%w", err)
	}
	switch {
	case was == is || was == "none" && is == "":
		return nil
	case was != "none":
		return invalid("property %s is %s: changing it takes a rewrite of all files, which Spark can do",
			mappingMode, was)
	case is != "name":
		return invalid("property %s: the table's files have no field ids, so only \"name\" is possible", mappingMode)
	}
	return d.changeFields(func(fields []*schema.Field) ([]*schema.Field, error) {
		number(fields, d.metadata.Configuration, greatestID(d.metadata), func(f *schema.Field) string { return f.Name })
		return fields, nil
	})
}

// checkClusterStatistics checks that no clustering column loses its statistics.
func (d *Draft) checkClusterStatistics() error {
	columns := logicalNames(d.table, d.cluster)
	if _, err := clustering(d.table, columns); err != nil || len(columns) == 0 {
		return nil // an alteration doesn't have to repair the table
	}
	table, err := parse(d.metadata)
	if err == nil {
		_, err = clustering(table, columns)
	}
	return err
}
