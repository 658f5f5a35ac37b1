package definition

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/schema"
)

// A Draft is the definition of a table while one operation alters it. Call one of its operations, and then
// [Draft.Fill]. If an operation is refused, the error matches [ErrInvalid], and the draft must be dropped.
type Draft struct {
	txn     *conflict.Transaction
	table   *schema.Table // as the transaction read it
	cluster [][]string    // physical names of the clustering columns

	metadata *action.Metadata       // a copy, with its own properties
	features []string               // requested features that the metadata does not imply
	domain   *action.DomainMetadata // nil unless the clustering columns change
	added    [][]string             // paths of new fields
	info     *action.CommitInfo
}

// Alter begins to alter the definition that a transaction has read. domains are those of the same version, or of a
// later one.
func Alter(txn *conflict.Transaction, domains map[string]*action.DomainMetadata) (_ *Draft, err error) {
	d := &Draft{txn: txn, metadata: copyOf(txn.Metadata)}
	if d.table, err = parse(txn.Metadata); err != nil {
		return nil, err
	}
	if d.cluster, err = clusterby.Columns(domains); err != nil {
		return nil, err
	}
	return d, nil
}

func copyOf(m *action.Metadata) *action.Metadata {
	c := *m
	c.PartitionColumns, c.Configuration = slices.Clone(m.PartitionColumns), map[string]string{}
	maps.Copy(c.Configuration, m.Configuration)
	return &c
}

// parse returns the columns of a table. The caller may change the fields, but can't look up columns afterwards.
func parse(m *action.Metadata) (*schema.Table, error) {
	t, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	return t, nil
}

// describe records the operation as Delta on Spark does.
func (d *Draft) describe(name string, parameters map[string]string) {
	d.info = operation.Info(name, parameters, nil)
}

// Fill puts the alteration into the transaction, with the protocol that it needs. It adds no action if the table has
// this definition already.
func (d *Draft) Fill() error {
	txn := d.txn
	if d.info.Operation() != "RESTORE" { // restored metadata may come from a newer engine
		if err := conflict.CheckMetadata(d.metadata, txn.Metadata); err != nil {
			return invalid("%w", err)
		}
	}
	p, err := feature.ProtocolFor(d.metadata, txn.Protocol, d.features...)
	if err != nil {
		return invalid("%w", err)
	}
	if p != txn.Protocol {
		txn.Actions = append(txn.Actions, p)
	}
	// Protocols come with metadata, so that two writers who alter the table at once always conflict.
	if p != txn.Protocol || !slices.Equal(action.Append(nil, d.metadata), action.Append(nil, copyOf(txn.Metadata))) {
		txn.Actions = append(txn.Actions, d.metadata)
	}
	if d.domain != nil {
		txn.Actions = append(txn.Actions, d.domain)
	}
	txn.ReadDomains, txn.CommitInfo = append(txn.ReadDomains, clusterby.Domain), d.info
	return nil
}

// ClusterBy replaces the clustering columns. Without any, the table is no longer sorted by compactions.
func (d *Draft) ClusterBy(columns ...string) error {
	var now []string
	if len(columns) > 0 {
		domain, err := clustering(d.table, columns)
		if err != nil {
			return err
		}
		physical, err := clusterby.Columns(map[string]*action.DomainMetadata{clusterby.Domain: domain})
		if err != nil || len(physical) == 0 {
			return invalid("a clustering column has no name")
		}
		d.setCluster(physical)
		now = logicalNames(d.table, physical)
	} else {
		d.setCluster(nil)
	}
	d.describe("CLUSTER BY", map[string]string{
		"oldClusteringColumns": strings.Join(logicalNames(d.table, d.cluster), ","),
		"newClusteringColumns": strings.Join(now, ","),
	})
	return nil
}

func (d *Draft) setCluster(columns [][]string) {
	if !slices.EqualFunc(columns, d.cluster, slices.Equal) {
		d.domain, d.features = clusteringDomain(columns), append(d.features, "clustering")
	}
}

// logicalNames returns columns in SQL, given their physical paths.
func logicalNames(t *schema.Table, physical [][]string) (names []string) {
	for _, path := range physical {
		names = append(names, sqlName(clusterby.Logical(t, path)))
	}
	return names
}

// sqlName returns the path of a column in SQL.
func sqlName(path []string) string { return (&schema.Column{Path: path}).String() }

// loggedName returns the path of a column as Spark logs it, with quotes only around names that have a dot.
func loggedName(path []string) string {
	path = slices.Clone(path)
	for i, name := range path {
		if strings.Contains(name, ".") {
			path[i] = "`" + name + "`"
		}
	}
	return strings.Join(path, ".")
}

// AddConstraint adds a CHECK constraint. The caller checks that the rows of the table meet it.
func (d *Draft) AddConstraint(name, sql string) error {
	isOdd := func(r rune) bool {
		return r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	}
	if name == "" || strings.ContainsFunc(name, isOdd) || name == "__CHAR_VARCHAR_STRING_LENGTH_CHECK__" {
		return invalid("constraint %q: choose a name of letters, digits and underscores", name)
	}
	if !utf8.ValidString(sql) {
		return invalid("constraint %s isn't UTF-8", name)
	}
	key, exists := d.constraintKey(name)
	if old := d.metadata.Configuration[key]; exists && old != sql {
		return invalid("constraint %s already exists, and is %s: drop it first", name, old)
	}
	if err := checkNewRule(sql, d.table); err != nil && !exists {
		return invalid("constraint %s: %w", name, err)
	}
	d.metadata.Configuration[key] = sql
	d.describe("ADD CONSTRAINT", map[string]string{"name": name, "expr": sql})
	return nil
}

// DropConstraint removes a CHECK constraint. It is an error if there is none of that name.
func (d *Draft) DropConstraint(name string) error {
	key, exists := d.constraintKey(name)
	if !exists {
		return invalid("the table has no constraint %s", name)
	}
	d.describe("DROP CONSTRAINT",
		map[string]string{"name": name, "expr": d.metadata.Configuration[key], "existed": "true"})
	delete(d.metadata.Configuration, key)
	return nil
}

// constraintKey returns the property of a constraint. Names match in any letter case.
func (d *Draft) constraintKey(name string) (key string, exists bool) {
	key = property.ConstraintPrefix + strings.ToLower(name)
	for stored := range d.metadata.Configuration {
		if strings.EqualFold(stored, key) {
			return stored, true
		}
	}
	return key, false
}
