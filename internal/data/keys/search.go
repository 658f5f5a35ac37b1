package keys

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Match is a row of a data file that has one of the keys.
type Match struct {
	Row int64 // physical position in the file
	Key int32 // number in the Set
}

// Positions returns the rows of some matches.
func Positions(matches []Match) *deletionvector.Vector {
	positions := make([]int64, len(matches))
	for i, m := range matches {
		positions[i] = m.Row
	}
	return deletionvector.Of(positions...)
}

// SearchOptions describe the table that is searched.
type SearchOptions struct {
	TableID string
	Schema  *schema.Table
	Source  rows.Source
	Rows    rows.Options
	Cache   *filecache.Cache // nil means that files are read each time
	// IndexLate builds the index of a file only when searches without it have cost about as much as building it does.
	IndexLate bool
	// ReadsRows says that the caller goes on to read the rows. The search then also gets the page indexes for that.
	ReadsRows bool
	// ReadsAllColumns says that it reads all columns of them. The search may then get their pages too.
	ReadsAllColumns bool
	// AwaitsOpens makes the search wait for memory before it opens a file: see [filecache.AwaitOpen].
	AwaitsOpens bool
}

// A Search finds the rows of data files that have a key of a [Set]. It is safe for concurrent use.
type Search struct {
	Predicate predicate.Expr // of the set

	set     *Set
	o       SearchOptions
	variant string // distinguishes the indexes of a file that are for other columns, types or zones

	eagerRows atomic.Int64 // how many more rows may be indexed at first sight
	// partitions and stored are the columns of the set that have bounds.
	partitions, stored []int

	// These are made on first use: a search by indexes needs no compiled predicate, and other searches no index.
	matcher  func() (*rows.Matcher, error)
	ownIndex func() *Index
}

// NewSearch prepares a search for the keys of a complete set.
func NewSearch(set *Set, o SearchOptions) *Search {
	s := &Search{Predicate: set.Predicate(), set: set, o: o, variant: o.TableID, ownIndex: sync.OnceValue(set.index)}
	s.partitions, s.stored = set.boundedColumns()
	for _, c := range set.columns {
		s.variant += fmt.Sprintf(" %q %d %s %d", c.Physical, c.Field.ID, c.Type, c.Field.Char)
		if zone := o.Rows.Zone; zone != nil && c.Type.Kind == schema.Timestamp {
			// The zone decides what partition values and old timestamps mean. Fixed zones may share a name.
			s.variant += fmt.Sprint(" ", zone, time.Unix(0, 0).In(zone))
		}
	}
	if o.Cache != nil {
		o.Cache.NoteSearch(set.columns)
	}
	s.eagerRows.Store(s.mostEagerRows())
	s.matcher = sync.OnceValues(s.compile)
	return s
}

// compile compiles the predicate, for dictionaries.
func (s *Search) compile() (*rows.Matcher, error) {
	bound, err := predicate.Bind(s.Predicate, s.o.Schema, predicate.Env{})
	if err != nil {
		return nil, err
	}
	reads, options := []*predicate.Predicate{bound}, s.o.Rows
	options.Program, err = vectorized.Compile(reads, vectorized.Options{Verdicts: true, Workers: 1})
	if err != nil {
		return nil, err
	}
	return rows.Compile(reads, options)
}

// Live returns the rows of a file that have one of the keys and aren't deleted, in ascending order. If there are
// any, it also returns the number of rows in the file's footer.
func (s *Search) Live(ctx context.Context, add *action.Add) (matches []Match, fileRows int64, err error) {
	if s.excludes(add) {
		return nil, 0, nil
	}
	var deleted *deletionvector.Vector
	var unreadable error // only matters if the file has a key
	readVector := func() {
		unreadable = leaf.Guard(func() (err error) {
			deleted, err = s.o.Source.Vector(ctx, add.DeletionVector, -1)
			return err
		})
	}
	// If the search is likely to take a round trip and to find something, the vector is read meanwhile.
	early := add.DeletionVector != nil && add.Size >= largeFileBytes && !s.local() && s.keptIndex(ctx, add) == nil
	var reading sync.WaitGroup
	if early {
		reading.Go(readVector)
	}
	matches, fileRows, err = s.find(ctx, add)
	reading.Wait()
	if err != nil || len(matches) == 0 {
		return nil, 0, err
	}
	if !early {
		readVector()
	}
	if unreadable != nil {
		return nil, 0, unreadable
	}
	if deleted.Cardinality() > 0 {
		matches = slices.DeleteFunc(matches, func(m Match) bool { return deleted.Contains(m.Row) })
	}
	return matches, fileRows, nil
}

const largeFileBytes = 16 << 20

// Few reports whether some rows are so few that reading their pages is cheaper than reading the file. nil means all.
func Few(add *action.Add, among *deletionvector.Vector) bool {
	records, _ := colstats.Statistics(add.Stats).NumRecords()
	return among != nil && among.Cardinality() <= datacolumn.MaxSparse(records)
}

// All is like Live, but ignores the file's deletion vector.
func (s *Search) All(ctx context.Context, add *action.Add) ([]Match, error) {
	if s.excludes(add) {
		return nil, nil
	}
	matches, _, err := s.find(ctx, add)
	return matches, err
}

// find searches a file. Any number of calls may run at once: the table's budget limits their memory.
func (s *Search) find(ctx context.Context, add *action.Add) (matches []Match, fileRows int64, err error) {
	x := s.keptIndex(ctx, add)
	if x != nil {
		var certain bool
		if matches, certain = x.join(s.ownIndex()); certain {
			return matches, int64(len(x.heads)), nil
		}
	}
	err = s.withKeys(ctx, add, func(p *keyFile) (err error) {
		fileRows = p.file.Rows
		if x != nil {
			matches, err = p.compareAmong(ctx, Positions(matches)) // only their hashes are equal so far
		} else {
			matches, err = p.search(ctx)
		}
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return matches, fileRows, nil
}

// search compares the keys in the pages whose bounds include one. If these are much of the file, it first tries to
// find the rows by a new index, or by dictionaries.
func (p *keyFile) search(ctx context.Context) ([]Match, error) {
	candidates, err := p.candidates(ctx)
	if err != nil {
		return nil, err
	}
	if p.isSparse(datacolumn.CountRows(candidates)) {
		return p.compare(ctx, candidates, true)
	}
	if x := p.index(ctx); x != nil {
		matches, certain := x.join(p.ownIndex())
		if certain {
			return matches, nil
		}
		return p.compareAmong(ctx, Positions(matches))
	}
	// In a distant file, comparing the keys after the filter would take another round trip.
	if p.few() && p.file.Near() {
		if among, err := p.filter(ctx); err == nil { // otherwise, the keys themselves decide
			return p.compareAmong(ctx, among)
		}
	}
	return p.compare(ctx, candidates, false)
}

func (p *keyFile) compareAmong(ctx context.Context, among *deletionvector.Vector) ([]Match, error) {
	return p.compare(ctx, p.file.GroupsOf(datacolumn.RunsOf(among)), p.isSparse(among.Cardinality()))
}

// few reports whether the predicate lists so few keys that evaluating it is faster than hashing every row.
func (s *Search) few() bool { return s.set.Len() <= maxKeyGroups }

// filter returns the rows that match the predicate. For most files it reads only dictionaries.
func (p *keyFile) filter(ctx context.Context) (*deletionvector.Vector, error) {
	matcher, err := p.matcher()
	if err != nil {
		return nil, err
	}
	const columnBytes = 4 << 20 // a dictionary and a page, before and after decoding
	lease, err := p.o.Cache.Work().Reserve(ctx, budget.Lookup, min(p.opened.Data.Size(), columnBytes))
	if err != nil {
		return nil, err
	}
	defer lease.Release()
	search, err := matcher.Search(p.opened)
	if err != nil {
		return nil, err
	}
	defer search.Close()
	var positions []int64
	for _, selected := range search.Candidates {
		if err := search.Filter(ctx, selected, nil); err != nil {
			return nil, err
		}
		for i := range colstats.EachSet(selected.Rows) {
			positions = append(positions, selected.First+int64(i))
		}
	}
	return deletionvector.Of(positions...), nil
}

// These limit the rows that a search indexes at first sight. So a single search in a large table doesn't fill the
// cache, and the next one indexes the rest.
const (
	maxEagerRows      = 4 << 20
	maxFirstEagerRows = 1 << 19
)

// mostEagerRows returns how many rows the search may index at first sight. Many programs search only once, so the first
// search of a cache indexes less. Only a few keys suggest a service, whose next call should take no round trip.
func (s *Search) mostEagerRows() int64 {
	switch {
	case s.o.Cache == nil || s.o.IndexLate:
		return 0
	case !s.o.Cache.FirstUse(s.variant):
		return maxEagerRows
	case s.local():
		return 0
	case s.few():
		return maxEagerRows
	}
	return maxFirstEagerRows
}

// local reports whether reading a file again takes no round trip.
func (s *Search) local() bool { return logstore.IsLocal(s.o.Source.Table) }

// searchesBeforeIndex returns how often a file with the given number of rows is searched without an index.
func (s *Search) searchesBeforeIndex(records int64) int {
	switch {
	case s.eagerRows.Add(-records) >= 0:
		return 0
	case s.o.IndexLate && s.local() && s.few():
		return 5 // the filter takes a sixth of the time
	}
	return 1 // a search reads and hashes the same rows
}

// indexVariant returns the name of a file's index in the cache. It returns false if the file can have none.
func (s *Search) indexVariant(add *action.Add) (variant string, ok bool) {
	switch {
	case s.o.Cache == nil:
		return "", false
	case filename.Unique(add.Path):
		return s.variant, true
	}
	// The name may have been used for other contents. Only a size and a time that are both known tell them apart.
	identified := add.Size != 0 && add.ModificationTime != 0
	return fmt.Sprintf("%s %d %d", s.variant, add.Size, add.ModificationTime), identified
}

// keptIndex returns the index of a file, or nil if the cache has none.
func (s *Search) keptIndex(ctx context.Context, add *action.Add) (x *Index) {
	if variant, ok := s.indexVariant(add); ok {
		x, _ = s.o.Cache.Index(s.o.Cache.NameFor(ctx, add.Path), variant).(*Index)
	}
	return x
}

// index returns the index of the file, and builds it if the cache has room. It returns nil if there is none. Errors are
// left to the search that follows, which reads less and may not need the part that failed.
func (p *keyFile) index(ctx context.Context) *Index {
	variant, ok := p.indexVariant(p.add)
	if x := p.keptIndex(ctx, p.add); x != nil || !ok || p.file.Rows > math.MaxInt32 {
		return x
	}
	after := p.searchesBeforeIndex(p.file.Rows)
	name := p.o.Cache.NameFor(ctx, p.add.Path)
	x, _ := p.o.Cache.BuildIndex(ctx, name, variant, p.file.Rows*p.set.bytesPerRow(), after, func() any {
		x, err := p.readIndex(ctx)
		if err != nil {
			filecache.Doubt(ctx, p.o.Source.Table, p.opened.Data, err)
			return nil
		}
		return x
	}).(*Index)
	return x
}
