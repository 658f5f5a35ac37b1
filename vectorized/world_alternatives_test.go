package vectorized

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// These tests check many alternatives of one shape in small worlds. Invariants 1 and 5.
//
// In alternative i of n, $i is the number i, $next is i+1, and $back counts down from n to 1. The values of the columns
// lie around the constants of the first alternative and of the last one.

// These many alternatives are enough for a batch, for an index, and for an OR that binding sorts.
const (
	forBatch = 33
	forIndex = manyAlternatives + 1
	forKeys  = 101
)

// batchShapes become batches of values.
var batchShapes = []string{
	"a = $i",
	"a = $i AND b = $back",
	"a = $i AND b < $next",
	"a <= $i AND b > $i",
	"a >= $i AND b BETWEEN $i AND $next",
	"a = $i AND b IS NULL",
}

// boxShapes are merged to one step, or found by the boxes around them.
var boxShapes = []string{
	"a = $i OR a IS NULL",
	"a = $i AND b <> $i",
	"a < $i AND b <> $i",
	"a > $i AND b NOT IN ($i, $back)",
	"(a = $i OR a IS NULL) AND (b >= $back OR b IS NULL)",
	"a = $i AND (b = $i OR a < b)",
	"a >= $i AND (a <= $next AND b = $i OR b > $back)",
}

func TestBatchesOfIntegers(t *testing.T) { checkShapes(t, "long", batchShapes) }
func TestBatchesOfFloats(t *testing.T)   { checkShapes(t, "double", batchShapes) }
func TestBatchesOfDecimals(t *testing.T) { checkShapes(t, "decimal(20,1)", batchShapes) }
func TestBatchesOfTexts(t *testing.T)    { checkShapes(t, "string", batchShapes) }
func TestBoxesOfIntegers(t *testing.T)   { checkShapes(t, "integer", boxShapes) }
func TestBoxesOfFloats(t *testing.T)     { checkShapes(t, "float", boxShapes) }
func TestBoxesOfTexts(t *testing.T)      { checkShapes(t, "string", boxShapes) }

// If many alternatives compare the same expression, their boxes limit that expression.
func TestBoxesOfExpressions(t *testing.T) {
	shapes := append(compared("(a & 255) %s $i"),
		"(a & 255) IN ($i, $next)", "(a & 255) NOT IN ($i, $next)", "(a & 255) IN ($next, a)",
		"(a & 255) = b + $i", "(a & 255) >= $i AND (b & 255) <= $back",
		"(a & 255) >= a - $i AND (a & 255) <= a + $i")
	for _, first := range []string{"=", "<=", ">="} {
		for _, second := range []string{"=", "<=", ">="} {
			shapes = append(shapes,
				"(a & 255) "+first+" $i AND (a & 255) "+second+" $next",
				"(a & 255) "+first+" $next AND (a & 255) "+second+" $i")
		}
	}
	s := sampleAround("integer", forIndex).as(inPartition)
	inWorld(t, []sample{s, s}, func(w *world) {
		for _, shape := range shapes {
			w.checkReads(w.alternatives(shape+" AND b = $i", forIndex))
		}
	})
}

// The box of an alternative has a limit for each column, and must not take two of them for the ends of one range.
func TestBoxesWithLimitsOfTwoColumns(t *testing.T) {
	s := sampleOf("integer", "0", "1", "3").as(inPartition)
	inWorld(t, []sample{s, s, s}, func(w *world) {
		for _, first := range []string{"a < $i", "a >= $i"} {
			for _, second := range []string{"b < $i", "b >= $i"} {
				w.checkReads(w.alternatives(first+" AND "+second+" AND c = $i AND a + b <> -$i", forIndex))
			}
		}
	})
}

// A read that can't match demands no statistics, so the batch lacks its column.
func TestBoxesBesideAnUnusedColumn(t *testing.T) {
	s := sampleAround("integer", forIndex).as(inPartition)
	inWorld(t, []sample{s, s}, func(w *world) {
		w.options.Verdicts = false // these would need the column
		w.checkReads(slices.Concat(w.fill("a > 1 AND a < 2"), w.alternatives("(b & 255) = $i", forIndex)))
	})
}

// A search must also work if it lacks the bounds of a column, or has no kernel for them.
func TestSearchesWithOddColumns(t *testing.T) {
	number := sampleAround("double", forIndex)
	partition := number.as(inPartition)
	for _, other := range []sample{number.as(unbounded), number.as(inSummary)} {
		inWorld(t, []sample{partition, other}, func(w *world) {
			for _, shape := range []string{"a = $i AND b = $back", "a = $i AND b > $i", "a <> $i AND b > $i"} {
				for _, forced := range []strategy{0, byJoin} { // these files are too few to pay for a join
					w.scratch.run.forced = forced
					w.checkReads(w.alternatives(shape, forIndex))
				}
			}
		})
	}
	inWorld(t, []sample{partition, sampleOf("boolean", "false", "true").as(inPartition)}, func(w *world) {
		for _, shape := range []string{"a = $i AND b >= ($i > 1)", "a = $i AND b = ($i > 1)"} {
			w.checkAlternatives(w.alternatives(shape, forIndex))
		}
	})
}

func checkShapes(t *testing.T, typ string, shapes []string) {
	for _, n := range []int{1, forBatch, forIndex} {
		data := sampleAround(typ, n)
		partition := data.as(inPartition)
		for _, samples := range [][]sample{{partition, partition}, {partition, data}, {data, data}} {
			inWorld(t, samples, func(w *world) {
				for _, shape := range shapes {
					w.checkAlternatives(w.alternatives(shape, n))
				}
			})
		}
	}
}

// digits returns a text for a number. These texts have the same order as their numbers.
func digits(i int) string { return fmt.Sprintf("%03d", i) }

// sampleAround returns values around the constants of n alternatives.
func sampleAround(typ string, n int) sample {
	last := digits(max(n, 3))
	if typ == "float" || typ == "double" {
		return sampleOf(typ, digits(0), digits(1), last, "NaN")
	}
	return sampleOf(typ, digits(0), digits(1), digits(2), last)
}

// constant returns a number as a value for column a.
func (w *world) constant(i int) predicate.Value {
	v, err := predicate.CastValue(predicate.StringOf(digits(i)), w.columns[0].Type, &w.session)
	w.must(err)
	return v
}

// alternatives returns n alternatives of a shape.
func (w *world) alternatives(shape string, n int) (all []predicate.Expr) {
	for i := 1; i <= n; i++ {
		sql := strings.ReplaceAll(shape, "$i", w.constant(i).SQL())
		sql = strings.ReplaceAll(sql, "$next", w.constant(i+1).SQL())
		sql = strings.ReplaceAll(sql, "$back", w.constant(n+1-i).SQL())
		all = append(all, w.parse(sql))
	}
	return all
}

// judgeEach evaluates each of some alternatives for each row, and their OR.
func (w *world) judgeEach(alternatives []predicate.Expr) (each []judgment, or judgment) {
	or = judgment{condition: predicate.AnyOf(alternatives...), miss: bitset.Low(len(w.rows))}
	for _, e := range alternatives {
		j := w.judge(w.bind(e, w.session))
		each = append(each, j)
		or.match |= j.match
		or.miss &= j.miss
	}
	return each, or
}

// checkReads checks alternatives as separate reads.
func (w *world) checkReads(reads []predicate.Expr) {
	_, want := w.judgeEach(reads)
	w.checkVerdicts(w.compile(reads...), want)
}

// checkAlternatives checks alternatives as one OR, as separate reads, one by one, and by their partitions only.
func (w *world) checkAlternatives(alternatives []predicate.Expr) {
	each, want := w.judgeEach(alternatives)
	w.checkVerdicts(w.compile(want.condition), want)

	p := w.compile(alternatives...)
	w.checkVerdicts(p, want)
	w.checkEachRead(p, each)

	want.miss = 0 // without the data halves, All says nothing about the reads
	w.checkVerdicts(p.PartitionOnly(), want)
	w.checkEachRead(p.PartitionOnly(), each)
}

// checkEachRead fails if a read skips a file that may have one of its rows.
func (w *world) checkEachRead(p *Program, reads []judgment) {
	kept := make([][]uint64, len(reads))
	w.must(p.EvalEach(kept, w.batch(p, w.files), &w.scratch))
	for read, want := range reads {
		for i, f := range w.files {
			if rows := f.rows & want.match; rows != 0 && !colstats.IsSet(kept[read], i) {
				w.Fatalf("read %d, %s, skips %s", read, want.condition, w.describe(f, rows))
			}
		}
	}
}

// An alternative of another shape must not get lost among many.
func TestOneAlternativeDiffers(t *testing.T) {
	s := sampleAround("integer", forIndex)
	inWorld(t, []sample{s.as(inPartition), s}, func(w *world) {
		keys := predicate.AnyOf(w.alternatives("a = $i AND b = $i", forKeys)...).String()
		others := w.accepted("a = 0", "a < 1 AND b < 1", "a = b", "(a < 1 OR a = 2) AND b <> 1", "NOT ("+keys+")")
		for _, n := range []int{forBatch, maxBoxes} {
			pairs := predicate.AnyOf(w.alternatives("a = $i AND b = $i", n+1)...)
			others = append(others, predicate.AllOf(w.parse("b < 2"), pairs))
			list := "b IN (0, " + strings.Join(numbered("%d00", n), ", ") + ")"
			for _, condition := range []string{"a <> 1", "a < 2", "(b < 1 OR b < 5 AND a = 1)"} {
				others = append(others, w.parse(condition+" AND "+list))
			}
		}
		for _, shape := range []string{"a = $i AND b = $back", "a = $i AND b % 2 = $i", "b = $i OR b IS NULL"} {
			for _, other := range others {
				w.checkReads(slices.Insert(w.alternatives(shape, forIndex), 1, other))
			}
		}
	})
}

// A file that may have NaN is searched twice, and either search may find the matching alternative.
func TestOneAlternativeAsksForNaN(t *testing.T) {
	s := sampleAround("double", forIndex)
	inWorld(t, []sample{s, s.as(inPartition)}, func(w *world) {
		for _, shape := range []string{"a = $i AND b = $i", "a <= $i AND b = $i", "a = $i AND b <> $i"} {
			other := w.alternatives(strings.Replace(shape, "$i", "double('NaN')", 1), 1)
			w.checkAlternatives(slices.Concat(w.alternatives(shape, forIndex), other))
		}
	})
}

// A hit names the first read that may match, also if that read lies between the reads of a batch.
func TestHitsNameTheFirstRead(t *testing.T) {
	s := sampleAround("integer", forBatch).as(inPartition)
	w := newWorld(t, s, s)
	for _, shape := range []string{"a >= $back AND b <= $i", "a >= $i AND b <= $i"} {
		w.checkHits(slices.Insert(w.alternatives(shape, forBatch), 1, w.parse("a = b")))
	}
}

func (w *world) checkHits(reads []predicate.Expr) {
	each, _ := w.judgeEach(reads)
	p := w.compile(reads...)
	for i, f := range w.files {
		first := slices.IndexFunc(each, func(j judgment) bool { return j.match&f.rows != 0 })
		hit, _, err := p.FirstOf(w.Context(), []*colstats.Batch{w.batch(p, w.files[i:i+1])})
		w.must(err)
		if first >= 0 && (hit == nil || hit.Read > first) {
			w.Fatalf("got %+v, but read %d matches %s", hit, first, w.describe(f, f.rows&each[first].match))
		}
	}
}

// Each read is evaluated in its own time zone, also if another read has the same expression.
func TestReadsOfDifferentZones(t *testing.T) {
	s := sampleOf("timestamp", "2024-01-01 00:00:00", "2024-01-01 05:00:00", "2024-01-01 10:00:00",
		"2024-01-01 23:00:00")
	inWorld(t, []sample{s.as(inPartition)}, func(w *world) {
		for _, n := range []int{1, forIndex} {
			w.checkInZones(w.accepted(append(numbered("hour(a) = %d00", n-1), "hour(a) = 0")...))
		}
	})
}

// The batch of a statement may compare expressions, and may be a part of a larger condition.
func TestBatchesOfStatements(t *testing.T) {
	for _, typ := range []string{"integer", "double", "string"} {
		s := sampleAround(typ, forBatch)
		inWorld(t, []sample{s, s.as(inPartition)}, func(w *world) {
			a := w.columns[0]
			for _, sql := range []string{"a = ?", "a > ?", "a < ?", "coalesce(b, a) = ?", "a >= ? AND b <= ?"} {
				statement, err := predicate.Prepare(sql)
				w.must(err)
				holes := strings.Count(sql, "?")
				values := drawnBatch{statement: statement, types: slices.Repeat([]schema.Type{a.Type}, holes)}
				for i := range forBatch {
					values.rows = append(values.rows, slices.Repeat([]predicate.Value{w.constant(i + 1)}, holes))
				}
				batch := values.whole(t)
				other := predicate.Gt(predicate.Col("a"), predicate.Lit(w.constant(0)))
				w.check(batch)
				w.check(predicate.AnyOf(batch, other))
				w.checkAnswers(predicate.Eq(batch, other))
			}
		})
	}
}

// A long OR may be FALSE or NULL, too.
func TestLongORsWithinConditions(t *testing.T) {
	for _, n := range []int{forIndex, forKeys} {
		for _, typ := range []string{"integer", "double"} {
			s := sampleAround(typ, n)
			inWorld(t, []sample{s, s.as(inPartition)}, func(w *world) {
				for _, shape := range []string{"a = $i AND b = $back", "a <=> $i AND b <=> $back"} {
					or := predicate.AnyOf(w.alternatives(shape, n)...).String()
					for _, format := range []string{
						"NOT (%s)", "(%s) IS NULL", "a = 1 AND (%s)", "a = 0 OR %s", "(%s) = (b > 1)",
					} {
						w.check(w.parse(fmt.Sprintf(format, or)))
					}
				}
			})
		}
	}
}
