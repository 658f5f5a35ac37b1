package statsname

import "github.com/deltaskip/deltaskip/schema"

// ExpectsBounds reports whether writers log bounds for a data column whenever they have looked at its values. For the
// other types, Spark logs only null counts.
func ExpectsBounds(c *schema.Column) bool {
	switch c.Type.Kind {
	case schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double, schema.Decimal,
		schema.Date, schema.Timestamp, schema.TimestampNTZ:
		return true
	case schema.String:
		return c.Type.Collation == ""
	}
	return false
}
