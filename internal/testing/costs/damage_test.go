package costs

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A fallback is what else has the files of a damaged checkpoint.
type fallback string

const (
	olderCheckpoint fallback = "checkpoint"
	firstCommit     fallback = "commit"
	noFallback      fallback = "none"
)

const emptyCommit = `{"commitInfo":{}}` + "\n"

// A fragileTable has a checkpoint of version 1 to damage. Version 0 has the same files.
type fragileTable struct {
	*table
	intact []byte // the sidecar of version 1
}

func writeFragile(t *testing.T, tb *table, way fallback) fragileTable {
	rows := tb.rows()
	switch way {
	case olderCheckpoint:
		// The order differs, so a scan can't go on by counting files.
		reversed := slices.Clone(rows)
		slices.Reverse(reversed)
		tb.writePadded(t, 0, reversed)
	case firstCommit:
		lines := tb.definition()
		for file := range tb.files {
			lines = appendLine(lines, tb.add(tb.files-1-file))
		}
		tb.put(t, deltalog.CommitName(0), lines)
	}
	if tb.laterFiles > 0 {
		tb.writeLaterCommits(t)
		for _, version := range []int64{2, 1} { // makes room for version 1
			lines, _, err := tb.store.Get(t.Context(), deltalog.CommitName(version), mib)
			check(err)
			tb.put(t, deltalog.CommitName(version+1), lines)
		}
	}
	tb.put(t, deltalog.CommitName(1), []byte(emptyCommit))
	return fragileTable{table: tb, intact: tb.writePadded(t, 1, rows)}
}

// damage overwrites one page of the intact sidecar. Pages have no checksums, so smaller damage might go unnoticed.
func (tb fragileTable) damage(t *testing.T, p *page, keepHeader bool) {
	data := bytes.Clone(tb.intact)
	rest := bytes.NewBuffer(data[p.from:p.to])
	if keepHeader {
		readStruct(rest)
	}
	copy(rest.Bytes(), bytes.Repeat([]byte{0xff}, rest.Len()))
	tb.put(t, tb.groups[0].file, data)
}

func TestDamagedPage(t *testing.T) {
	ways := []fallback{olderCheckpoint, firstCommit, noFallback}
	for i := range max(tableCount(), uint64(len(ways))) {
		m := newModel(*firstSeed + i)
		m.files = 20_000
		m.columns = 1
		m.folders = 0
		way := ways[m.seed%uint64(len(ways))]
		indexed := m.seed%2 == 0
		t.Run(fmt.Sprintf("seed=%d,fallback=%s,indexed=%t", m.seed, way, indexed), func(t *testing.T) {
			r := m.random("format")
			tb := newPagedTable(t, m, indexed)
			tb.format.groups = oneOf(r, 1, 1, 3)
			tb.format.tombstones = oneOf(r, 0, m.files/3)
			tb.format.mixed = oneOf(r, false, true)
			tb.format.dictionaryBytes = oneOf[int64](r, 0, 32<<10)
			fragile := writeFragile(t, tb, way)
			trials := allcases.Share(1, 3)
			for trial := range trials {
				name := fmt.Sprint("trial=", trial)
				simulate(t, name, func(t *testing.T) { fragile.tryDamage(t, name, way) })
			}
		})
	}
}

func (tb fragileTable) tryDamage(t *testing.T, trial string, way fallback) {
	r := tb.random(trial)
	g := oneOf(r, tb.groups...)
	bounds := "stats"
	if tb.structs {
		bounds = "stats_parsed.minValues.c0"
	}
	c := oneOf(r, g.chunkOf("path"), g.chunkOf("size"), g.chunkOf(bounds), oneOf(r, g.chunks...))
	p := oneOf(r, c.pages...)
	tb.damage(t, p, oneOf(r, false, true))
	q := oneOf(r, aFewDays, query{{from: 100, to: int64(tb.files)}}, tb.newQuery(r, tb.files))
	t.Logf("rows %d to %d of %v", p.firstRow, p.endRow, c)
	s, _ := tb.openRemote(t, oneOf(r, false, true), oneOf[int64](r, 0, smallAhead))
	err := tb.scanAll(t, listedPaths, s, q)
	if way == noFallback && errors.Is(err, checkpoint.ErrCorrupt) {
		t.Log(err)
	} else if err != nil {
		t.Errorf("%s: %v", q.sql(), err)
	}
}

// A page of paths begins with excluded files, which the scan has passed when it first needs the page. It must go on
// from the older checkpoint without knowing their paths.
func TestDamagedPathsOfExcludedFiles(t *testing.T) {
	m := &model{seed: 5, files: 20_000, columns: 1, typedDays: true}
	oneDay := query{{column: dayColumn, from: 7, to: 8}}
	for _, indexed := range pageIndexes() {
		tb := newPagedTable(t, m, indexed)
		tb.format.pageBytes = 170 << 10
		fragile := writeFragile(t, tb, olderCheckpoint)
		for i, p := range tb.groups[0].chunkOf("path").pages {
			fragile.damage(t, p, false)
			for name, scan := range map[string]pathScan{"ListFiles": listedPaths, "Survivors": earlyPaths} {
				simulate(t, fmt.Sprintf("indexed=%t,page=%d,%s", indexed, i, name), func(t *testing.T) {
					s, _ := tb.openRemote(t, false, 0)
					m.expectSurvivors(t, scan, s, oneDay)
				})
			}
		}
	}
}

func TestDamagedFirstPageCostsFewTrips(t *testing.T) {
	const mostTrips = 10 // what the law of round trips allows for two passes
	m := &model{seed: 6, files: 20_000, columns: 1, texts: true, typedDays: true, sortedDays: true}
	firstDay := query{{column: dayColumn, to: 1}}
	for _, indexed := range pageIndexes() {
		tb := writeFragile(t, newPagedTable(t, m, indexed), olderCheckpoint)
		for _, leaf := range []string{"stats", "path", "size"} {
			simulate(t, fmt.Sprintf("indexed=%t,leaf=%s", indexed, leaf), func(t *testing.T) {
				tb.damage(t, tb.groups[0].chunkOf(leaf).pages[0], true)
				s, _ := tb.openRemote(t, false, 0)
				start := time.Now()
				m.expectSurvivors(t, selectedPaths, s, firstDay)
				trips := int(time.Since(start) / roundTrip)
				t.Log(trips, "round trips")
				if trips > mostTrips {
					t.Errorf("took %d round trips, want at most %d", trips, mostTrips)
				}
			})
		}
	}
}
