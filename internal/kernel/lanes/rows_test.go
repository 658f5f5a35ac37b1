package lanes

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/expressions"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// randomRows returns n rows with the columns of an expression.
func randomRows(rng *rand.Rand, e predicate.Expr, mood expressions.Mood, n int, nulls float64) *cell.Row {
	rows := &cell.Row{Columns: predicate.ColumnsOf(e)}
	for _, c := range rows.Columns {
		rows.Arrays = append(rows.Arrays, expressions.Array(c.Type, expressions.Values(rng, c, mood, n, nulls)))
	}
	return rows
}

func describe(rows *cell.Row) string {
	var values []string
	for _, c := range rows.Columns {
		values = append(values, fmt.Sprintf("%s = %.100s", c, rows.Value(c).SQL()))
	}
	return strings.Join(values, ", ")
}

// identical tells the zeros apart.
func identical(a, b predicate.Value) bool {
	if a.Null || b.Null {
		return a.Null == b.Null
	}
	hasSign := formOf(a.Type) == floatForm && !math.IsNaN(a.F)
	return a.Compare(b) == 0 && (!hasSign || math.Signbit(a.F) == math.Signbit(b.F))
}

// checkRows compares an expression with the scalar evaluator in n rows. It returns how many of them were doubtful,
// although they have a result.
func checkRows(
	t *testing.T, rng *rand.Rand, e predicate.Expr, env *predicate.Env, rows *cell.Row, n int,
) (needless int) {
	t.Helper()
	typ := expressions.ArrowType(e.Type())
	if typ == nil || e.Type().Kind.Container() {
		return 0
	}
	x := Compile(e, env)
	b := array.NewBuilder(arrowtest.Allocator(t), typ)
	defer b.Release()
	doubtful := bitset.New(n)
	done, err := x.AppendOr(b, rows, n, func() (predicate.Value, error) {
		bitset.Set(doubtful, rows.Index)
		return predicate.NullOf(e.Type()), nil
	})
	got := b.NewArray()
	defer got.Release()
	if done != n || got.Len() != n || err != nil {
		t.Fatalf("%s: %d of %d rows, error %v", e, got.Len(), n, err)
	}

	wanted, yes, doubt := bitset.New(n), bitset.New(n), bitset.New(n)
	if e.Type().Kind == schema.Boolean {
		for w := range wanted {
			wanted[w] = (rng.Uint64() | rng.Uint64()) & bitset.Mask(w, n)
		}
		x.Match(yes, doubt, wanted, rows)
	}
	for i := range n {
		rows.Index = i
		want, err := predicate.Eval(e, env, rows)
		v := cell.OrNull(got, e.Type(), i)
		switch isTrue := bitset.Has(wanted, i) && err == nil && !want.Null && want.I != 0; {
		case bitset.Has(doubt, i) && bitset.Has(wanted, i) && !bitset.Has(yes, i):
		case bitset.Has(doubt, i), bitset.Has(yes, i) != isTrue, bitset.Has(wanted, i) && err != nil:
			t.Fatalf("%s in %v: Match has %t, want %s, error %v, for %s",
				e, env.Zone, bitset.Has(yes, i), want.SQL(), err, describe(rows))
		}
		switch {
		case bitset.Has(doubtful, i):
			needless += int(b2u(err == nil))
		case err != nil || !identical(v, want):
			t.Fatalf("%s in %v is %.100s, want %.100s, error %v, for %s",
				e, env.Zone, v.SQL(), want.SQL(), err, describe(rows))
		}
	}
	return needless
}

func randomEnv(rng *rand.Rand) predicate.Env {
	return predicate.Env{Zone: expressions.Zones[rng.IntN(len(expressions.Zones))]}
}

// Invariant 1, for each form on each type.
func TestEachFormEqualsTheScalarEvaluator(t *testing.T) {
	rng := rand.New(rand.NewPCG(allcases.Seed(), 1))
	for _, sql := range expressions.Each() {
		for round := range allcases.Share(3, 12) {
			env := randomEnv(rng)
			e, _ := expressions.Bind(sql, env)
			n := 100 + rng.IntN(100)
			checkRows(t, rng, e, &env, randomRows(rng, e, round > 0, n, 0.1), n)
		}
	}
}

// Invariant 1, for nested forms with constants.
func TestRandomExpressionsEqualTheScalarEvaluator(t *testing.T) {
	rng := rand.New(rand.NewPCG(allcases.Seed(), 2))
	for range allcases.Share(4000, 40_000) {
		env := randomEnv(rng)
		e, ok := expressions.Bind(expressions.Draw(rng, 1+rng.IntN(3)), env)
		if !ok {
			continue
		}
		n := []int{1, 63, 64, 65, 130}[rng.IntN(5)]
		nulls := []float64{0, 0.1, 0.1, 0.6}[rng.IntN(4)]
		checkRows(t, rng, e, &env, randomRows(rng, e, rng.IntN(4) > 0, n, nulls), n)
	}
}

// Invariant 1, for arguments at and beyond the limits of kernels. Many of these forms fail in each row.
func TestOddArgumentsEqualTheScalarEvaluator(t *testing.T) {
	const forms = `s LIKE cast(X'C3' AS string); u LIKE cast(X'25C325' AS string); u ILIKE cast(X'25C325' AS string);
		s ILIKE s2; s LIKE 'a!' ESCAPE '!'; s LIKE '!a%' ESCAPE '!'; s LIKE '!%%' ESCAPE '!';
		translate(s, s2, 'xyz'); translate(s, 'aet', s2); repeat(s, 20000); lpad(s, 70000, s2);
		round(fine, 38); round(fine, -18); round(fine, -19); round(fine, -21); round(l, -18); round(l, -19);
		round(d, 22); round(d, 23); round(d, -23); round(f, 10); round(f, 11); round(f, -11);
		fine * fine2; fine / big; big / fine; fine % e0; pmod(fine, e0); cast(d AS decimal(10,3));
		date_trunc('eon', ts); trunc(dt, 'hour'); next_day(dt, 'someday'); date_trunc(s, ts); date_format(ts, s);
		timestampadd(DAYOFYEAR, small, ts); timestampdiff(MICROSECOND, ts, ts2); from_utc_timestamp(ts, s);
		e < fine; e IN (fine, 1); ts - ts2 < dt - dt2; ts - ts2 IN (INTERVAL 1 HOUR);
		cast(concat('-922337203685477580', string(abs(small % 10))) AS bigint);
		cast(concat('922337203685477580', string(abs(small % 10))) AS bigint)`
	rng := rand.New(rand.NewPCG(allcases.Seed(), 5))
	for sql := range strings.SplitSeq(forms, ";") {
		for _, mood := range []expressions.Mood{expressions.Tame, expressions.Wild} {
			const n = 200
			env := predicate.Env{Zone: time.UTC}
			e, ok := expressions.Bind(sql, env)
			if !ok {
				t.Errorf("%s is rejected", sql)
				continue
			}
			checkRows(t, rng, e, &env, randomRows(rng, e, mood, n, 0.1), n)
		}
	}
}

// An evaluator that doubts everything would pass the other tests. Invariant 3.
func TestUsualValuesAreNotDoubted(t *testing.T) {
	const n = 200
	rng := rand.New(rand.NewPCG(allcases.Seed(), 3))
	env := predicate.Env{Zone: time.UTC}
	for _, sql := range expressions.Each() {
		e, _ := expressions.Bind(sql, env)
		rows := randomRows(rng, e, expressions.Tame, n, 0.1)
		failures := 0
		for rows.Index = range n {
			_, err := predicate.Eval(e, &env, rows)
			failures += int(b2u(err != nil))
		}
		if needless := checkRows(t, rng, e, &env, rows, n); failures == 0 && needless > 0 {
			t.Errorf("%s: %d of %d rows are doubtful", sql, needless, n)
		}
	}
}

func TestAppendStopsAtTheFirstError(t *testing.T) {
	const n, failing = 200, 130
	c := expressions.Column("l")
	values := make([]predicate.Value, n)
	for i := range values {
		values[i] = predicate.IntOf(schema.Long, int64(i%150-failing))
	}
	env := predicate.Env{}
	e, _ := expressions.Bind("1000 DIV l", env)
	rows := &cell.Row{Columns: []*schema.Column{c}}
	rows.Arrays = append(rows.Arrays, expressions.Array(c.Type, values))
	b := array.NewInt64Builder(arrowtest.Allocator(t))
	defer b.Release()
	done, err := Compile(e, &env).Append(b, rows, n)
	if done != failing || b.Len() != failing || err == nil || !strings.Contains(err.Error(), "DIVIDE_BY_ZERO") {
		t.Errorf("%d rows are done, with the error %v", done, err)
	}
}

// The loop would repeat the work of the scalar evaluator. Invariant 4.
func TestFailingLanesAreNotAllTried(t *testing.T) {
	tries := 0
	failed := eachLane(allLanes, func(int) bool {
		tries++
		return false
	})
	if failed != allLanes || tries > 2 {
		t.Errorf("%d tries find the failures %x", tries, failed)
	}
	const some = 1<<0 | 1<<9 | 1<<63
	if failed := eachLane(allLanes, func(i int) bool { return uint64(some)>>i&1 == 0 }); failed != some {
		t.Errorf("the failures are %x, want %x", failed, uint64(some))
	}
}

// The tables of the kernels hold for a character whatever stands around it.
func TestLetterCaseOfEachCharacter(t *testing.T) {
	for name, convert := range map[string]func(dst []byte, c *call, i int) []byte{
		"upper":   func(dst []byte, c *call, i int) []byte { return upperCase.append(dst, c.args[0], i) },
		"lower":   func(dst []byte, c *call, i int) []byte { return lowerCase.append(dst, c.args[0], i) },
		"initcap": initcap,
	} {
		f, _ := predicate.Lookup(name)
		v := vector{texts: new([width]string)}
		for r := range rune(0x40000) {
			v.texts[0] = fmt.Sprintf("a%c %[1]cB%[1]c\u0307", r)
			got := convert([]byte{}, &call{args: []*vector{&v}}, 0)
			if got == nil || r > 0x20000 && r%16 != 0 {
				continue
			}
			arg := predicate.StringOf(v.texts[0])
			if want, err := f.Eval(nil, []predicate.Value{arg}, arg.Type); err != nil || string(got) != want.S {
				t.Fatalf("%s of %U is %+q, want %+q, error %v", name, r, got, want.S, err)
			}
		}
	}
}

// FuzzCastsOfText covers the parsers of the kernels.
func FuzzCastsOfText(f *testing.F) {
	for _, seed := range []string{"-12", "1.50e+2", "2020-02-29 23:59:59.5", "true"} {
		f.Add(seed)
	}
	env := predicate.Env{Zone: time.UTC}
	var casts []predicate.Expr
	for typ := range strings.FieldsSeq("int bigint float double decimal(5,2) decimal(38,18) date timestamp boolean") {
		for _, cast := range []string{"cast", "try_cast"} {
			e, _ := expressions.Bind(cast+"(s AS "+typ+")", env)
			casts = append(casts, e)
		}
	}
	c := expressions.Column("s")
	f.Fuzz(func(t *testing.T, s string) {
		rows := &cell.Row{Columns: []*schema.Column{c}}
		rows.Arrays = append(rows.Arrays, expressions.Array(c.Type, []predicate.Value{predicate.StringOf(s)}))
		for _, e := range casts {
			checkRows(t, rand.New(rand.NewPCG(1, 1)), e, &env, rows, 1)
		}
	})
}
