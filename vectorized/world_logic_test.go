package vectorized

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// These tests check conditions and their combinations in small worlds. Invariants 1 and 3.

var comparisonOperators = []string{"=", "<>", "<", "<=", ">", ">=", "<=>"}

// compared returns a format with each comparison operator.
func compared(format string) (conditions []string) {
	for _, op := range comparisonOperators {
		conditions = append(conditions, fmt.Sprintf(format, op))
	}
	return conditions
}

// checkAnswers checks whether a condition may be TRUE, FALSE and NULL. It is bound as a value, so the planner also
// meets forms that binding removes from the top of a read.
func (w *world) checkAnswers(condition predicate.Expr) {
	w.checkMeaning(w.bind(condition, w.declared), w.bind(condition, w.session))
}

// checkMeaning is like checkAnswers for a bound condition, whose result for a row is that of another one.
func (w *world) checkMeaning(condition, meaning predicate.Expr) {
	for _, question := range []func(predicate.Expr) predicate.Expr{
		func(e predicate.Expr) predicate.Expr { return e },
		func(e predicate.Expr) predicate.Expr { return &predicate.Not{X: e} },
		predicate.Null,
	} {
		read := &predicate.Predicate{Root: question(condition), Table: w.table, Env: w.declared}
		p, err := Compile([]*predicate.Predicate{read}, Options{})
		w.must(err)
		w.checkVerdicts(p, w.judge(question(meaning)))
	}
}

func TestComparisonsWithEachValue(t *testing.T) {
	conditions := slices.Concat(compared("a %s ?"), compared("? %s a"), compared("a %s NULL"),
		[]string{"a IN (?, NULL)", "a IN (NULL)", "a IN (?, coalesce(a, NULL))", "a IS NULL"})
	check := func(w *world, conditions []predicate.Expr) {
		for _, e := range conditions {
			w.checkAnswers(e)
		}
	}
	for _, f := range []family{integers, decimals, floats, texts, booleans} {
		inFamilies(t, check, family{1, f.samples, conditions})
	}
}

func TestComparisonsOfTwoColumns(t *testing.T) {
	for _, s := range slices.Concat(numberPairSamples, otherPairSamples, []sample{zerosAndNaN}) {
		for _, roles := range [][2]role{{inData, inData}, {inPartition, inSummary}, {inData, unbounded}} {
			inWorld(t, []sample{s.as(roles[0]), s.as(roles[1])}, func(w *world) {
				for _, e := range w.accepted(append(compared("a %s b"), "b < a")...) {
					w.checkAnswers(e)
				}
			})
		}
	}
}

// The kernels, the reference and the templates each have their own code for ranges and lists.
func TestRangesAndListsOfAllValues(t *testing.T) {
	conditions := append(compared("a %s ?"),
		"a IN (?, ?)", "a NOT IN (?, ?)",
		"a BETWEEN ? AND ?", "a > ? AND a < ?", "a > ? AND a >= ?", "a < ? AND a <= ?")
	for _, s := range []sample{
		sampleOf("byte", "-128", "0", "1", "3", "127"),
		sampleOf("double", "-Infinity", "-0.0", "0.0", "Infinity", "NaN"),
		sampleOf("decimal(3,1)", "-99.9", "0", "0.1", "99.9"),
		sampleOf("string", "", "a", "a\x00", "b"),
		sampleOf("date", "1969-12-31", "1970-01-01", "9999-12-31"),
		sampleOf("timestamp", "1969-12-31 23:59:59.999999", "1970-01-01", "9999-12-31"),
		sampleOf("boolean", "false", "true").as(inSummary),
		threeIntegers.as(unbounded),
	} {
		inWorld(t, []sample{s}, func(w *world) {
			templates := NewTemplates(w.table)
			for _, e := range w.accepted(conditions...) {
				want := w.judge(w.bind(e, w.session))
				w.checkStrategies(w.compile(e), want)
				if p := templates.Compile(e, Options{}); p != nil {
					w.checkVerdicts(p, want)
				}
			}
		})
	}
}

// checkStrategies checks a program with each strategy for steps, and with the reference.
func (w *world) checkStrategies(p *Program, want judgment) {
	for _, forced := range []strategy{byIntervals | bySparse, bySieve, byBinarySearch, 0} {
		w.scratch.run.forced = forced
		w.checkVerdicts(p, want)
	}
	slow := *p
	slow.options.Reference = true
	w.checkVerdicts(&slow, want)
}

func TestAllShortLikePatterns(t *testing.T) {
	patterns := []string{""}
	for i := 0; len(patterns[i]) < 3; i++ {
		for _, next := range []string{"a", "%", "_", "!"} {
			patterns = append(patterns, patterns[i]+next)
		}
	}
	inWorld(t, []sample{sampleOf("string", "", "!", "%", "%a", "_", "a", "a%", "aa", "aab", "b")}, func(w *world) {
		for _, pattern := range patterns {
			for _, e := range w.accepted("a LIKE '" + pattern + "' ESCAPE '!'") {
				w.checkValueSet(e)
				w.checkAnswers(e)
			}
		}
	})
}

// A prefix need not be valid UTF-8, and its last byte may have no successor.
func TestPrefixesOfAnyBytes(t *testing.T) {
	s := sampleOf("string", "a", "a\ufffd", "a\xff", "a\xffb", "b", "\xff")
	inWorld(t, []sample{s}, func(w *world) {
		a := predicate.Col("a")
		for _, prefix := range s.values {
			pattern := &predicate.Literal{Value: predicate.StringOf(prefix + "%")}
			w.checkAnswers(&predicate.Like{X: a, Pattern: pattern, Escape: '!'})
			start := &predicate.Literal{Value: predicate.StringOf(prefix)}
			w.checkAnswers(&predicate.Call{Name: "startswith", Args: []predicate.Expr{a, start}})
		}
	})
	if p := parseLike("a\xff%", '!'); p != nil {
		t.Errorf("a pattern that isn't UTF-8 is taken for the prefix %q", p.prefix)
	}
}

var (
	threeIntegers = sampleOf("integer", "0", "1", "2")
	twoIntegers   = sampleOf("integer", "0", "1")
	zerosAndNaN   = sampleOf("double", "-0.0", "0.0", "NaN")
)

// checkJunctions checks the AND and the OR of any two conditions.
func (w *world) checkJunctions(conditions ...string) {
	for i, x := range conditions {
		for _, y := range conditions[i:] {
			w.checkAnswers(w.parse("(" + x + ") AND (" + y + ")"))
			w.checkAnswers(w.parse("(" + y + ") OR (" + x + ")"))
		}
	}
}

func TestJunctionsOfIntegers(t *testing.T) {
	inWorld(t, []sample{threeIntegers, threeIntegers}, func(w *world) {
		w.checkJunctions(
			"a = 1", "a <> 1", "a < 2", "a IN (0, 2)", "a IS NULL", "a = 1 OR a IS NULL", "a % 2 = 0", "b > 0",
			"a = b", "NOT a = b", "a < b", "a <=> b", "a = b + 1", "a + b IN (1, 3)", "coalesce(a, b) = 0",
			"a = 0 OR b = 1", "a > 0 AND b < 2", "a < 1 OR a = 2", "a IN (1, 2)", "CAST(NULL AS BOOLEAN)")
	})
}

// If a term allows one value of a column, the planner puts this value into the other terms.
func TestJunctionsOfThreeColumns(t *testing.T) {
	inWorld(t, []sample{twoIntegers, twoIntegers, twoIntegers}, func(w *world) {
		w.checkJunctions("a > 0 AND a < 2", "a = b", "b = c", "a + b = c", "a IN (b, c)",
			"(b < nullif(a, 1) AND c = 1) IS NULL")
	})
}

// Equal floats can differ in their sign, so one can't take the place of the other.
func TestJunctionsOfFloats(t *testing.T) {
	for _, r := range []role{inPartition, inData} {
		inWorld(t, []sample{zerosAndNaN.as(r), zerosAndNaN.as(r)}, func(w *world) {
			w.checkJunctions(
				"a = 0", "a > 0", "a = b", "a < b", "string(a) = '-0.0'", "string(a) < string(b)", "isnan(b)")
		})
	}
}

// An inner junction is planned for the rows that the outer one allows, and may occur again without this premise.
func TestNestedJunctions(t *testing.T) {
	conditions := []string{"a = 1", "a < 2", "b = 0", "a = b"}
	inWorld(t, []sample{threeIntegers, twoIntegers}, func(w *world) {
		for _, format := range []string{
			"%s AND (%s AND %s OR b IS NULL)",
			"%s AND (%s OR %s) OR NOT %[1]s AND (%[2]s OR %[3]s)",
			"%s OR NOT (%s OR NOT %s)",
		} {
			for _, x := range conditions {
				for _, y := range conditions {
					for _, z := range conditions {
						w.checkAnswers(w.parse(fmt.Sprintf(format, x, y, z)))
					}
				}
			}
		}
	})
}

func TestConditionsOnConditions(t *testing.T) {
	operands := []string{"true", "false", "CAST(NULL AS BOOLEAN)", "(b = 1)"}
	formats := []string{"%s IS NULL", "%s IS NOT TRUE", "%s IN (true, NULL)"}
	for _, x := range operands {
		formats = append(formats, compared("%%s %s "+x)...)
		formats = append(formats,
			"coalesce(%s, "+x+")", "CASE WHEN %s THEN "+x+" END", "CASE WHEN %s THEN false WHEN a = 1 THEN "+x+" END",
			"nvl2(%s, "+x+", false)", "if(%s IS NULL, %[1]s, "+x+")", "if(NOT (%s = false), %[1]s, "+x+")",
			"if(NOT (%s <=> true), %[1]s, "+x+")", "if((%s IS NULL) = (a = 1), %[1]s, "+x+")")
		for _, y := range operands {
			formats = append(formats, "if(%s, "+x+", "+y+")")
		}
	}
	inWorld(t, []sample{twoIntegers, twoIntegers}, func(w *world) {
		for _, format := range formats {
			for _, condition := range []string{"(a < b)", "(a = 1 AND b = 0)", "(a % 2 = 0)"} {
				e := w.parse(fmt.Sprintf(format, condition))
				w.checkValueSet(e)
				w.checkAnswers(e)
			}
		}
	})
}

// A choice among booleans may have one branch with bounds, and one without.
func TestChoicesAmongBooleans(t *testing.T) {
	s := sampleOf("boolean", "false", "true")
	inWorld(t, []sample{s.as(inSummary), s}, func(w *world) {
		for _, condition := range []string{"coalesce(a, b)", "coalesce(b, a)", "if(a, ?, b)", "if(a, b, ?)"} {
			for _, e := range w.fill(condition) {
				w.checkAnswers(e)
			}
		}
	})
}

// Results for partition values are cached. They must not serve for a summary of several values, or for data.
// Invariant 2.
func TestCachedResultsOfPartitions(t *testing.T) {
	conditions := []string{
		"a % 2 = 1", "a + b > 1", "string(a) = '0.0'", "coalesce(a, b) = 1",
		"a % 2 = 0 AND b % 2 = 0", "a % 2 = 1 OR b % 2 = 1", "a % 2 = 0 OR b % 2 = 0",
	}
	for _, s := range []sample{threeIntegers, sampleOf("double", "-0.0", "0.0", "1", "NaN")} {
		for _, r := range []role{inSummary, inData} {
			inWorld(t, []sample{s.as(inSummary), twoIntegers.as(r)}, func(w *world) {
				for _, condition := range conditions {
					e := w.parse(condition)
					p := w.compile(e)
					want := w.judge(w.bind(e, w.session))
					w.checkVerdicts(p, want)
					w.checkVerdicts(p, want) // with a full cache
				}
			})
		}
	}
}

// As in Spark, a partition predicate that fails for a file is an error. That takes the file's exact values.
func TestOnlyKnownPartitionsRaiseErrors(t *testing.T) {
	w := newWorld(t, threeIntegers.as(inSummary), threeIntegers.as(inPartition), twoIntegers.as(inPartition))
	w.options.Verdicts = false
	impossible := w.parse("c > 1 AND c < 2") // without verdicts, the batch lacks its column
	for _, condition := range []string{
		"coalesce(a, 1) / b > 0",
		"1 / coalesce(a, 0) > 1 / coalesce(b, 1)",
		"if(a > 0, a, 1 DIV b) + 1 > 0",
		"string(1 / b) = string(float(sign(a)) * 3.4e38F)", // the second text is unknown
	} {
		e := w.parse(condition)
		p := w.compile(impossible, w.parse("a = 5"), e)
		fails := w.judge(w.bind(e, w.session)).fails
		for i, f := range w.files {
			_, err := p.Eval(w.batch(p, w.files[i:i+1]), &w.scratch)
			if err != nil && (!isRaised(err) || f.rows&^fails != 0) {
				t.Fatalf("%s: %v for %s", e, err, w.describe(f, f.rows))
			}
			if err == nil && bits.OnesCount64(f.rows) == 1 && f.rows&fails != 0 {
				t.Fatalf("%s: no error for %s", e, w.describe(f, f.rows))
			}
		}
	}
}

// Intervals, arrays and structs have no order here. Only their NULLs and single values prove something.
func TestTypesWithoutOrder(t *testing.T) {
	days := sampleOf("date", "2024-01-01", "2024-01-02")
	inWorld(t, []sample{days, days}, func(w *world) {
		for _, format := range []string{
			"(%s - DATE'2024-01-01')", "split(string(%s), '-')", "nvl2(%s, named_struct('x', %[1]s), NULL)",
		} {
			operands := strings.NewReplacer("$a", fmt.Sprintf(format, "a"), "$b", fmt.Sprintf(format, "b"),
				"$1", fmt.Sprintf(format, "DATE'2024-01-01'"), "$2", fmt.Sprintf(format, "DATE'2024-01-02'"))
			for _, condition := range unorderedConditions {
				w.checkAnswers(w.parse(operands.Replace(condition)))
			}
		}
	})
}

// A column without an order may have any value. A variant that isn't NULL may still become NULL in a cast.
func TestColumnsWithoutOrderKeepFiles(t *testing.T) {
	for _, tt := range []struct{ typ, condition string }{
		{"interval day", "a = INTERVAL 1 DAY"},
		{"variant", "CAST(a AS STRING) IS NULL"},
		{"variant", "CAST(a AS INT) = 1"},
	} {
		t.Run(tt.condition, func(t *testing.T) {
			w := newWorld(t, sampleOf(tt.typ).as(unbounded))
			p := w.compile(w.parse(tt.condition))
			result, err := p.Eval(w.batch(p, w.files), &w.scratch)
			w.must(err)
			for i, state := range w.columns[0].states {
				if got := result.Verdict(i); got != Some && !state.allNull {
					t.Errorf("file %d is %v", i, got)
				}
			}
		})
	}
}

// unorderedConditions have two operands that vary, and two constants.
var unorderedConditions = slices.Concat(compared("$a %s $b"), compared("$a %s $1"), compared("$a %s $a"), []string{
	"$a IN ($1, $2)", "$a IN ($1, NULL)", "$a IN ($b, $1)", "$a IN ($b, NULL)", "$1 IN ($a, $b)", "$a IS NULL",
	"$a = $b AND $a = $1", "$a IS NOT NULL AND $a <= $b", "coalesce($a, $1) = $2", "$a > $2 AND $a < $1",
	"if($a IS NULL, $1, $2) = $2", "coalesce($a, $b) IS NULL", "$a IN ($2, $1)", "string($a) > ''",
	"$a IN (if($b IS NULL, $2, $b), if($b IS NULL, $1, $b))",
})

// The evaluator of rows knows no collations. So the judge compares plain strings in lower case.
func TestCollatedStrings(t *testing.T) {
	collated := sampleOf("string collate UTF8_LCASE", "A", "B", "a")
	plain := tableOf(t, sampleOf("string"), sampleOf("string"))
	conditions := slices.Concat(unorderedConditions, []string{
		"$a LIKE $1", "$a LIKE 'b%'", "startswith($a, $2)",
		"$a = $1 AND $a = 'b'", "$a >= $2 AND $a <= $1", "$a IN ($1, 'c') AND $a IN ('b', 'd')",
	})
	inWorld(t, []sample{collated, collated.as(inPartition)}, func(w *world) {
		for _, operand := range []string{"a", "CASE WHEN a IS NULL THEN a WHEN b IS NULL THEN 'A' ELSE 'B' END"} {
			written := strings.NewReplacer("$a", operand, "$b", "b", "$1", "'B'", "$2", "'a'")
			meant := strings.NewReplacer("$a", "lower("+operand+")", "$b", "lower(b)", "$1", "'b'", "$2", "'a'")
			for _, condition := range conditions {
				meaning, err := predicate.BindValue(w.parse(meant.Replace(condition)), plain, w.session)
				w.must(err)
				w.checkMeaning(w.bind(w.parse(written.Replace(condition)), w.declared), meaning)
			}
		}
	})
}

// Strings that are equal in a collation can differ in their bytes, so one can't take the place of the other.
func TestEqualStringsOfACollation(t *testing.T) {
	const written = "a = CAST(b AS STRING COLLATE UTF8_LCASE) AND binary(a) = X'41'"
	const meant = "lower(a) = lower(b) AND binary(a) = X'41'"
	plain := sampleOf("string", "A", "a")
	inWorld(t, []sample{sampleOf("string collate UTF8_LCASE", "A", "a"), plain}, func(w *world) {
		meaning, err := predicate.BindValue(w.parse(meant), tableOf(t, plain, plain), w.session)
		w.must(err)
		w.checkMeaning(w.bind(w.parse(written), w.declared), meaning)
	})
}

// An opaque expression such as rand() may have another value each time, even if the tree has the same node twice.
func TestOpaqueExpressions(t *testing.T) {
	conditions := append(compared("a + c %s b + c"),
		"a < c AND NOT a < c", "a = 0 AND a + b < c", "a = b AND a < c", "a = 1 OR c > 0", "a IN (c, 1)",
		"if(c > 0, a, b) = 1", "if(c IS NOT NULL, c, a) = 0")
	inWorld(t, []sample{twoIntegers, twoIntegers, sampleOf("integer")}, func(w *world) {
		c := w.columns[2].Column
		opaque := &predicate.Opaque{SQL: "c", Typ: c.Type}
		null := predicate.Lit(predicate.NullOf(c.Type))
		values := []predicate.Expr{predicate.Lit(int32(0)), predicate.Lit(int32(1)), null}
		for _, condition := range conditions {
			e := w.bind(w.parse(condition), w.session)
			for _, first := range values {
				for _, second := range values {
					w.checkMeaning(replaceColumn(e, c, opaque, opaque), replaceColumn(e, c, first, second))
				}
			}
		}
	})
}

// Binding removes the comparison of an expression with itself, but the planner's substitutions can make one.
func TestComparisonsOfANodeWithItself(t *testing.T) {
	inWorld(t, []sample{zerosAndNaN, zerosAndNaN}, func(w *world) {
		a := w.bind(predicate.Col("a"), w.session)
		random := w.bind(w.parse("rand()"), w.session)
		for _, e := range w.accepted(compared("a %s b")...) {
			comparison := w.bind(e, w.session)
			same := predicate.WithChildren(comparison, []predicate.Expr{a, a})
			w.checkMeaning(same, same)
			w.checkMeaning(predicate.WithChildren(comparison, []predicate.Expr{random, random}), comparison)
		}
	})
}

// replaceColumn replaces the occurrences of a column by some expressions, from left to right.
func replaceColumn(e predicate.Expr, c *schema.Column, by ...predicate.Expr) predicate.Expr {
	var replace func(predicate.Expr) predicate.Expr
	replace = func(e predicate.Expr) predicate.Expr {
		if column, ok := e.(*predicate.Column); ok && column.Col == c {
			next := by[0]
			by = by[1:]
			return next
		}
		var children []predicate.Expr
		for _, child := range e.Children() {
			children = append(children, replace(child))
		}
		return predicate.WithChildren(e, children)
	}
	return replace(e)
}

// Without the zone or the exact clock, only a range is known of a constant.
func TestConstantsWithinRanges(t *testing.T) {
	conditions := slices.Concat(compared("a %s $"), compared("$ %s a"), []string{
		"a IN ($, ?)", "a IN ($, NULL)", "a IN ($, TIMESTAMP'2024-06-01')",
		"coalesce(a, $) IN ($, ?)", "a = ? AND $ > ?", "a = ? OR $ > ?",
	})
	instants := sampleOf("timestamp", "2024-01-01", "2024-02-29 12:00:00Z", "2024-02-29 13:00:00Z", "2025-01-01")
	inWorld(t, []sample{instants.in("Asia/Tokyo")}, func(w *world) {
		w.declared = predicate.Env{Since: w.session.Now.Add(-time.Hour), Now: w.session.Now.Add(time.Hour)}
		for _, condition := range conditions {
			for _, constant := range []string{"TIMESTAMP'2024-02-29 21:00:00'", "now()"} {
				for _, e := range w.fill(strings.ReplaceAll(condition, "$", constant)) {
					w.checkAnswers(e)
				}
			}
		}
	})
}

// A name in double quotes is a text for some sessions, and a column for others. A verdict must hold for both.
func TestBothMeaningsOfDoubleQuotes(t *testing.T) {
	s := sampleOf("string", "a", "b", "c")
	inWorld(t, []sample{s, s}, func(w *world) {
		for _, condition := range compared(`a %s "b"`) {
			p, err := CompileSQL(w.table, []string{condition}, Options{Verdicts: true})
			w.must(err)
			for _, quote := range []string{"'", "`"} {
				meaning := w.parse(strings.ReplaceAll(condition, `"`, quote))
				w.checkVerdicts(p, w.judge(w.bind(meaning, w.session)))
			}
		}
	})
}
