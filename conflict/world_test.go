package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// These tests play all races of some statements on a small table. Rows are the judge: a loser that is cleared must have
// read what its isolation level requires, and its rebased commit must change exactly the rows that it meant to change.
// Invariants 1, 4 and 8.
//
// A check that clears no loser would pass, so testdata/worlds records which ones are cleared. testdata/README.md
// explains how to read and rewrite these files.

var (
	allLevels   = []Level{Serializable, WriteSerializable, SnapshotIsolation}
	tableLevels = []Level{Serializable, WriteSerializable}

	allRowOptions = Options{Mode: Exact, RowLevel: true, RemovedRows: true, Rearranged: true, Compaction: true}
)

func TestWorldInEachMode(t *testing.T) {
	playWorlds(t, smallWorld{winners: allStatements, losers: allStatements, levels: allLevels}, []smallRules{
		{name: "off"},
		{name: "stats", options: Options{Mode: Stats}},
		{name: "exact", options: Options{Mode: Exact}},
	})
}

func TestWorldWithEachRowOption(t *testing.T) {
	playWorlds(t, smallWorld{winners: allStatements, losers: allStatements}, []smallRules{
		{name: "RowLevel", options: Options{Mode: Stats, RowLevel: true}},
		{name: "RowLevel in mode off", options: Options{RowLevel: true}},
		{name: "RemovedRows", options: Options{Mode: Exact, RemovedRows: true}},
		{name: "Rearranged", options: Options{Mode: Stats, Rearranged: true}},
		{name: "Compaction", options: Options{Mode: Stats, Compaction: true}},
		{name: "PartialCompaction", partial: true},
	})
}

func TestWorldWithAllRowOptions(t *testing.T) {
	playWorlds(t, smallWorld{winners: allStatements, losers: allStatements, levels: allLevels}, []smallRules{
		{name: "checker", options: allRowOptions, partial: true},
		{name: "engine", engine: true},
	})
}

func TestWorldWithPartitions(t *testing.T) {
	w := smallWorld{shape: smallShape{partitioned: true}, winners: allStatements, losers: allStatements}
	playWorlds(t, w, []smallRules{
		{name: "off"},
		{name: "stats", options: Options{Mode: Stats}},
		{name: "by rows", options: allRowOptions},
		{name: "no predicates", options: allRowOptions, loser: omitPredicates},
		{name: "bare removes", options: allRowOptions, winner: omitPartitionsOfRemoves},
	})
}

func TestWorldWithVagueReads(t *testing.T) {
	playWorlds(t, smallWorld{winners: commonStatements, losers: allStatements}, []smallRules{
		{name: "no predicates", options: allRowOptions, loser: omitPredicates},
		{name: "whole table", options: allRowOptions, loser: readWholeTable},
		{name: "subquery", options: allRowOptions, loser: readBy(withSubquery)},
		{name: "syntax error", options: allRowOptions, loser: readBy("id IN (")},
		{name: "absolute paths", options: allRowOptions, loser: readByAbsolutePaths},
	})
}

// Under SnapshotIsolation, no added file hides a missed conflict over a removed one.
func TestWorldWithReadsOfTheWholeTable(t *testing.T) {
	playWorlds(t, smallWorld{winners: allStatements, losers: commonStatements, levels: allLevels}, []smallRules{
		{name: "some files are listed", options: allRowOptions, loser: readWholeTableBesideFiles},
	})
}

func TestWorldWithRareStatements(t *testing.T) {
	statements := slices.Concat(commonStatements, rareStatements)
	playWorlds(t, smallWorld{winners: statements, losers: statements}, []smallRules{
		{name: "all options", options: allRowOptions, partial: true},
		{name: "no Compaction", options: Options{Mode: Exact, RemovedRows: true, Rearranged: true}},
	})
}

func TestWorldWithNulls(t *testing.T) {
	statements := slices.Concat(coreStatements, nullStatements)
	w := smallWorld{shape: smallShape{hasNull: true}, winners: statements, losers: statements, levels: tableLevels}
	playWorlds(t, w, []smallRules{
		{name: "stats", options: Options{Mode: Stats}},
		{name: "by rows", options: allRowOptions, partial: true},
	})
}

func TestWorldWithChangesOfMetadata(t *testing.T) {
	statements := slices.Concat(coreStatements, definingStatements, []smallStatement{insertNull})
	w := smallWorld{winners: statements, losers: statements, levels: tableLevels}
	w.shape.definition.tracking = firstTracking
	playWorlds(t, w, []smallRules{
		{name: "off"},
		{name: "by rows", options: allRowOptions, partial: true},
		{name: "engine", engine: true},
	})
}

// The second winner meets a loser that has adopted metadata, or has been rebased.
func TestWorldWithChangesOfMetadataAmongTwoWinners(t *testing.T) {
	winners := slices.Concat(definingStatements, []smallStatement{markThirties, compactWithRecord})
	playWorlds(t, smallWorld{winners: winners, depth: 2, losers: commonStatements}, []smallRules{
		{name: "by rows", options: allRowOptions},
	})
}

func TestWorldWithoutCommitInfo(t *testing.T) {
	playWorlds(t, smallWorld{winners: commonStatements, losers: commonStatements, lacksInfo: true}, []smallRules{
		{name: "by rows", options: allRowOptions},
	})
}

func TestWorldWithoutReadFiles(t *testing.T) {
	playWorlds(t, smallWorld{winners: commonStatements, losers: allStatements}, []smallRules{
		{name: "off", loser: omitReadFiles},
		{name: "by rows", options: allRowOptions, loser: omitReadFiles},
		{name: "engine", engine: true, loser: omitReadFiles},
	})
}

// Without the read version, only the winners' removes show which files the loser may have read.
func TestWorldAfterACleanUpOfTheLog(t *testing.T) {
	playWorlds(t, smallWorld{winners: allStatements, losers: commonStatements, oldest: 2}, []smallRules{
		{name: "RowLevel", options: Options{Mode: Stats, RowLevel: true}, loser: omitReadFiles},
		{name: "RemovedRows", options: Options{Mode: Exact, RemovedRows: true}, loser: omitReadFiles},
		{name: "Rearranged", options: Options{Mode: Stats, Rearranged: true}, loser: omitReadFiles},
		{name: "Compaction", options: Options{Mode: Stats, Compaction: true}, loser: omitReadFiles},
	})
}

func TestWorldWithShortcutsForRows(t *testing.T) {
	playWorlds(t, smallWorld{winners: commonStatements, losers: allStatements}, []smallRules{
		{name: "FindRow", options: allRowOptions, loser: findOwnRows},
		{name: "MarksRowsRead", options: allRowOptions, loser: promiseMarks},
		{name: "SparkStatement", options: allRowOptions, loser: runBySpark},
		{name: "subquery in Spark", options: allRowOptions, loser: runSubqueryBySpark},
	})
}

func TestWorldWithUnreadableFiles(t *testing.T) {
	o := allRowOptions
	o.DataFiles = &storetest.Mem{}
	playWorlds(t, smallWorld{winners: allStatements, losers: allStatements}, []smallRules{
		{name: "by rows", options: o},
	})
}

func TestWorldWithABackfill(t *testing.T) {
	statements := append(slices.Clip(commonStatements), backfillStatement)
	w := smallWorld{shape: smallShape{lacksRowIDs: true}, winners: statements, losers: statements}
	playWorlds(t, w, []smallRules{
		{name: "off"},
		{name: "by rows", options: allRowOptions},
	})
}

func TestWorldWithABackfillAmongThreeWinners(t *testing.T) {
	winners := []smallStatement{markThirties, markFifties, backfillStatement}
	w := smallWorld{shape: smallShape{lacksRowIDs: true}, winners: winners, depth: 3, losers: commonStatements}
	playWorlds(t, w, []smallRules{
		{name: "by rows", options: allRowOptions},
	})
}

// A winner that spells a path in another way leaves the old file in the table, or adds it a second time.
//
// These settings are left out because they fail. The loser misses rows that the winner has doubled, as docs/engine.md
// warns:
//   - a winner with escapeFiles, and a loser with readByAbsolutePaths
//   - a winner with escapeFiles or escapeRemoves, and a loser with omitReadFiles, if an Engine checks or the log lacks
//     the read version
func TestWorldWithOtherSpellings(t *testing.T) {
	w := smallWorld{shape: smallShape{folder: "ä/"}, winners: commonStatements, losers: commonStatements}
	playWorlds(t, w, []smallRules{
		{name: "none", options: allRowOptions},
		{name: "winner's adds", options: allRowOptions, winner: escapeAdds},
		{name: "winner's removes", options: allRowOptions, winner: escapeRemoves},
		{name: "winner's files", options: allRowOptions, winner: escapeFiles},
		{name: "loser's files", options: allRowOptions, loser: escapeFiles},
		{name: "no read files", options: allRowOptions, winner: escapeFiles, loser: omitReadFiles},
		{name: "whole table", options: allRowOptions, winner: escapeFiles, loser: readWholeTable},
	})
}

func TestWorldWithTwoWinners(t *testing.T) {
	w := smallWorld{winners: commonStatements, depth: 2, losers: commonStatements, levels: tableLevels}
	playWorlds(t, w, []smallRules{
		{name: "by rows", options: allRowOptions, partial: true},
	})
}

// A sorting may move a row that the loser has read to a file that it doesn't change. The next winner deletes it there.
func TestWorldWithTwoWinnersAndNoReadFiles(t *testing.T) {
	playWorlds(t, smallWorld{winners: commonStatements, depth: 2, losers: commonStatements}, []smallRules{
		{name: "by rows", options: allRowOptions, loser: omitReadFiles},
	})
}

// The compaction of the loser's file doesn't tie the loser to the other files of that commit.
func TestWorldWithACompactionOfTwoPartitions(t *testing.T) {
	markHundreds := smallStatement{"DELETE", "110s by vectors", func(p *smallPlan) { p.mark(hundreds) }}
	w := smallWorld{
		shape:   smallShape{partitioned: true},
		winners: []smallStatement{compactWithRecord, markHundreds}, depth: 2,
		losers: []smallStatement{markThirties},
	}
	playWorlds(t, w, []smallRules{
		{name: "by rows", options: allRowOptions, loser: omitReadFiles},
	})
}

func TestWorldWithThreeWinners(t *testing.T) {
	w := smallWorld{winners: coreStatements, depth: 3, losers: commonStatements, levels: []Level{WriteSerializable}}
	playWorlds(t, w, []smallRules{
		{name: "by rows", options: allRowOptions},
	})
}

// A smallWorld is a set of races: each sequence of winners against each loser, at each level. The losers have read
// version 1. Each winner has read the version before its own.
type smallWorld struct {
	shape           smallShape
	winners, losers []smallStatement
	depth           int     // the number of winners in a race; 0 means one
	levels          []Level // nil means Serializable
	oldest          int64   // the first version that the log still has
	lacksInfo       bool    // the winners write no commitInfo
}

// smallRules say how the races of a world are checked.
type smallRules struct {
	name          string
	options       Options
	partial       bool             // as CommitOptions.PartialCompaction
	engine        bool             // an Engine checks by rows, instead of a Checker with the options
	winner, loser func(*smallPlan) // change how a transaction is written down; may be nil
}

// A smallHistory is what the winners have made of the table.
type smallHistory struct {
	smallVersion
	winners  []smallStatement
	sortings []ownSorting // what the checker of these winners remembers
	// late has the rows that WriteSerializable may order after the loser. They come from blind appends, and no other
	// change of data has added their files since.
	late []int64
}

func playWorlds(t *testing.T, w smallWorld, all []smallRules) {
	table := newSmallTable(t, w.shape)
	if w.levels == nil {
		w.levels = []Level{Serializable}
	}
	var charts []smallChart
	for _, rules := range all {
		game := smallGame{t: t, smallWorld: w, rules: rules, table: table}
		for _, statement := range w.losers {
			const writer = 9
			p := table.plan(statement, table.start, writer)
			if rules.loser != nil {
				rules.loser(p)
			}
			game.plans = append(game.plans, p)
		}
		for _, level := range w.levels {
			title := fmt.Sprintf("%s, %s", rules.name, level)
			game.charts = append(game.charts, smallChart{title: title, marks: make([]string, len(w.losers))})
		}
		game.extend(smallHistory{smallVersion: table.start})
		charts = append(charts, game.charts...)
	}
	w.compareWithGolden(t, charts)
}

// A smallGame plays a world by one set of rules.
type smallGame struct {
	smallWorld
	t      *testing.T
	rules  smallRules
	table  *smallTable
	plans  []*smallPlan // of the losers
	charts []smallChart // by level
}

// extend plays all races that begin with a history.
func (g *smallGame) extend(h smallHistory) {
	if len(h.winners) == cmp.Or(g.depth, 1) {
		g.race(h)
		return
	}
	for _, statement := range g.winners {
		g.extend(g.win(h, statement))
	}
}

// win returns a history with one more winner.
func (g *smallGame) win(h smallHistory, statement smallStatement) smallHistory {
	p := g.table.plan(statement, h.smallVersion, h.number())
	if g.rules.winner != nil {
		g.rules.winner(p)
	}
	c := Checker{sortings: &ownSortings{recent: slices.Clone(h.sortings)}}
	prepared, err := c.newCandidate(&p.txn)
	if err != nil {
		g.t.Fatalf("%s: %s after %q: %v", g.rules.name, statement, h.winners, err)
	}
	actions := prepared.commit()
	if g.lacksInfo {
		actions = actions[1:]
	}
	h.smallVersion = h.committing(actions)
	h.definition = p.after
	h.winners = append(slices.Clip(h.winners), statement)
	h.sortings = c.sortings.recent
	switch {
	case p.isBlind():
		h.late = slices.Concat(h.late, p.inserted)
	case p.changesRows():
		h.late = minusRows(h.late, g.table.live(actionsOfType[*action.Add](p.txn.Actions)...))
	}
	return h
}

// race checks each loser against the winners of a history.
func (g *smallGame) race(h smallHistory) {
	check := g.checkFunc(h)
	for l, level := range g.levels {
		chart := &g.charts[l]
		chart.winners = append(chart.winners, h.winners)
		for loser, p := range g.plans {
			txn := p.txn
			txn.Isolation = &Isolation{Level: level}
			result, err := check(&txn)
			mark := conflictMark
			if errors.Is(err, ErrTransaction) && len(txn.Reads) == 0 && strings.Contains(err.Error(), "set Reads") {
				err = nil // it doesn't commit, as after a conflict
			}
			if result.Outcome == Clear {
				mark = clearedMark
				err = cmp.Or(p.judgeReads(h, level), p.judgeCommit(h, result), p.judgeDefinition(h, result))
			}
			chart.marks[loser] += mark
			if err != nil {
				g.t.Fatalf("%s, %s: %q loses to %q: %v\n%s", g.rules.name, level, p, h.winners, err, result.Commit())
			}
		}
	}
}

func (g *smallGame) checkFunc(h smallHistory) func(*Transaction) (Result, error) {
	if g.rules.engine {
		var winners []*Winner
		for version := int64(2); version <= h.number(); version++ {
			winners = append(winners, mustParseWinner(g.t, version, h.log[version]...))
		}
		return func(txn *Transaction) (Result, error) {
			txn.ByRows = true
			return Engine{Open: OpenFrom(g.table.data.store)}.Check(g.t.Context(), txn, winners...)
		}
	}
	o := g.rules.options
	o.DataFiles = cmp.Or(o.DataFiles, g.table.data.store)
	o.Memory = goMemory // a checked allocator would take most of the time
	c := checker(g.t, logOf(g.t, g.oldest, h.log[g.oldest:]...), o)
	c.partial = g.rules.partial
	return func(txn *Transaction) (Result, error) {
		c.sortings.recent = slices.Clone(h.sortings)
		return c.Check(g.t.Context(), txn, Newest)
	}
}

// judgeReads returns an error if the loser has read a row that is gone, or has missed one that it had to see.
func (p *smallPlan) judgeReads(h smallHistory, level Level) error {
	now := rowsWithin(p.table.live(h.files...), p.conditions...)
	if gone := minusRows(p.seen, now); len(gone) > 0 {
		return fmt.Errorf("it has read the rows %v, which are gone", gone)
	}
	missed := minusRows(now, p.seen)
	if level == WriteSerializable {
		missed = minusRows(missed, h.late)
	}
	// A loser that changes no row counts as run at its read version.
	if len(missed) > 0 && level != SnapshotIsolation && p.changesRows() {
		return fmt.Errorf("it has missed the rows %v", missed)
	}
	return nil
}

// judgeCommit returns an error unless the rebased commit does to the rows what the loser has planned.
func (p *smallPlan) judgeCommit(h smallHistory, result Result) error {
	for _, f := range result.Files {
		p.table.data.put(f.Path, f.Data)
	}
	want := append(minusRows(p.table.live(h.files...), p.deleted), p.inserted...)
	got := p.table.live(h.filesAfter(result.Actions)...)
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) || result.Version != h.number()+1 {
		return fmt.Errorf("version %d has the rows %v, want %v", result.Version, got, want)
	}
	for _, a := range actionsOfType[*action.Add](result.Actions) {
		if a.DeletionVector != nil && a.DeletionVector.Cardinality == 0 {
			return fmt.Errorf("%s has an empty deletion vector", a.Path)
		}
		if a.DataChange != p.changesRows() {
			return fmt.Errorf("%s has dataChange %t", a.Path, a.DataChange)
		}
	}
	return p.table.verify(h.smallVersion, result.Actions)
}

// The following functions write a transaction down in another way. It has still read and changed the same rows.

func omitPredicates(p *smallPlan) { p.txn.Reads = nil }
func omitReadFiles(p *smallPlan)  { p.txn.ReadFiles = nil }
func runBySpark(p *smallPlan)     { p.txn.SparkStatement = true }
func promiseMarks(p *smallPlan)   { p.txn.MarksRowsRead = slices.Equal(p.seen, p.deleted) }

// readWholeTable keeps the predicates, although they no longer describe all that was read.
func readWholeTable(p *smallPlan) {
	if len(p.conditions) > 0 {
		p.txn.ReadWholeTable = true
		p.txn.ReadFiles = nil
		p.conditions = []idSpan{anyID, nullIDs}
		p.seen = p.table.live(p.files...)
	}
}

func readWholeTableBesideFiles(p *smallPlan) {
	files := p.txn.ReadFiles
	readWholeTable(p)
	p.txn.ReadFiles = files
}

const withSubquery = "id IN (SELECT id FROM t)"

// runSubqueryBySpark hides all reads in the subquery of one.
func runSubqueryBySpark(p *smallPlan) {
	runBySpark(p)
	if len(p.txn.Reads) > 0 {
		p.txn.Reads = []Read{{SQL: withSubquery}}
	}
}

func readBy(sql string) func(*smallPlan) {
	return func(p *smallPlan) {
		if len(p.txn.Reads) > 0 {
			p.txn.Reads[0].SQL = sql
		}
	}
}

func readByAbsolutePaths(p *smallPlan) {
	for i, f := range p.txn.ReadFiles {
		p.txn.ReadFiles[i].Path = "s3://bucket/table/" + f.Path
	}
}

func findOwnRows(p *smallPlan) {
	p.txn.FindRow = func(_ context.Context, f *action.Add, wanted func(int64) bool) (int64, bool, error) {
		stored := p.table.stored(f)
		for _, row := range positionsOfRows(stored, rowsWithin(stored, p.conditions...)) {
			if wanted(row) {
				return row, true, nil
			}
		}
		return 0, false, nil
	}
}

func omitPartitionsOfRemoves(p *smallPlan) {
	for _, r := range actionsOfType[*action.Remove](p.txn.Actions) {
		r.PartitionValues = nil
	}
}

func escapeUmlaut(path string) string { return strings.ReplaceAll(path, "ä", "%C3%A4") }

func escapeAdds(p *smallPlan) {
	for _, a := range actionsOfType[*action.Add](p.txn.Actions) {
		a.Path = escapeUmlaut(a.Path)
	}
	for i, f := range p.record {
		p.record[i].Path = escapeUmlaut(f.Path)
		RecordCompaction(p.txn.CommitInfo, p.record)
	}
}

func escapeRemoves(p *smallPlan) {
	for _, r := range actionsOfType[*action.Remove](p.txn.Actions) {
		r.Path = escapeUmlaut(r.Path)
	}
}

func escapeFiles(p *smallPlan) {
	escapeAdds(p)
	escapeRemoves(p)
}
