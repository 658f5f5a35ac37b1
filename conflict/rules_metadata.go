package conflict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// CheckMetadata returns an error if Delta on Spark would reject the properties or the column names of new metadata.
// before is the table's current metadata, or nil for a new table. Faults that before has already are accepted: a commit
// that changes something else doesn't have to repair them. A [Committer] makes the same check, but accepts
// unknown keys that resemble no known one, because the metadata may come from a newer engine.
func CheckMetadata(m, before *action.Metadata) error {
	return cmp.Or(checkNewKeys(m, before, property.CheckKey), checkOwnProperties(m, before), checkNewValues(m, before))
}

// changedProperties returns the keys that are new or have new values, in alphabetical order.
func changedProperties(m, before *action.Metadata) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Configuration)), func(key string) bool {
		if before == nil {
			return false
		}
		value, ok := before.Configuration[key]
		return ok && value == m.Configuration[key]
	})
}

func checkNewKeys(m, before *action.Metadata, check func(key string) error) error {
	for _, key := range changedProperties(m, before) {
		if err := check(key); err != nil {
			return err
		}
	}
	return nil
}

// checkOwnProperties refuses new mistakes in the properties of deltaskip, which would silently have no effect.
func checkOwnProperties(m, before *action.Metadata) error {
	return checkNewKeys(m, before, func(key string) error { return property.CheckOwn(key, m.Configuration[key]) })
}

func checkNewValues(m, before *action.Metadata) error {
	changed := changedProperties(m, before)
	for _, key := range changed {
		if err := property.CheckValue(key, m.Configuration[key]); err != nil {
			return err
		}
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil // nothing is known about a schema that cannot be read
	}
	for _, key := range changed {
		switch value := m.Configuration[key]; {
		case property.IsConstraint(key):
			err = checkConstraint(value, table)
		case key == property.StatsColumns:
			err = checkStatsColumns(value, table)
		case key == declared.Property:
			_, err = declared.Parse(table)
		}
		if err != nil {
			return fmt.Errorf("table property %s: %w", key, err)
		}
	}
	if name := reservedColumn(m); name != "" && name != reservedColumn(before) {
		return fmt.Errorf("column %s: readers of the change data feed add a column of this name: rename the column, "+
			"or don't set table property %s", name, property.ChangeDataFeed)
	}
	return nil
}

func checkConstraint(sql string, table *schema.Table) error {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err == nil {
		_, err = predicate.Bind(predicate.RuleMeanings(e, table)[0], table, predicate.Env{})
	}
	return err
}

func checkStatsColumns(list string, table *schema.Table) error {
	var seen []*schema.Column
	for _, path := range sqltext.SplitNames(list) {
		c, err := table.Lookup(path...)
		switch {
		case err != nil:
			return err
		case c.Partition:
			return fmt.Errorf("%s is a partition column, which needs no statistics: leave it out", c)
		case slices.Contains([]schema.Kind{schema.Boolean, schema.Binary, schema.Array, schema.Map}, c.Type.Kind):
			return fmt.Errorf("%s is a %s, which has no bounds in statistics: leave it out", c, c.Type)
		case slices.Contains(seen, c):
			return fmt.Errorf("%s is listed twice", c)
		}
		seen = append(seen, c)
	}
	return nil
}

// changeDataColumns are the columns that readers of the change data feed add to those of the table.
var changeDataColumns = []string{"_change_type", "_commit_version", "_commit_timestamp"}

// reservedColumn returns the last column that has one of these names, if the table has a change data feed.
func reservedColumn(m *action.Metadata) (name string) {
	if !m.Enabled(property.ChangeDataFeed) {
		return ""
	}
	if table, err := schema.Parse(m.SchemaString, nil, m.Configuration); err == nil {
		for _, f := range table.Fields {
			if slices.Contains(changeDataColumns, strings.ToLower(f.Name)) {
				name = f.Name
			}
		}
	}
	return name
}

// checkOwnMetadata checks the metadata in a commit.
func checkOwnMetadata(t *candidate) error {
	own := first[*action.Metadata](t.actions)
	if own == nil {
		return nil
	}
	err := checkNewValues(own, t.txn.Metadata)
	// A feature that only the caller implements may have properties, and restored metadata was written by others.
	names := slices.Collect(maps.Keys(feature.Supported(t.protocol)))
	foreign := slices.ContainsFunc(names, func(name string) bool {
		return !feature.IsKnown(name) || feature.BindsMetadata(name)
	})
	restored := takesOverFiles(t.operation)
	if err == nil && !restored {
		err = checkOwnProperties(own, t.txn.Metadata)
	}
	if err == nil && !foreign && !restored {
		err = checkNewKeys(own, t.txn.Metadata, property.CheckSpelling)
	}
	if err != nil {
		return &TransactionError{Action: own.Name(), Reason: err.Error()}
	}
	return nil
}

// checkAlterable rejects new metadata, or a new protocol, under a feature whose rules for them this library
// doesn't implement. A Committer also commits what the library itself has made, so the caller must name the feature.
func (c *Checker) checkAlterable(t *candidate) error {
	if !t.changesMetadata && first[*action.Protocol](t.actions) == nil {
		return nil
	}
	for _, name := range t.protocol.WriterFeatures {
		if feature.BindsMetadata(name) && !slices.Contains(c.o.Features, name) {
			return &TransactionError{Feature: name, Reason: "this library doesn't create or alter tables with table " +
				"feature " + name + ": use another engine, or name the feature in Options.Features if your program " +
				"honours it"}
		}
	}
	return nil
}

// checkStoredProperties rejects a commit if it would have to guess what the invalid value of a property means. A commit
// that corrects the value passes.
func checkStoredProperties(t *candidate) error {
	use := property.Writing
	if slices.ContainsFunc(t.actions, removesData) {
		use = property.Removing
	}
	if t.metadata == nil || len(t.metadata.Configuration) == 0 {
		return nil
	}
	if err := property.CheckFor(use, t.metadata.Configuration); err != nil {
		return &TransactionError{Reason: err.Error()}
	}
	return nil
}

func removesData(a action.Action) bool {
	r, ok := a.(*action.Remove)
	return ok && r.DataChange
}

// manifestFeature is the name in Options.Features by which a caller promises to write symlink manifests itself.
const manifestFeature = "symlinkFormatManifest"

// outdatesManifest reports whether the commit changes the files of a table whose writers must also list them in a
// manifest. Engines that read the manifest would go on seeing deleted rows, and miss new ones.
func (t *candidate) outdatesManifest() bool {
	return t.metadata.Enabled(property.SymlinkManifest) && !t.known[manifestFeature] &&
		slices.ContainsFunc(t.actions, isAddOrRemove)
}

// checkManifest rejects such a commit.
func checkManifest(t *candidate) error {
	if !t.outdatesManifest() {
		return nil
	}
	return &TransactionError{Feature: manifestFeature, Reason: "the table has a symlink manifest, which this library " +
		"doesn't update: set table property " + property.SymlinkManifest + " to false and run GENERATE after " +
		"writing, or name " + manifestFeature + " in Options.Features or Engine.Features if your program writes " +
		"the manifest"}
}
