package predicate

import (
	"errors"
	"math/big"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// sameValue reports whether two results are equal. NULL equals NULL, and NaN equals NaN.
func sameValue(a, b Value) bool {
	if a.Null || b.Null {
		return a.Null == b.Null
	}
	return a.Compare(b) == 0
}

// Binding may change NULL to FALSE, and may find a result where the original tree raises an error. Any other difference
// is a bug. Invariant 5.
func TestBindKeepsForWhichRowsItIsTrue(t *testing.T) {
	table := testTable(t)
	rapid.Check(t, func(t *rapid.T) {
		e := genPredicate(t, table, 3)
		env := Env{Zone: rapid.SampledFrom(testZones).Draw(t, "zone")}
		b := &binder{table: table, env: &env}
		plain, err := b.bind(e)
		var rejected *BindError
		if errors.As(err, &rejected) {
			t.Skip(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		sharp, err := b.sharpen(plain)
		if errors.As(err, &rejected) {
			t.Skip(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		for range 8 {
			row := genRow(t, table)
			want, err := Eval(plain, &env, row)
			if err != nil {
				continue
			}
			got, err := Eval(sharp, &env, row)
			if err != nil {
				continue // in another order, an error may come first
			}
			if isTrue(got) != isTrue(want) {
				t.Fatalf("%s\nbinds to %s: %s\nsharpens to %s: %s\nrow %v", e, plain, want.SQL(), sharp, got.SQL(), row)
			}
		}
	})
}

func isTrue(v Value) bool { return !v.Null && v.I != 0 }

var testZones = func() []*time.Location {
	zones := []*time.Location{time.UTC}
	for _, name := range []string{
		"Europe/Paris", "America/Los_Angeles", "Pacific/Apia", "Asia/Kathmandu", "Africa/Casablanca",
	} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			panic(err)
		}
		zones = append(zones, zone)
	}
	return zones
}()

// These are the laws of three-valued logic. Each side is evaluated without simplification.
func TestThreeValuedLaws(t *testing.T) {
	table := testTable(t)
	laws := map[string]func(a, b Expr) (Expr, Expr){
		"double negation": func(a, _ Expr) (Expr, Expr) { return &Not{X: &Not{X: a}}, a },
		"De Morgan": func(a, b Expr) (Expr, Expr) {
			return &Not{X: AllOf(a, b)}, AnyOf(&Not{X: a}, &Not{X: b})
		},
		"AND commutes": func(a, b Expr) (Expr, Expr) { return AllOf(a, b), AllOf(b, a) },
		"OR commutes":  func(a, b Expr) (Expr, Expr) { return AnyOf(a, b), AnyOf(b, a) },
		"IS TRUE is never NULL": func(a, _ Expr) (Expr, Expr) {
			return &IsNull{X: EqNullSafe(a, Lit(true))}, Lit(false)
		},
		"NULL-safe equals":      func(a, b Expr) (Expr, Expr) { return EqNullSafe(a, b), EqNullSafe(b, a) },
		"pushed NOT":            func(a, _ Expr) (Expr, Expr) { return &Not{X: a}, negated(a) },
		"IS NULL of a negation": func(a, _ Expr) (Expr, Expr) { return &IsNull{X: &Not{X: a}}, &IsNull{X: a} },
		"CASE without arms' end": func(a, _ Expr) (Expr, Expr) {
			return &Case{Whens: []When{{If: Lit(true), Then: a}}, Typ: booleanType}, a
		},
	}
	for name, law := range laws {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				env := Env{}
				var sides [2]Expr
				for i := range sides {
					b := &binder{table: table, env: &env}
					bound, err := b.bind(genPredicate(t, table, 2))
					discardInvalid(t, err)
					sides[i] = bound
				}
				left, right := law(sides[0], sides[1])
				row := genRow(t, table)
				a, errA := Eval(left, &env, row)
				b, errB := Eval(right, &env, row)
				discardInvalid(t, errA, errB)
				if !sameValue(a, b) {
					t.Fatalf("%s is %s, %s is %s", left, a.SQL(), right, b.SQL())
				}
			})
		})
	}
}

// atomicTypes are the types whose values can be compared.
var atomicTypes = []schema.Type{
	booleanType, {Kind: schema.Byte}, {Kind: schema.Short}, {Kind: schema.Integer}, longType,
	{Kind: schema.Float}, doubleType,
	decimalType(5, 2), decimalType(38, 10), stringType, {Kind: schema.Binary}, {Kind: schema.Date},
	{Kind: schema.Timestamp}, {Kind: schema.TimestampNTZ},
}

func TestOrderIsTotal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ := rapid.SampledFrom(atomicTypes).Draw(t, "type")
		draw := func() Value {
			for {
				if v := genValue(t, typ); !v.Null {
					return v
				}
			}
		}
		a, b, c := draw(), draw(), draw()
		switch {
		case a.Compare(a) != 0:
			t.Fatalf("%s differs from itself", a.SQL())
		case a.Compare(b) != -b.Compare(a):
			t.Fatalf("%s and %s", a.SQL(), b.SQL())
		case a.Compare(b) <= 0 && b.Compare(c) <= 0 && a.Compare(c) > 0:
			t.Fatalf("%s, %s, %s", a.SQL(), b.SQL(), c.SQL())
		}
	})
}

// The text of a value parses to the same value.
func TestTextReadsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ := rapid.SampledFrom(atomicTypes).Draw(t, "type")
		env := &Env{Zone: rapid.SampledFrom(testZones).Draw(t, "zone")}
		v := genValue(t, typ)
		text, err := CastValue(v, stringType, env)
		if _, ok := errors.AsType[*UnsupportedError](err); ok {
			t.Skip(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		back, err := CastValue(text, typ, env)
		if err != nil || !sameValue(back, v) {
			if typ.Kind == schema.Timestamp && err == nil &&
				civil.Local(back.I, env.zone()) == civil.Local(v.I, env.zone()) {
				t.Skip("a wall clock reading that occurs twice")
			}
			t.Fatalf("%s is %q, which is %s, %v", v.SQL(), text.S, back.SQL(), err)
		}
		// The literal of a value also parses to the same value, in any time zone.
		e, err := Parse(v.SQL(), ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		other := Env{Zone: rapid.SampledFrom(testZones).Draw(t, "other zone")}
		bound, err := (&binder{table: &schema.Table{}, env: &other}).bind(e)
		if err != nil {
			t.Fatal(err)
		}
		literal, ok := bound.(*Literal)
		if !ok || !sameValue(literal.Value, v) || literal.Value.Type != v.Type {
			t.Fatalf("%s binds to %s", v.SQL(), bound)
		}
	})
}

// The wall clock time of an instant converts back to the same instant, or to an earlier instant with the same wall
// clock time.
func TestWallClockReadings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zone := rapid.SampledFrom(testZones).Draw(t, "zone")
		micros := rapid.Int64Range(-3e15, 5e15).Draw(t, "micros")
		local := civil.Local(micros, zone)
		back := civil.Instant(local, zone)
		if back > micros || civil.Local(back, zone) != local {
			t.Fatalf("%d reads %d in %v, which leads to %d", micros, local, zone, back)
		}
		// A skipped wall clock time converts to an instant after the gap, never before it. So wall clock times keep
		// their order, except for repeated ones.
		if next := civil.Instant(local+microsPerDay, zone); next <= back {
			t.Fatalf("a day after %d is %d in %v, %d before", local, next, zone, back)
		}
	})
}

func TestMulAdd(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		any := rapid.OneOf(rapid.Int64(), rapid.Int64Range(-5, 5),
			rapid.SampledFrom([]int64{1 << 62, -1 << 63, 1<<63 - 1}))
		a, b, c := any.Draw(t, "a"), any.Draw(t, "b"), any.Draw(t, "c")
		want := new(big.Int).Mul(big.NewInt(a), big.NewInt(b))
		want.Add(want, big.NewInt(c))
		got, ok := civil.MulAdd(a, b, c)
		if ok && (!want.IsInt64() || got != want.Int64()) {
			t.Fatalf("%d*%d+%d is %s, not %d", a, b, c, want, got)
		}
		if !ok && want.IsInt64() && new(big.Int).Sub(want, big.NewInt(c)).IsInt64() {
			t.Fatalf("%d*%d+%d is %s and fits", a, b, c, want)
		}
	})
}

// discardInvalid draws another case if SQL has no result for this one. Any other error fails the test, and so do too
// many discarded cases.
func discardInvalid(t *rapid.T, errs ...error) {
	for _, err := range errs {
		if errors.As(err, new(*BindError)) || errors.As(err, new(*EvalError)) ||
			errors.As(err, new(*UnsupportedError)) {
			t.Skip(err)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
