package costs

import (
	"reflect"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A route is a way to select files.
type route struct {
	name   string
	run    func(*selection)
	leaves func(*model) []string // what it reads of each survivor

	collects bool // it returns all survivors at once, so its memory grows with them
	counts   bool // it also counts the excluded files
	indexes  bool // it reads the statistics of all files, and then the survivors in another pass
	local    bool

	full  *settings // if set, it selects all files with these settings
	query query     // if set beside full, it selects only these files

	// A reader of all actions has these instead of leaves.
	chunks     func(*table, *rowGroup) []*chunk
	tombstones bool // it yields no adds
	hasWorkers bool // it is a scan, with the memory of one
}

var routes = []route{
	{name: "Survivors", run: listPaths, leaves: pathLeaves},
	{name: "Left", run: countFiles, leaves: pathLeaves, counts: true},
	{name: "LocalLeft", run: countFiles, leaves: pathLeaves, counts: true, local: true},
	{name: "SelectFiles", run: selectAdds, leaves: addLeaves, collects: true},
	{name: "Index", run: selectByIndex, leaves: addLeaves, collects: true, indexes: true},
}

func pathLeaves(m *model) []string {
	if m.laterFiles > 0 {
		return identityLeaves
	}
	return []string{"path"}
}

func addLeaves(m *model) []string {
	stats := "stats_parsed"
	if m.texts {
		stats = "stats"
	}
	return slices.Concat(readerLeaves, []string{"modificationTime", "dataChange", "tags", stats})
}

func (s *selection) compile() *vectorized.Program {
	return must(vectorized.CompileSQL(must(s.snapshot.Table()), []string{s.query.sql()}, vectorized.Options{}))
}

func listPaths(s *selection) {
	program := s.compile()
	batches := s.snapshot.Batches(s.ctx, program.Layout(), deltalog.BatchOptions{Prune: program.Prune(), Paths: true})
	for file, err := range program.Survivors(s.ctx, batches) {
		s.succeed(err)
		s.takePath(file.Path)
	}
}

func countFiles(s *selection) {
	program := s.compile()
	census := program.Census()
	batches := s.snapshot.Batches(s.ctx, program.Layout(), deltalog.BatchOptions{
		Prune: program.Prune(),
		Paths: true,
		Left:  &checkpoint.Left{Layout: census.Layout(), Take: census.Count},
	})
	stats, err := program.Scan(s.ctx, batches, func(b *colstats.Batch, _ int64, result vectorized.Result) error {
		for i := range colstats.EachSet(result.May) {
			path, err := b.Path(i)
			if err != nil {
				return err
			}
			s.takePath(path)
		}
		return nil
	})
	s.succeed(err)
	stats.Add(census.Stats())
	if live := len(s.survivors(nil)); stats.Considered != int64(live) {
		s.t.Errorf("counted %d files, want %d", stats.Considered, live)
	}
}

func selectAdds(s *selection) {
	txn := new(conflict.Transaction)
	s.succeed(txn.ReadFrom(s.snapshot))
	adds, err := txn.SelectFiles(s.ctx, s.snapshot, conflict.Read{SQL: s.query.sql()})
	s.succeed(err)
	s.takeAdds(adds)
}

func selectByIndex(s *selection) {
	index := must(conflict.OpenIndex(s.ctx, s.log, conflict.IndexOptions{}))
	defer index.Close()
	txn := must(index.Begin(s.ctx))
	adds, err := index.SelectFiles(s.ctx, txn, conflict.Read{SQL: s.query.sql()})
	s.succeed(err)
	s.takeAdds(adds)
}

func (s *selection) takePath(path string) (file int) {
	file = s.next()
	s.scratch = s.appendPath(s.scratch[:0], file)
	if path != string(s.scratch) {
		s.t.Fatalf("got %s, want file %d: %s", path, file, s.scratch)
	}
	return file
}

func (s *selection) takeAdds(adds []*action.Add) {
	for _, got := range adds {
		s.compare(got, s.add(s.next()))
	}
}

func (s *selection) compare(got, want *action.Add) {
	if !reflect.DeepEqual(got, want) {
		s.t.Fatalf("got\n%swant\n%s", appendLine(nil, got), appendLine(nil, want))
	}
}
