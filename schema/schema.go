package schema

import "sync"

// A Kind is the outermost shape of a [Type].
type Kind uint8

// The kinds of Delta types. The zero Kind is Invalid.
const (
	Invalid Kind = iota
	Boolean
	Byte    // 8-bit signed
	Short   // 16-bit signed
	Integer // 32-bit signed
	Long    // 64-bit signed
	Float   // IEEE 754 binary32
	Double  // IEEE 754 binary64
	Decimal // Precision is up to 38 digits; Scale is how many of them follow the point
	String
	Binary
	Date         // days since 1970-01-01
	Timestamp    // an instant, microseconds since 1970-01-01T00:00:00Z
	TimestampNTZ // a wall clock reading, in microseconds since 1970-01-01T00:00:00
	Void
	Variant
	Interval
	Struct
	Array
	Map
	Unknown // a type that this version does not know; its bounds are never usable
)

// Container reports whether k is Struct, Array or Map.
func (k Kind) Container() bool { return k == Struct || k == Array || k == Map }

// A Type is a Delta data type. The operator == compares types, but for nested types it compares identity; see
// [Type.Equal].
type Type struct {
	Kind      Kind
	Precision uint8  // Decimal only, 1 to 38
	Scale     uint8  // Decimal only, 0 to Precision
	Collation string // String only; empty means UTF8_BINARY, the only collation whose bounds are usable
	Nested    *Nested
}

// Nested has the properties that only Struct, Array, Map, Interval and Unknown types have.
type Nested struct {
	Fields []*Field // Struct
	Key    Type     // Map
	Elem   Type     // Array and Map
	// ElemNotNull is set if the elements of an Array or the values of a Map are declared to be never NULL.
	ElemNotNull bool
	Name        string // Interval and Unknown: name of the type as the schema spells it
	// KeyLength and ElemLength are n if keys or elements are declared as char(n) or varchar(n), otherwise 0.
	KeyLength, ElemLength int
	// SQLType is the type in which data files hold an Unknown type that is user-defined, such as a vector of Spark ML.
	// It is Invalid for all other types.
	SQLType Type

	keyIsChar, elemIsChar bool // the lengths are those of char(n), not of varchar(n)

	source any // of a user-defined type: its parsed JSON, so that [Format] can write it again
}

// A Field is one member of a struct or of the root of the table.
type Field struct {
	Name         string // logical name
	PhysicalName string // key in statistics, partition values and parquet columns; equal to Name without column mapping
	ID           int    // delta.columnMapping.id; 0 if absent
	Type         Type
	Nullable     bool
	Char         int // n of char(n), otherwise 0; such values are padded when they are read
	Varchar      int // n of varchar(n), otherwise 0
	TypeChanges  []TypeChange
	Metadata     map[string]any // parsed JSON; numbers are json.Number
}

// MaxLength returns n if the field is declared as char(n) or varchar(n), otherwise 0.
func (f *Field) MaxLength() int { return max(f.Char, f.Varchar) }

// A TypeChange records one step of type widening (Delta protocol, "Type Widening").
type TypeChange struct {
	From, To Type
	Path     string // "", "key", "element", …: the part of a nested type that changed
	Version  int64  // tableVersion, which only older writers write; -1 if absent
}

// A Table has what is needed from the metaData action to bind predicates and to read statistics.
type Table struct {
	Fields           []*Field
	PartitionColumns []string          // logical names, in the order of metaData
	Configuration    map[string]string // metaData.configuration
	// StringPrefixLength is the shortest length, in characters, at which a string bound may be truncated. It is
	// delta.dataSkippingStringPrefixLength, but at most 32.
	StringPrefixLength int

	mu      sync.Mutex                      // guards the maps
	byName  map[*Column]map[string][]*Field // the fields of each parent, by their folded names
	columns map[columnKey]*Column
}

// A Column is a field found by its path from the root. A Table has one *Column per path, so columns can be compared by
// pointer.
type Column struct {
	Path      []string // logical names as the schema spells them
	Physical  []string // physical names: the keys in statistics
	Type      Type
	Field     *Field
	Partition bool // partition columns are always at the root
	Nullable  bool // false only if the field and all its parents are declared NOT NULL
}
