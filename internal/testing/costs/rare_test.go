package costs

import (
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// This file checks the laws in cases that few seeds bring about.

func TestPartitionsSpareTextsInSmallRowGroups(t *testing.T) {
	m := &model{seed: 5, files: 3000, columns: 32, texts: true, structs: true, typedDays: true, onlyTextEvery: 500}
	tb := newPagedTable(t, m, true)
	tb.format.groups = 4
	oneDay := term{column: dayColumn, to: 1}
	q := append(query{oneDay}, m.allValues()...)
	tb.tryQuery(t, route{name: "Survivors", run: listPaths, leaves: pathLeaves}, q)
}

func TestFinishedPiecesDoNotPileUp(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	m := &model{seed: 5, files: 60_000, laterFiles: 3, columns: 1, folders: 200, structs: true, typedDays: true}
	tb := newPagedTable(t, m, true)
	tb.format.pageBytes = 6 * mib
	firstValues := query{{to: 600}}
	tb.tryQuery(t, route{name: "Left", run: countFiles, leaves: pathLeaves, counts: true}, firstValues)
}

func TestPathsDoNotDelayRareTexts(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	m := &model{seed: 5, files: 60_000, laterFiles: 3, columns: 1, folders: 200, texts: true, structs: true}
	m.onlyTextEvery = 2000
	m.sortedValues = true
	tb := newPagedTable(t, m, true)
	lastValue := query{{from: int64(m.files) - 1, to: int64(m.files)}}
	tb.tryQuery(t, route{name: "Left", run: countFiles, leaves: pathLeaves, counts: true}, lastValue)
}

// tryQuery writes a table of newPagedTable, and checks one selection with a slow consumer.
func (tb *table) tryQuery(t *testing.T, r route, q query) {
	tb.writePadded(t, 0, tb.rows())
	if tb.laterFiles > 0 {
		tb.writeLaterCommits(t)
	}
	r.full = &settings{trip: roundTrip, early: true, workers: 3, aheadBytes: 2 * mib, pause: shortPause}
	r.query = q
	tb.tryAll(t, []route{r})
}
