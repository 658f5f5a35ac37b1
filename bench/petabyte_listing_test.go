package bench

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file has the table of BenchmarkPetabyte that is in use, and the cases that list its paths.

const (
	usedCommits       = 50
	filesPerCommit    = 20
	filesPerTombstone = 5
	fewWithoutStats   = 1.0 / 10_000
)

// BenchmarkListing runs the cases of BenchmarkPetabyte/table=used on a small table, with and without the few files that
// have no statistics. ratios.txt compares its cases.
func BenchmarkListing(b *testing.B) {
	b.Run("bare=none", func(b *testing.B) { benchmarkListings(b, usedTable(shortFiles, "both", 0)) })
	b.Run("bare=few", func(b *testing.B) { benchmarkListings(b, usedTable(shortFiles, "both", fewWithoutStats)) })
}

// usedTable describes a table in use. Its files without statistics are in any partition.
func usedTable(files int, form string, withoutStats float64) recipe {
	table := partitionedTable()
	table.Adds = files
	table.OldPartitions = 0
	table.NoStatsShare = withoutStats
	return recipe{
		Table: table, Form: form, Listed: true,
		Commits: usedCommits, RewrittenEvery: int64(files / (usedCommits * filesPerCommit)),
		Tombstones: files / filesPerTombstone,
	}
}

func benchmarkListings(b *testing.B, r recipe) {
	dir, known := petabyteLog(b, r)
	if r.Table.NoStatsShare > 0 && known.WithoutStats == 0 {
		b.Fatalf("all files in %s have statistics", dir)
	}
	for _, c := range r.listingCases() {
		want, ok := known.Listings[c.name]
		if !ok {
			b.Fatalf("the answers in %s have no file for %s", dir, c.name)
		}
		useFirstCPU()
		b.Run(c.name, func(b *testing.B) { c.run(b, dir, known.Files, want.check) })
	}
}

// A listingCase lists the files that a read may match.
type listingCase struct {
	name string
	query
	matches func(fileFacts) bool // the same read, for the generator
}

// listingCases returns the cases of a log. Its answers depend on them: see logRevision.
func (r recipe) listingCases() []listingCase {
	if !r.Listed {
		return nil
	}
	const (
		middle      = partitions / 2
		filesWithID = 20
	)
	least := int64(r.Table.Adds/2) * workload.RowsPerFile
	reads := []struct {
		name string
		listedRead
	}{
		{"partition", byPartitions(middle, middle)},
		{"ids", byIDs(least, least+filesWithID*workload.RowsPerFile-1)},
		{"eighth", byPartitions(middle, middle+partitions/8-1)},
	}
	var cases []listingCase
	for _, tail := range []int64{0, 5, usedCommits} {
		for _, read := range reads {
			cases = append(cases, listingCase{
				name:  fmt.Sprintf("tail=%d/list=%s", tail, read.name),
				reads: []string{read.sql}, tail: tail, paths: true,
				matches: read.matches,
			})
		}
	}
	return cases
}

// fileFacts are what the generator knows about a file.
type fileFacts struct {
	partition, leastID int64
	hasStats           bool
}

// observeListings adds a file to the answers of the cases that it matches. pathAfter follows it through the commits.
func (a *answers) observeListings(cases []listingCase, add *action.Add, pathAfter func(commits int64) string) {
	if len(cases) == 0 { // the table may have no partitions
		return
	}
	facts := fileFacts{hasStats: add.Stats != ""}
	facts.partition, facts.leastID = positionOf(add)
	for _, c := range cases {
		if c.matches(facts) {
			a.Listings[c.name] = a.Listings[c.name].with(pathAfter(c.tail))
		}
	}
}

// A listedRead is a predicate, for the engine and for the generator.
type listedRead struct {
	sql     string
	matches func(fileFacts) bool
}

func byPartitions(first, last int64) listedRead {
	return listedRead{fmt.Sprintf("p BETWEEN %d AND %d", first, last), func(f fileFacts) bool {
		return first <= f.partition && f.partition <= last
	}}
}

func byIDs(first, last int64) listedRead {
	return listedRead{fmt.Sprintf("id BETWEEN %d AND %d", first, last), func(f fileFacts) bool {
		return !f.hasStats || first < f.leastID+workload.RowsPerFile && f.leastID <= last
	}}
}

// A listing identifies a set of paths.
type listing struct {
	Files  int64
	Digest uint64 // a sum, so the order doesn't matter
}

func (l listing) with(path string) listing {
	return listing{Files: l.Files + 1, Digest: l.Digest + uint64(crc32.ChecksumIEEE([]byte(path)))}
}

// check lists the survivors, which must be the files of l.
func (l listing) check(ctx context.Context, p *vectorized.Program, batches iter.Seq2[*colstats.Batch, error]) error {
	var got listing
	for file, err := range p.Survivors(ctx, batches) {
		if err != nil {
			return err
		}
		got = got.with(file.Path)
	}
	if got != l {
		return fmt.Errorf("got %+v, want %+v", got, l)
	}
	return nil
}
