package predicate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// The tests of package vectorized evaluate bound expressions, so they can't see a wrong rewrite. The tests in this file
// try all small cases, and their judge is a tree that the rewrite hasn't touched.

var compareOps = []CompareOp{EQ, NE, LT, LE, GT, GE, NullSafe}

// edgeNumbers are at and beside the limits of ranges and of precision.
var edgeNumbers = strings.Fields(`-Infinity -1e300 -1e20 -9223372036854775808 -2147483649 -2147483648 -1000 -999.99
	-129 -128 -0.5 -0.0 0 0.1 0.5 0.505 1 02 127 127.5 128 999.99 1000 16777216 16777217 2147483647 2147483648
	9007199254740992 9007199254740993 9223372036854775807 1e20 1e300 Infinity NaN`)

// edgeTimes include a day that Apia skipped, a midnight that Casablanca skipped, and the limits of timestamps.
var edgeTimes = strings.Fields(`-290308-12-22 1969-12-31T23:59:59.999999 1970-01-01 1970-01-01T00:00:00.000001
	2008-05-31T23:30:00 2008-06-01 2011-12-29T12:00:00 2011-12-30 2011-12-31 2012-01-01 +294247-01-10`)

// valuesOf returns NULL, and the distinct values of the texts that are valid for a type.
func valuesOf(typ schema.Type, texts []string, env *Env) []Value {
	values := []Value{NullOf(typ)}
	seen := map[string]bool{}
	for _, text := range texts {
		if v, err := CastValue(StringOf(text), typ, env); err == nil && !seen[v.SQL()] {
			seen[v.SQL()] = true
			values = append(values, v)
		}
	}
	return values
}

// A comparison of a cast with constants has the same value after binding, which may remove the cast. Invariant 5.
func TestAllComparisonsOfCasts(t *testing.T) {
	numbers := []schema.Type{
		booleanType, {Kind: schema.Byte}, {Kind: schema.Short}, {Kind: schema.Integer}, longType, {Kind: schema.Float},
		doubleType, decimalType(4, 2), decimalType(5, 2), decimalType(6, 0), decimalType(24, 3), stringType,
	}
	times := []schema.Type{{Kind: schema.Date}, {Kind: schema.Timestamp}, {Kind: schema.TimestampNTZ}, stringType}
	removed := 0
	allPairs := func(types []schema.Type, texts []string, zone *time.Location) {
		for _, from := range types {
			for _, to := range types {
				removed += checkCast(t, from, to, texts, &Env{Zone: zone})
			}
		}
	}
	allPairs(numbers, edgeNumbers, time.UTC)
	allPairs([]schema.Type{longType, doubleType, {Kind: schema.Timestamp}}, append(edgeTimes, "0", "0.5"), time.UTC)
	for _, zone := range testZones {
		allPairs(times, edgeTimes, zone)
	}
	if removed < 5000 {
		t.Errorf("only %d casts were removed", removed)
	}
}

// checkCast compares one cast with all constants, for all rows. It returns how often binding removed the cast.
func checkCast(t *testing.T, from, to schema.Type, texts []string, env *Env) (removed int) {
	if from == to {
		return 0
	}
	table, err := schema.Parse(fmt.Sprintf(`{"type":"struct","fields":[{"name":"x","type":%q}]}`, from), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	x := bindText(t, "x", table, *env).(*Column)
	for _, try := range []bool{failIfInvalid, nullIfInvalid} {
		cast := &Cast{X: x, To: to, Try: try}
		var rows []mapRow
		for _, v := range valuesOf(from, texts, env) {
			row := mapRow{x.Col: v}
			if _, err := Eval(cast, env, row); err == nil {
				rows = append(rows, row)
			}
		}
		for _, plain := range comparisonsWith(cast, valuesOf(to, texts, env)) {
			bound, err := BindValue(plain, table, *env)
			if err != nil {
				t.Fatalf("%s: %v", plain, err)
			}
			if bound.String() == plain.String() {
				continue
			}
			if !strings.Contains(bound.String(), "CAST(x") {
				removed++
			}
			checkValues(t, plain, bound, env, rows)
		}
	}
	return removed
}

// comparisonsWith returns the comparisons of x with each constant, and lists of them. The first constant is NULL.
func comparisonsWith(x Expr, constants []Value) (all []Expr) {
	var list []Expr
	for _, v := range constants {
		c := Lit(v)
		for _, op := range compareOps {
			all = append(all, &Compare{Op: op, L: x, R: c})
		}
		list = append(list, c)
		all = append(all, OneOf(x, c), OneOf(x, list[0], c), OneOf(x, c, list[len(list)/2], c))
	}
	for _, op := range compareOps {
		all = append(all, &Compare{Op: op, L: list[len(list)/2], R: x}, &Compare{Op: op, L: x, R: x})
	}
	return append(all, OneOf(x, list...), OneOf(x, list[1:]...))
}

// checkValues demands that two typed trees have the same value for each row.
func checkValues(t *testing.T, plain, rewritten Expr, env *Env, rows []mapRow) {
	t.Helper()
	for _, row := range rows {
		want, err := Eval(plain, env, row)
		if err != nil {
			t.Fatalf("%s: %v", plain, err)
		}
		if got, err := Eval(rewritten, env, row); err != nil || !sameValue(got, want) {
			t.Fatalf("%s is %s, but %s is %s for %v in %v: %v",
				plain, want.SQL(), rewritten, got.SQL(), row, env.Zone, err)
		}
	}
}

func parseText(t *testing.T, sql string) Expr {
	t.Helper()
	e, err := Parse(sql, ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func bindText(t *testing.T, sql string, table *schema.Table, env Env) Expr {
	t.Helper()
	bound, err := BindValue(parseText(t, sql), table, env)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return bound
}

// rowsOf returns all pairs of NULL and some values for two columns.
func rowsOf(t *testing.T, table *schema.Table, first, second string, texts ...string) (rows []mapRow) {
	a := mentioned(bindText(t, first, table, Env{}))[0]
	b := mentioned(bindText(t, second, table, Env{}))[0]
	for _, x := range valuesOf(a.Type, texts, &Env{}) {
		for _, y := range valuesOf(b.Type, texts, &Env{}) {
			rows = append(rows, mapRow{a: x, b: y})
		}
	}
	return rows
}

// checkSharpened demands that sharpening keeps for which rows a filter is TRUE, and that no further row fails.
func checkSharpened(t *testing.T, table *schema.Table, plain Expr, rows []mapRow) {
	env := &Env{}
	sharp, err := (&binder{table: table, env: env}).sharpen(plain)
	if err != nil {
		t.Fatalf("%s: %v", plain, err)
	}
	for _, row := range rows {
		want, err := Eval(plain, env, row)
		if err != nil {
			continue
		}
		if got, err := Eval(sharp, env, row); err != nil || isTrue(got) != isTrue(want) {
			t.Fatalf("%s is %s, but %s is %s for %v: %v", plain, want.SQL(), sharp, got.SQL(), row, err)
		}
	}
}

// Invariant 5.
func TestAllPairsOfConditions(t *testing.T) {
	table := testTable(t)
	rows := rowsOf(t, table, "d", "i", "-1", "-0.0", "0", "1", "2")
	texts := []string{
		"TRUE", "boolean(NULL)", "d IS NULL", "i IS NULL", "i = 0", "d IN (0, 1)", "d IN (1, NULL)", "d IN (i, 2)",
		"string(d) LIKE '-%'", "CASE WHEN i <> 0 THEN 1 / i > 0 END", "d > 0 OR i = 1", "d >= 1 AND d <= 1",
	}
	for _, op := range compareOps {
		for _, operand := range []string{"0", "1", "i"} {
			texts = append(texts, fmt.Sprintf("d %s %s", op, operand))
		}
	}
	var conditions []Expr
	for _, text := range texts {
		e := bindText(t, text, table, Env{})
		conditions = append(conditions, e, Negate(e))
	}
	for _, a := range conditions {
		for _, b := range conditions {
			checkSharpened(t, table, AllOf(a, b), rows)
			checkSharpened(t, table, Negate(AllOf(a, b)), rows)
		}
	}
}

// Joining two ORs with a common operand must not move a division ahead of its guard.
func TestAllPlacesOfAGuard(t *testing.T) {
	table := testTable(t)
	rows := rowsOf(t, table, "i", "l", "0", "1")
	var conditions, ors []Expr
	for _, text := range []string{"i > 0", "i < 1", "i IS NULL", "l > 0", "l / i > 0"} {
		conditions = append(conditions, bindText(t, text, table, Env{}))
	}
	for _, a := range conditions {
		for _, b := range conditions {
			ors = append(ors, AnyOf(a, b))
		}
	}
	for _, left := range ors {
		for _, right := range ors {
			for _, other := range conditions {
				checkSharpened(t, table, AllOf(other, left, right), rows)
				checkSharpened(t, table, AllOf(left, other, right), rows)
				checkSharpened(t, table, AllOf(left, right, other), rows)
			}
		}
	}
}

// Folding evaluates an operation in each branch of a CASE. The judge applies it to a column with the value of the CASE.
func TestAllBranchesOfACase(t *testing.T) {
	table := testTable(t)
	env := Env{}
	rows := rowsOf(t, table, "bo", "i", "0", "1")
	d := bindText(t, "d", table, env).(*Column).Col
	branches := []string{"double(NULL)", "-1D", "1D", "double('NaN')", "double(i)"}
	endings := []string{"END", "WHEN i = 0 THEN 1D ELSE 1D END"}
	for _, branch := range branches {
		endings = append(endings, "ELSE "+branch+" END")
	}
	for _, operation := range []string{
		"string(%s * 0D)", "%s IS NULL", "%s <=> 1", "%s + i", "%s + if(bo, 1D, 2D)", "%s IN (1, NULL)",
	} {
		plain := bindText(t, fmt.Sprintf(operation, "d"), table, env)
		for _, then := range branches {
			for _, ending := range endings {
				sql := fmt.Sprintf("CASE WHEN bo THEN %s %s", then, ending)
				operand := bindText(t, sql, table, env)
				for _, row := range rows {
					var err error
					if row[d], err = Eval(operand, &env, row); err != nil {
						t.Fatal(err)
					}
				}
				checkValues(t, plain, bindText(t, fmt.Sprintf(operation, sql), table, env), &env, rows)
			}
		}
	}
}

// A batch compares its values as a column of their type would. Its cover keeps each row that matches.
func TestAllComparisonsOfABatch(t *testing.T) {
	table := testTable(t)
	env := Env{}
	for _, pair := range [][2]string{
		{"i", "l"}, {"i", "d"}, {"i", "dec"}, {"d", "i"}, {"f", "d"}, {"d", "f"}, {"dec", "dec2"}, {"dec", "i"},
		{"s", "s2"},
	} {
		rows := rowsOf(t, table, pair[0], pair[1], "-1", "0.1", "1", "1.005", "2")
		source := bindText(t, pair[1], table, env).(*Column).Col
		for _, op := range []CompareOp{EQ, LT, LE, GT, GE} {
			plain := bindText(t, pair[0]+op.String()+pair[1], table, env)
			for _, row := range rows {
				var values boxes.Builder
				addValue(&values, new(row[source]))
				batch := newBatch([]Expr{Col(pair[0])}, []term{{op: op, typ: source.Type, values: values.Column()}})
				cover, err := (&binder{table: table, env: &env}).cover(batch)
				if err != nil {
					t.Fatal(err)
				}
				want, err := Eval(plain, &env, row)
				if err != nil {
					t.Fatal(err)
				}
				for _, e := range []Expr{batch, batch.writtenOut(), AllOf(batch, cover)} {
					p, err := Bind(e, table, env)
					if err != nil {
						t.Fatal(err)
					}
					if got, err := p.Eval(row); err != nil || isTrue(got) != isTrue(want) {
						t.Fatalf("%s is %s, but %s is %s for %v: %v", plain, want.SQL(), e, got.SQL(), row, err)
					}
				}
			}
		}
	}
}

// A binder that rewrites nothing would pass most tests above. And no row can judge a random function.
func TestWhichFiltersBecomeFalse(t *testing.T) {
	table := testTable(t)
	for sql, want := range map[string]bool{
		"if(bo, 1, 2) = 3":                           true,
		"i > 1 AND i <= 1":                           true,
		"i IN (1, 4) AND i > 1 AND i < 3":            true,
		"i IS NULL AND i < p":                        true,
		"(bo OR i < 1) AND (bo OR i > 2) AND NOT bo": true,
		"dt = TIMESTAMP '2020-01-01 12:00:00'":       true,
		"dec = 1000":                                 true,
		"rand() < 0.1 AND rand() > 0.9":              false,
		"lc = 'a' AND lc = 'A'":                      false,
		"f = 0 AND string(f) = '-0.0'":               false,
	} {
		if root := mustBind(t, sql, table).Root; (truth(root) < 0) != want {
			t.Errorf("%s binds to %s", sql, root)
		}
	}
	const twoDraws = "(rand() < 0.5 OR i < 1) AND (rand() < 0.5 OR i > 2)"
	if root := mustBind(t, twoDraws, table).Root; len(Conjuncts(root)) != 2 {
		t.Errorf("%s binds to %s", twoDraws, root)
	}
}
