package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/params"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Query chooses rows and columns.
type Query = params.Query

// A Version is the version of a table that is read. The caller has chosen it, so [Open] and [Count] ignore
// Query.Version and Query.Time.
type Version struct {
	Number   int64
	Protocol *action.Protocol
	Metadata *action.Metadata
	// Files returns the files in which a predicate may be TRUE. It is called once, by the goroutine that calls Open or
	// Count, unless the version is from [Shared]. The predicate covers all rows that the scan reads.
	Files func(ctx context.Context, where predicate.Expr) ([]File, error)
	// FileCount returns the number of the version's files for [Stats], or 0 if it is unknown. It is called after Files,
	// and may be nil.
	FileCount func() int64

	Source rows.Source
	Env    predicate.Env
	Zone   *time.Location   // of the table's writers, as in [rows.Options]; nil means Env.Zone
	Cache  *filecache.Cache // of an open table, and in front of Source; nil means that the scan has its own
	// TellsPlaces makes the batches [lookup.Placed].
	TellsPlaces bool
	// Crowded makes a lookup in a version from [Shared] wait for others, however few are in flight.
	Crowded bool

	stored  func(*action.Protocol, *action.Metadata) (*live.Stored, error) // nil means [live.NewStored]
	lookups *lookup.Queue                                                  // see [Shared]; may be nil
	// parts visits the result of Files, without holding all of it; may be nil.
	parts func(ctx context.Context, where predicate.Expr, visit live.PartVisitor) error
	// sift passes the result of Files through a sieve; may be nil.
	sift func(ctx context.Context, reads []conflict.Read, sieve fileindex.Sieve) error
}

// eachPart visits the files in which a predicate may be TRUE.
func (v Version) eachPart(ctx context.Context, where predicate.Expr, visit live.PartVisitor) error {
	if v.parts != nil {
		return v.parts(ctx, where, visit)
	}
	files, err := v.Files(ctx, where)
	if err != nil {
		return err
	}
	return visit(files, true)
}

// A File is a data file in which rows may match.
type File = params.File

// A plan is a query that is bound to a version.
type plan struct {
	Query
	version Version
	table   *datafile.Table
	schema  *arrow.Schema    // of the result; it has no columns if rows are only counted
	where   predicate.Expr   // Query.Where, and the predicate that covers Query.Keys
	files   []File           // set by findFiles; nil while a group of lookups does the work
	arrays  *leaf.Allocators // replaces Query.Allocator; reuseMemory lets it reuse buffers during the run

	// filter returns the matcher of Query.Where, and is nil without one. It compiles a list of keys late, because most
	// files are searched by keys instead.
	filter     func() (*rows.Matcher, error)
	everyRow   *rows.Matcher // for rows that are known to match
	keys       *keys.Search  // nil unless Query.Keys or Query.Where lists keys
	keysDecide bool          // all rows that keys finds match Query.Where
	readsData  bool          // Query.Where has a column that isn't a partition column
	onlyCounts bool

	mayShare bool         // the query could share the work of other lookups
	call     *lookup.Call // nil unless it does
}

// newPlan checks a query, and finds its files, unless it leaves that to a group of lookups.
func newPlan(ctx context.Context, v Version, q Query, onlyCounts bool) (p *plan, err error) {
	if q.Limit < 0 || q.Workers < 0 {
		return nil, fmt.Errorf("a negative Limit (%d) or Workers (%d): use 0 for the default", q.Limit, q.Workers)
	}
	if onlyCounts || q.Ordered || q.Allocator != nil { // a group of lookups would ignore these
		v.lookups = nil
	}
	q.Workers = cmp.Or(q.Workers, runtime.GOMAXPROCS(0))
	mem := zeroed.Allocator(q.Allocator)
	arrays := &leaf.Allocators{Allocator: mem, Reused: mem}
	q.Allocator = arrays
	v.Zone = cmp.Or(v.Zone, v.Env.Zone)
	if v.Cache == nil {
		v.Cache = filecache.New(budget.New(0, 0).Rows)
		v.Source.Table = v.Cache.Store(v.Source.Table)
	}
	p = &plan{Query: q, version: v, arrays: arrays, onlyCounts: onlyCounts}
	if v.stored == nil {
		v.stored = live.NewStored
	}
	stored, err := v.stored(v.Protocol, v.Metadata)
	if err != nil {
		return nil, err
	}
	p.table = stored.Files
	table := stored.Schema
	if err := p.chooseColumns(table); err != nil {
		return nil, err
	}
	if onlyCounts {
		p.Columns = []string{}
		p.schema = arrow.NewSchema(nil, nil)
	}
	if err := p.compile(table); err != nil {
		return nil, fmt.Errorf("the predicate %.500q: %w", q.Where, err)
	}
	if q.Keys != nil {
		if err := p.searchGivenKeys(table); err != nil {
			return nil, fmt.Errorf("the keys: %w", err)
		}
		p.where = predicate.AllOf(p.where, p.keys.Predicate)
	}
	if p.call != nil || onlyCounts { // these find their files later
		return p, nil
	}
	return p, p.findFiles(ctx)
}

var errEnoughFiles = errors.New("the scan has enough files for its limit")

// findFiles sets p.files. A scan with a limit stops a selection of several parts once it has enough files. The log's
// numbers of rows may be false, so a file with matches counts as only one row.
func (p *plan) findFiles(ctx context.Context) error {
	var withMatches int64
	err := p.version.eachPart(ctx, p.where, func(part []File, first bool) error {
		if first {
			withMatches = 0
			p.files = nil
		}
		if p.Limit > 0 && withMatches >= p.Limit {
			return errEnoughFiles
		}
		p.files = append(p.files, part...) // a copy, because the plan reorders and removes files
		for i := 0; i < len(part) && withMatches < p.Limit; i++ {
			if matches, _ := p.loggedMatches(part[i]); matches > 0 {
				withMatches++
			}
		}
		return nil
	})
	if errors.Is(err, errEnoughFiles) {
		p.version.FileCount = nil // the other files were not skipped by their statistics
		return nil
	}
	return err
}

// chooseColumns sets the schema of the result.
func (p *plan) chooseColumns(table *schema.Table) error {
	all := p.table.ArrowSchema()
	if len(p.Columns) == 0 {
		p.schema, p.Columns = all, nil
		return nil
	}
	p.Columns = slices.Clone(p.Columns)
	fields := make([]arrow.Field, len(p.Columns))
	for i, name := range p.Columns {
		c, err := table.Lookup(name)
		if err != nil {
			return err
		}
		found, ok := all.FieldsByName(c.Field.Name)
		if !ok {
			return fmt.Errorf("column %s has type %s, which Arrow lacks", c, c.Type)
		}
		fields[i] = found[0]
	}
	p.schema = arrow.NewSchema(fields, nil)
	return nil
}

func (p *plan) rowOptions() rows.Options {
	return rows.Options{Allocator: p.Allocator, Zone: p.version.Zone, Limits: p.version.Source.Limits}
}

var everyRowProgram = sync.OnceValues(func() (*vectorized.Program, error) {
	return vectorized.Compile([]*predicate.Predicate{nil}, vectorized.Options{Workers: 1})
})

// compile prepares the selectors of Query.Where.
func (p *plan) compile(table *schema.Table) (err error) {
	o := p.rowOptions()
	if o.Program, err = everyRowProgram(); err != nil {
		return err
	}
	if p.everyRow, err = rows.Compile([]*predicate.Predicate{nil}, o); err != nil {
		return err
	}
	p.where = predicate.Lit(true)
	if p.Where == "" && len(p.Args) == 0 {
		p.keysDecide = true
		return nil
	}
	if p.where, err = predicate.ParseWith(p.Where, p.Args, table); err != nil {
		return err
	}
	if err := predicate.CheckQuotes(p.where, table); err != nil {
		return err
	}
	bound, err := predicate.Bind(p.where, table, p.version.Env)
	if err != nil {
		return err
	}
	p.readsData = slices.ContainsFunc(bound.Columns(), func(c *schema.Column) bool { return !c.Partition })
	p.filter = sync.OnceValues(func() (*rows.Matcher, error) {
		return rows.Compile([]*predicate.Predicate{bound}, p.rowOptions())
	})
	var listed *keys.List
	if p.Keys == nil {
		listed = keys.ListedBy(bound, p.version.Cache)
	}
	p.keysDecide = listed != nil && listed.Exact
	if !p.keysDecide {
		if _, err := p.filter(); err != nil {
			return err
		}
	}
	if listed == nil {
		return nil
	}
	return p.searchKeys(table, listed.Columns, listed.Values)
}

// searchGivenKeys prepares the search for Query.Keys.
func (p *plan) searchGivenKeys(table *schema.Table) error {
	columns, values, err := keys.FromBatch(p.Keys, table, p.table.Convert, p.Allocator)
	if err != nil {
		return err
	}
	defer datacolumn.Release(values)
	return p.searchKeys(table, columns, values)
}

// searchKeys prepares a search, which doesn't refer to the values. If many lookups or transactions are in flight, it
// also sets p.call, and the query joins a group of lookups.
func (p *plan) searchKeys(table *schema.Table, columns []*schema.Column, values []arrow.Array) (err error) {
	set := keys.NewSet(columns, values[0].Len())
	set.Add(values)
	v := p.version
	o := keys.SearchOptions{
		TableID: v.Metadata.ID, Schema: table, Source: v.Source, Rows: p.rowOptions(), Cache: v.Cache,
		IndexLate: true, ReadsRows: true, ReadsAllColumns: p.schema.NumFields() >= len(table.Fields),
	}
	p.keys = keys.NewSearch(set, o)
	p.mayShare = v.lookups != nil && p.keysDecide && values[0].Len() <= lookup.MaxKeys
	if p.mayShare && (v.Crowded || v.lookups.Crowded()) {
		p.call, err = p.newCall(columns, values, o)
	}
	return err
}
