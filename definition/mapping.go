package definition

import (
	"strconv"
	"strings"
	"uuid"

	"github.com/deltaskip/deltaskip/schema"
)

// These are the keys of column mapping in the metadata of fields, and the property with the greatest id.
const (
	fieldID      = "delta.columnMapping.id"
	physicalName = "delta.columnMapping.physicalName"
	maxColumnID  = "delta.columnMapping.maxColumnId"
)

// mapColumns gives ids and physical names to the fields that are new, and updates the greatest id in the table's
// properties. If the table has no column mapping, new fields lose what another table's mapping said.
func mapColumns(fields []*schema.Field, configuration map[string]string, greatest int) error {
	switch mode := configuration[mappingMode]; strings.ToLower(mode) {
	case "", "none":
		walk(fields, func(f *schema.Field) { f.PhysicalName, f.ID = f.Name, 0 })
		return nil
	case "name", "id":
	default:
		return invalid("property %s is %q, which is not none, name or id", mappingMode, mode)
	}
	number(fields, configuration, greatest, func(*schema.Field) string { return "col-" + uuid.NewV4().String() })
	return nil
}

// number gives fields the ids after greatest, and physical names.
func number(fields []*schema.Field, configuration map[string]string, greatest int, name func(*schema.Field) string) {
	walk(fields, func(f *schema.Field) {
		greatest++
		f.ID, f.PhysicalName = greatest, name(f)
		if f.Metadata == nil {
			f.Metadata = map[string]any{}
		}
		f.Metadata[fieldID], f.Metadata[physicalName] = f.ID, f.PhysicalName
	})
	configuration[maxColumnID] = strconv.Itoa(greatest)
}

// walk calls f for all fields, including those inside other types.
func walk(fields []*schema.Field, f func(*schema.Field)) {
	for _, field := range fields {
		f(field)
		walk(fieldsWithin(field.Type), f)
	}
}
