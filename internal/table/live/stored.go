package live

import (
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/schema"
)

// Stored is what reading the rows of a table needs, and moving them to other files. It is immutable.
type Stored struct {
	Files  *datafile.Table
	Schema *schema.Table

	madeFor storedKey
}

// A storedKey is everything that a [Stored] depends on. Actions never change, so their pointers tell them apart.
type storedKey struct {
	protocol   *action.Protocol
	metadata   *action.Metadata
	clustering *action.DomainMetadata
	zone       *time.Location
}

// NewStored prepares reading the rows of a table.
func NewStored(p *action.Protocol, m *action.Metadata) (*Stored, error) {
	return newStored(storedKey{protocol: p, metadata: m}, nil)
}

func newStored(k storedKey, clusterBy [][]string) (*Stored, error) {
	m := k.metadata
	columns, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	o := datafile.TableOptions{Zone: k.zone, ClusterBy: clusterBy, Stored: true}
	files, err := datafile.NewTableWith(k.protocol, m, o)
	if err != nil {
		return nil, err
	}
	return &Stored{Files: files, Schema: columns, madeFor: k}, nil
}

// Stored is like [NewStored] for a session's time zone, and remembers its last result. Parsing the schema costs more
// than a lookup.
func (t *Table) Stored(p *action.Protocol, m *action.Metadata, zone *time.Location) (*Stored, error) {
	k := storedKey{protocol: p, metadata: m, clustering: t.Domains()[clusterby.Domain], zone: zone}
	if last := t.stored.Load(); last != nil && last.madeFor == k {
		return last, nil
	}
	stored, err := newStored(k, t.ClusterBy())
	if err == nil {
		t.stored.Store(stored)
	}
	return stored, err
}

// Stored is [Table.Stored] for the table's own time zone.
func (s *State) Stored(p *action.Protocol, m *action.Metadata) (*Stored, error) {
	return s.table.Stored(p, m, s.o.Zone)
}
