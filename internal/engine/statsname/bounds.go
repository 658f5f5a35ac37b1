package statsname

import "github.com/deltaskip/deltaskip/schema"

// ExpectsBounds reports whether writers log bounds for a data column whenever they have looked at its values. A null
// count of 0 without a bound is then in doubt: delta-rs 1.8.0 logs it for a column without Parquet statistics.
//
// For the other types, Spark logs true counts without bounds, and the log doesn't show the difference.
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
