package live

import (
	"fmt"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/schema"
)

// warnOfProperties logs each mistake in the table's properties for deltaskip. Other engines and earlier releases store
// them without a check. Nothing has failed, so the warnings are not for OnError.
func (s *State) warnOfProperties(m *action.Metadata) {
	for _, key := range slices.Sorted(maps.Keys(m.Configuration)) {
		err := property.CheckOwn(key, m.Configuration[key])
		if key == declared.Property {
			err = checkDeclaredKey(m)
		}
		if err != nil {
			logger := labels.Logger(s.reporter.table.Output(), s.o.Commit.Table, m)
			logger.Warn(fmt.Sprint("deltaskip: a property has no effect, so correct or unset it: ", err))
		}
	}
}

func checkDeclaredKey(m *action.Metadata) error {
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil // the calls that need the schema report that
	}
	if _, err := declared.Parse(table); err != nil {
		return fmt.Errorf("table property %s: %w", declared.Property, err)
	}
	return nil
}
