package live

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/rows"
)

// A rowCache keeps small data files, deletion vectors and indexes of keys in memory.
type rowCache struct {
	cache  *filecache.Cache
	store  logstore.Store   // the table's, with the cache in front of it
	inUse  atomic.Bool      // set by the first change, compaction or scan
	disk   *diskcache.Store // nil if there is none
	warned atomic.Bool      // see outgrown
}

// defaultDiskBytes is the default of Options.MaxDiskBytes.
const defaultDiskBytes = 10 << 30

// openDisk opens the folder for the log and for pages of data files, if the table is to have one. Other tables may
// share the folder, and have files with the same name, size and time.
func (s *State) openDisk(tableID string) (err error) {
	if logstore.IsLocal(s.log.Guarded()) || s.o.CacheDir == "" {
		return nil
	}
	o := diskcache.Options{Table: tableID, Bytes: cmp.Or(s.o.MaxDiskBytes, defaultDiskBytes), DataFiles: true}
	o.Logger = s.logger()
	s.rows.disk, err = diskcache.New(s.log.Guarded(), s.o.CacheDir, o)
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
		s.warn(fmt.Sprintf("Options.CacheDir can't be used, so the table makes more requests. Choose a directory "+
			"that the program may write to: %v", err))
		return nil
	}
	if err != nil {
		return fmt.Errorf("Options.CacheDir or MaxDiskBytes: %w", err)
	}
	s.rows.cache.Disk = s.rows.disk
	if caching.Limit(s.log.Guarded()) == 0 { // otherwise the program has given the log a cache of its own
		s.log.SharedState().Disk.Store(new(logstore.Store(s.rows.disk)))
	}
	return nil
}

func (s *State) logger() *slog.Logger {
	return labels.Logger(s.reporter.table.Output(), s.o.Commit.Table, s.Head().Metadata)
}

func (s *State) warn(text string) { s.logger().Warn("deltaskip: " + text) }

func (r *rowCache) close() {
	r.cache.Clear()
	if r.disk != nil {
		_ = r.disk.Close() // it only closes a folder
	}
}

// outgrown says once that the keys of the table no longer fit into memory, unless the table has the remedy already. It
// is no error, so it is not for OnError.
func (s *State) outgrown() {
	head := s.Head()
	stored, err := s.Stored(head.Protocol, head.Metadata)
	if err == nil && len(declared.Keys(stored.Schema)) == 0 && !s.rows.warned.Swap(true) {
		s.warn("the keys of the table don't fit in Options.MaxCacheBytes or the SharedLimit, so each change and " +
			"lookup by key reads whole columns. Set the table property deltaskip.keys to the key columns, and " +
			"compact the table, or raise the limit")
	}
}

func (s *State) source(store logstore.Store) rows.Source {
	return rows.Source{Table: store, Roots: s.o.Commit.Roots, Limits: s.o.Commit.Limits}
}

// Uncached returns a source that opens files in the store itself. The cache would hide that a vacuum has deleted one.
func (s *State) Uncached() rows.Source { return s.source(s.log.Guarded()) }

// SourceForAppends returns the source whose store gets appended files. A program that only appends never reads them
// again, so they bypass the cache.
func (s *State) SourceForAppends() rows.Source {
	if s.rows.inUse.Load() {
		return s.table.Source
	}
	return s.Uncached()
}

// rules remembers the last result of [State.Rules].
type rules struct {
	mu         sync.Mutex
	table      *datafile.Table // made for the next two fields
	definition retry.Definition
	clusterBy  [][]string
}

// Rules returns what writing new rows needs, except for identity values: see [Table.Inserting].
func (s *State) Rules(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
	definition := retry.Definition{Protocol: p, Metadata: m}
	clusterBy := s.table.ClusterBy()
	r := &s.rules
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.table == nil || !r.definition.Same(definition) || !reflect.DeepEqual(r.clusterBy, clusterBy) {
		o := datafile.TableOptions{Zone: s.o.Zone, ClusterBy: clusterBy, Identities: noIdentities}
		table, err := datafile.NewTableWith(p, m, o)
		if err != nil {
			return nil, err
		}
		r.table = table
		r.clusterBy = clusterBy
	}
	r.definition = definition
	return r.table, nil
}
