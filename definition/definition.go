package definition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

// Options are what the schema of a new table doesn't say. The zero value makes an unpartitioned table without
// properties.
type Options struct {
	// PartitionBy has the names of the columns by whose values files are put in folders. Partition only by columns with
	// few values, and cluster by others.
	PartitionBy []string
	// ClusterBy has the columns by which OPTIMIZE sorts the table, up to four. Fields of structs are written as in SQL:
	// "a.b".
	ClusterBy []string
	// Properties are table properties, such as "delta.appendOnly": "true". Those that need a table feature add it.
	// Keys that begin with "delta." must be known and have valid values, as in Spark.
	Properties map[string]string
	// Features are table features to support beside those that columns and properties need.
	Features    []string
	Name        string
	Description string
	// Keys has the columns by which rows are looked up, upserted and deleted. The table then declares them as its key
	// (property deltaskip.keys), and gets deletion vectors and automatic compaction, unless Properties turn them off.
	// So a change costs about what it changes, however large the table gets. Some readers lack deletion vectors, such
	// as the default engine of delta-rs's to_pandas. The key is no constraint: an append may repeat it.
	Keys []string
}

// ErrInvalid matches errors about a definition that no table can have.
var ErrInvalid = errors.New("invalid table definition")

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrInvalid, fmt.Errorf(format, args...))
}

const (
	mappingMode = "delta.columnMapping.mode"
	minReader   = "delta.minReaderVersion"
	minWriter   = "delta.minWriterVersion"
)

// New returns the actions of a new table's first version: protocol and metaData, and domainMetadata for a clustered
// table. The columns are those of the Arrow schema of its rows.
//
// Fields below a nullable struct, in an array or in a map become nullable, because Spark can't keep NOT NULL there. The
// metadata of fields may declare defaults and generated columns. Ids and type changes of another table are dropped.
// Names may have any characters, but see [CheckColumns].
func New(s *arrow.Schema, o Options) ([]action.Action, error) {
	fields, err := schema.FromArrow(s)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if len(fields) == 0 {
		return nil, invalid("a table has at least one column")
	}
	relax(fields)
	dropMetadata(fields, isHistory)
	created := time.Now().UnixMilli()
	m := &action.Metadata{
		ID: uuid.NewV4().String(), Format: action.Format{Provider: "parquet", Options: map[string]string{}},
		PartitionColumns: []string{}, Configuration: map[string]string{}, CreatedTime: &created,
	}
	if o.Name != "" {
		m.TableName = &o.Name
	}
	if o.Description != "" {
		m.Description = &o.Description
	}
	wanted, err := configure(m, o)
	if err != nil {
		return nil, err
	}
	if err := mapColumns(fields, m.Configuration, 0); err != nil {
		return nil, err
	}
	if m.SchemaString, err = schema.Format(fields); err != nil {
		return nil, err
	}
	if m.PartitionColumns, err = partitionColumns(fields, o.PartitionBy); err != nil {
		return nil, err
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	if err := checkNewRules(table); err != nil {
		return nil, err
	}
	if err := conflict.CheckMetadata(m, nil); err != nil {
		return nil, invalid("%w", err)
	}
	if err := checkExpressions(table); err != nil {
		return nil, err
	}
	actions := []action.Action{m}
	if len(o.ClusterBy) > 0 {
		domain, err := clustering(table, o.ClusterBy)
		if err != nil {
			return nil, err
		}
		actions, wanted = append(actions, domain), append(wanted, "clustering")
	}
	p, err := feature.ProtocolFor(m, nil, wanted...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return append([]action.Action{p}, actions...), nil
}

// configure sets the properties of a table, and returns the features that they ask for by name.
func configure(m *action.Metadata, o Options) (wanted []string, err error) {
	wanted = slices.Clone(o.Features)
	for _, key := range slices.Sorted(maps.Keys(o.Properties)) {
		name, value := property.Normalize(key, o.Properties[key])
		feature, isFeature := strings.CutPrefix(name, property.FeaturePrefix)
		switch earlier, twice := m.Configuration[name]; {
		case twice && earlier != value:
			return nil, invalid("property %s appears twice, in different letter cases", name)
		case strings.HasPrefix(name, "delta.inCommitTimestampEnablement"): // the past of another table
		case name == minReader || name == minWriter:
			return nil, invalid("property %s: the protocol follows from the table's features, so leave it out", name)
		case isFeature && !strings.EqualFold(value, "supported"):
			return nil, invalid("property %s is %q, and only \"supported\" is possible", name, value)
		case isFeature:
			wanted = append(wanted, spelledFeature(feature))
		default:
			m.Configuration[name] = value
		}
	}
	if m.Enabled(property.SymlinkManifest) {
		return nil, invalid("property %s: this library doesn't write symlink manifests", property.SymlinkManifest)
	}
	nameTrackingColumns(m)
	return wanted, declareKey(m, o.Keys)
}

// declareKey adds the properties of a table that changes by key, unless the caller has set them.
func declareKey(m *action.Metadata, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	if slices.Contains(keys, "") {
		return invalid("a column of the key has no name")
	}
	if _, twice := m.Configuration[declared.Property]; twice {
		return invalid("the key is given twice: leave out property %s", declared.Property)
	}
	for name, value := range declared.Properties(declared.Format(keys...)) {
		if _, chosen := m.Configuration[name]; !chosen {
			m.Configuration[name] = value
		}
	}
	return nil
}

// nameTrackingColumns chooses the columns in which writers that move rows keep the ids of row tracking. The names are
// chosen once, so that no other column has them.
func nameTrackingColumns(m *action.Metadata) {
	for key, prefix := range map[string]string{
		"delta.rowTracking.materializedRowIdColumnName":            "_row-id-col-",
		"delta.rowTracking.materializedRowCommitVersionColumnName": "_row-commit-version-col-",
	} {
		if m.Enabled(property.RowTracking) && m.Configuration[key] == "" {
			m.Configuration[key] = prefix + uuid.NewV4().String()
		}
	}
}

// spelledFeature returns the name of a feature as protocols spell it. Properties may have it in any letter case.
func spelledFeature(name string) string {
	for _, known := range feature.Known() {
		if strings.EqualFold(known, name) {
			return known
		}
	}
	return name
}

// forbidden are the characters that Spark rejects in names when it creates or alters a table without column mapping.
const forbidden = " ,;{}()\n\t="

func checkNames(fields []*schema.Field) error {
	for _, f := range fields {
		if strings.ContainsAny(f.Name, forbidden) {
			return invalid(
				"column %s: without column mapping, a name has none of the characters \"%s\": rename it, or set "+
					"property %s to name",
				schema.QuoteName(f.Name), strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(forbidden), mappingMode)
		}
		if err := checkNames(fieldsWithin(f.Type)); err != nil {
			return err
		}
	}
	return nil
}

// fieldsWithin returns the fields of the structs in a type, without those of their fields.
func fieldsWithin(t schema.Type) []*schema.Field {
	switch t.Kind {
	case schema.Struct:
		return t.Nested.Fields
	case schema.Array:
		return fieldsWithin(t.Nested.Elem)
	case schema.Map:
		return slices.Concat(fieldsWithin(t.Nested.Key), fieldsWithin(t.Nested.Elem))
	}
	return nil
}

// partitionColumns checks the names of partition columns, and returns them as the schema spells them.
func partitionColumns(fields []*schema.Field, names []string) ([]string, error) {
	spelled := []string{}
	for _, name := range names {
		i := indexOf(fields, name)
		if i < 0 {
			return nil, invalid("partition column %s: the schema has no such column", schema.QuoteName(name))
		}
		f := fields[i]
		switch f.Type.Kind {
		case schema.Struct, schema.Array, schema.Map, schema.Variant, schema.Binary:
			return nil, invalid("partition column %s: a table can't be partitioned by a %s",
				schema.QuoteName(name), f.Type)
		}
		if slices.Contains(spelled, f.Name) {
			return nil, invalid("partition column %s appears twice", schema.QuoteName(name))
		}
		spelled = append(spelled, f.Name)
	}
	if len(spelled) == len(fields) {
		return nil, invalid("all columns are partition columns, so nothing would be left for data files")
	}
	return spelled, nil
}

// maxClusterColumns is the limit of Delta on Spark.
const maxClusterColumns = 4

// clustering returns the domain that names the columns to cluster by.
func clustering(t *schema.Table, names []string) (*action.DomainMetadata, error) {
	if len(t.PartitionColumns) > 0 {
		return nil, invalid("a table is either partitioned or clustered, not both")
	}
	paths := sqltext.SplitNames(strings.Join(names, ","))
	if len(paths) > maxClusterColumns {
		return nil, invalid("a table is clustered by up to %d columns, not by %d", maxClusterColumns, len(paths))
	}
	var columns [][]string
	for _, path := range paths {
		c, err := t.Lookup(path...)
		if err != nil {
			return nil, fmt.Errorf("%w: clustering column: %w", ErrInvalid, err)
		}
		if ok, reason := c.BoundsUsable(); !ok {
			return nil, invalid("clustering column %s: %s", c, reason)
		}
		if !slices.Contains(t.StatisticsColumns(), c) {
			return nil, invalid(
				"clustering column %s has no statistics: move it to the front of the schema, or name it in property "+
					"delta.dataSkippingStatsColumns", c)
		}
		if slices.ContainsFunc(columns, func(other []string) bool { return slices.Equal(other, c.Physical) }) {
			return nil, invalid("clustering column %s appears twice", c)
		}
		columns = append(columns, c.Physical)
	}
	return clusteringDomain(columns), nil
}

// clusteringDomain returns the domain for clustering columns with the given physical names.
func clusteringDomain(columns [][]string) *action.DomainMetadata {
	text, _ := json.Marshal(struct { // strings always marshal
		Columns [][]string `json:"clusteringColumns"`
		Domain  string     `json:"domainName"`
	}{append([][]string{}, columns...), clusterby.Domain})
	return &action.DomainMetadata{Domain: clusterby.Domain, Configuration: string(text)}
}
