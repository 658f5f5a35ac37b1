package action

import (
	"maps"
	"strconv"
	"strings"
)

// An Action is one of the pointer types of this package. No other package can implement it. Actions that later versions
// of the protocol add are read as [Unknown].
type Action interface {
	// Name is the action's key in a commit file, such as "add".
	Name() string
	decode(*decoder)
	encode(*encoder)
	rest() *Rest
}

// A Field is a member of a JSON object, kept as JSON text.
type Field struct {
	Name  string
	Value []byte // valid JSON; it is written without its line breaks
}

// Rest holds the members of an action that this package does not know, so that they can be written back.
type Rest struct {
	Fields   []Field // members of the action
	Siblings []Field // members beside the action, in the object around it
}

func (r *Rest) rest() *Rest { return r }

// An Add adds a logical file to the table, or replaces what the table knows about it.
type Add struct {
	// Path is spelled as in the log: a percent-encoded URI, relative to the table root or absolute.
	Path             string
	PartitionValues  map[string]*string // by physical column name; nil is NULL
	Size             int64              // bytes
	ModificationTime int64              // milliseconds since 1970-01-01T00:00:00Z
	// DataChange is false if the commit only rearranges rows. It is true if the writer omitted the field.
	DataChange bool
	// Stats is JSON text, or empty. A column's bounds exclude the file only if the text also has numRecords and the
	// column's null count. One bound is enough, except that a decimal's minimum needs its maximum. For numbers,
	// strings, dates and timestamps, a null count of 0 needs a bound beside it. This text has everything:
	//
	//	{"numRecords":9,"minValues":{"id":1},"maxValues":{"id":9},"nullCount":{"id":0}}
	Stats                   string
	Tags                    map[string]*string
	DeletionVector          *DeletionVector
	BaseRowID               *int64
	DefaultRowCommitVersion *int64
	ClusteringProvider      *string
	Rest
}

// A Remove removes a logical file from the table. In a snapshot it is a tombstone.
type Remove struct {
	Path                    string             // as [Add.Path]
	DeletionTimestamp       *int64             // milliseconds since 1970-01-01T00:00:00Z
	DataChange              bool               // as [Add.DataChange]
	ExtendedFileMetadata    *bool              // PartitionValues and Size are present
	PartitionValues         map[string]*string // nil if absent
	Size                    *int64             // bytes
	Stats                   string             // JSON text; empty if there is none
	Tags                    map[string]*string
	DeletionVector          *DeletionVector
	BaseRowID               *int64
	DefaultRowCommitVersion *int64
	Rest
}

// A CDC refers to a change data file, which has the rows that a commit changed.
type CDC struct {
	Path            string             // as [Add.Path]
	PartitionValues map[string]*string // as [Add.PartitionValues]
	Size            int64              // bytes
	DataChange      bool               // always false, but kept as read
	Tags            map[string]*string
	Rest
}

// A Key identifies a logical file: a data file together with its deletion vector. Keys are comparable.
type Key struct {
	Path string // as the log spells it; package deltalog explains when two spellings name one file
	DV   string // [DeletionVector.UniqueID]; empty without a deletion vector
}

// Key returns the identity of the file.
func (a *Add) Key() Key { return Key{Path: a.Path, DV: a.DeletionVector.UniqueID()} }

// Removal returns the action that removes the file. at is the time of the removal in milliseconds since 1970. Pass the
// current time, because the retention of the file counts from it. nil leaves it out.
//
// The result lacks the tags that begin with "deltaskip.". They contain keys of rows, which must not outlive the file in
// the log, and they are only ever read from adds.
func (a *Add) Removal(at *int64, dataChange bool) *Remove {
	size, extended := a.Size, true
	return &Remove{
		Path: a.Path, DeletionTimestamp: at, DataChange: dataChange, ExtendedFileMetadata: &extended,
		PartitionValues: a.PartitionValues, Size: &size, Tags: foreignTags(a.Tags), DeletionVector: a.DeletionVector,
		BaseRowID: a.BaseRowID, DefaultRowCommitVersion: a.DefaultRowCommitVersion,
	}
}

// foreignTags returns the tags of other engines, or nil if there are none.
func foreignTags(tags map[string]*string) map[string]*string {
	foreign := maps.Clone(tags)
	maps.DeleteFunc(foreign, func(name string, _ *string) bool { return strings.HasPrefix(name, "deltaskip.") })
	if len(foreign) == 0 {
		return nil
	}
	return foreign
}

// Key returns the identity of the file.
func (r *Remove) Key() Key { return Key{Path: r.Path, DV: r.DeletionVector.UniqueID()} }

// A DeletionVector describes where the deleted rows of a file are stored. Its JSON is that of the protocol, without
// Fields. Source: Delta protocol, "Deletion Vector Descriptor Schema".
type DeletionVector struct {
	StorageType string `json:"storageType"` // "u": relative path from a UUID, "p": absolute path, "i": inline
	// PathOrInlineDV is an optional prefix and a UUID in Base85 for "u", a URI for "p", the vector in Base85 for "i".
	PathOrInlineDV string  `json:"pathOrInlineDv"`
	Offset         *int32  `json:"offset,omitempty"` // in bytes from the start of the file; absent for inline vectors
	SizeInBytes    int32   `json:"sizeInBytes"`      // size of the vector; for inline vectors, before Base85 encoding
	Cardinality    int64   `json:"cardinality"`      // number of deleted rows
	Fields         []Field `json:"-"`
}

// UniqueID returns the id that the protocol defines for the contents of the vector ("Derived Fields"). It is empty for
// a nil descriptor.
func (d *DeletionVector) UniqueID() string {
	switch {
	case d == nil:
		return ""
	case d.Offset == nil:
		return d.StorageType + d.PathOrInlineDV
	}
	return d.StorageType + d.PathOrInlineDV + "@" + strconv.Itoa(int(*d.Offset))
}

// Metadata has the schema, partitioning and configuration of the table from its version on.
type Metadata struct {
	ID               string
	TableName        *string
	Description      *string
	Format           Format
	SchemaString     string // JSON text; empty if absent, as in some old tables
	PartitionColumns []string
	Configuration    map[string]string
	CreatedTime      *int64 // milliseconds since 1970-01-01T00:00:00Z
	Rest
}

// Enabled reports whether a boolean table property is true, in any letter case, as in Spark. It returns false for nil
// metadata.
func (m *Metadata) Enabled(property string) bool {
	if m == nil {
		return false
	}
	value, set := m.Configuration[property]
	if !set && property == "delta.enableChangeDataFeed" {
		value = m.Configuration["delta.enableChangeDataCapture"] // its earlier name, which Spark still reads
	}
	return strings.EqualFold(value, "true")
}

// A Format is the encoding of data files. Only "parquet" without options is in use.
type Format struct {
	Provider string
	Options  map[string]string
	Fields   []Field
}

// A Protocol lists what a client must support to read or write the table.
type Protocol struct {
	MinReaderVersion int
	MinWriterVersion int
	ReaderFeatures   []string // nil if absent: reader versions below 3
	WriterFeatures   []string // nil if absent: writer versions below 7
	Rest
}

// A Txn records the progress of an application, so that the application can make its writes idempotent.
// The table keeps only the last Version of each AppID, and takes all lower ones for committed. So each concurrent
// client needs its own AppID, and may have only one write in flight.
type Txn struct {
	AppID       string
	Version     int64
	LastUpdated *int64 // milliseconds since 1970-01-01T00:00:00Z
	// After is a condition of the commit, and is not written to the log: the application's last Version in the table
	// must be this one, or absent if After is negative. Otherwise the commit is a conflict. Set it if Version is a
	// position in a stream, where two runs may cut their batches differently. nil accepts any smaller Version.
	After *int64
	Rest
}

// DomainMetadata sets the configuration of a metadata domain, or removes the domain.
type DomainMetadata struct {
	Domain        string
	Configuration string
	Removed       bool
	Rest
}

// A Sidecar refers to a file that has some of the file actions of a V2 checkpoint.
type Sidecar struct {
	Path             string // a URI relative to _delta_log/_sidecars, usually only a file name
	SizeInBytes      int64
	ModificationTime int64 // milliseconds since 1970-01-01T00:00:00Z
	Tags             map[string]*string
	Rest
}

// CheckpointMetadata has the version that a V2 checkpoint describes.
type CheckpointMetadata struct {
	Version int64
	Tags    map[string]*string
	Rest
}

// Unknown is an action for which this package has no type. The protocol guarantees that clients may ignore it.
type Unknown struct {
	Key  string
	Text []byte // as [Field.Value]
	Rest
}

func (*Add) Name() string                { return "add" }
func (*Remove) Name() string             { return "remove" }
func (*CDC) Name() string                { return "cdc" }
func (*Metadata) Name() string           { return "metaData" }
func (*Protocol) Name() string           { return "protocol" }
func (*Txn) Name() string                { return "txn" }
func (*DomainMetadata) Name() string     { return "domainMetadata" }
func (*CommitInfo) Name() string         { return "commitInfo" }
func (*Sidecar) Name() string            { return "sidecar" }
func (*CheckpointMetadata) Name() string { return "checkpointMetadata" }
func (u *Unknown) Name() string          { return u.Key }

// blank returns an empty action of the named type, with the defaults of absent fields. It returns nil for an unknown
// name.
func blank(name string) Action {
	switch name {
	case "add":
		return &Add{DataChange: true}
	case "remove":
		return &Remove{DataChange: true}
	case "cdc":
		return &CDC{}
	case "metaData":
		return &Metadata{}
	case "protocol":
		return &Protocol{}
	case "txn":
		return &Txn{}
	case "domainMetadata":
		return &DomainMetadata{}
	case "commitInfo":
		return &CommitInfo{}
	case "sidecar":
		return &Sidecar{}
	case "checkpointMetadata":
		return &CheckpointMetadata{}
	}
	return nil
}
