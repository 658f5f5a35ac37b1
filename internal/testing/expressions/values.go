package expressions

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Table has the columns of the forms. u has text beyond ASCII, digits has numbers as text, and stamp times as text.
var Table = func() *schema.Table {
	fields := []string{
		`{"name":"ch","type":"string","nullable":true,"metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(30)"}}`,
		`{"name":"arr","type":{"type":"array","elementType":"long","containsNull":true},"nullable":true,"metadata":{}}`,
	}
	for column := range strings.FieldsSeq(`i:integer l:long by:byte sh:short small:integer f:float d:double
		e:decimal(12,2) e0:decimal(18,0) big:decimal(38,4) fine:decimal(38,18) s:string u:string digits:string
		stamp:string bin:binary dt:date ts:timestamp tn:timestamp_ntz bo:boolean`) {
		name, typ, _ := strings.Cut(column, ":")
		for _, twin := range []string{name, name + "2"} {
			fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":{}}`, twin, typ))
		}
	}
	t, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, nil, nil)
	if err != nil {
		panic(err)
	}
	return t
}()

// Column returns a column of the [Table].
func Column(name string) *schema.Column {
	c, err := Table.Lookup(name)
	if err != nil {
		panic(err)
	}
	return c
}

// Zones are session time zones: unknown, fixed, with summer time, and with a disputed past.
var Zones = func() []*time.Location {
	zones := []*time.Location{nil, time.UTC, time.UTC, time.FixedZone("+05:45", 20700)}
	for _, name := range []string{"America/New_York", "Europe/Amsterdam"} {
		zone, err := civil.LoadZone(name)
		if err != nil {
			panic(err)
		}
		zones = append(zones, zone)
	}
	return zones
}()

// A Mood says which values are drawn.
type Mood bool

// These are the moods.
const (
	Tame Mood = false // values as in most tables, on which few forms fail
	Wild Mood = true  // also limits, halves, zeros of both signs, NaN, invalid UTF-8, and numbers of every length
)

// Value returns a random value of a column, which isn't NULL.
func Value(rng *rand.Rand, c *schema.Column, mood Mood) predicate.Value {
	v := predicate.Value{Type: c.Type}
	wild := mood == Wild && rng.IntN(3) > 0
	switch name := strings.TrimSuffix(c.Path[0], "2"); c.Type.Kind {
	case schema.Boolean:
		v.I = rng.Int64N(2)
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		v.I = integer(rng, name, 8<<(c.Type.Kind-schema.Byte), wild)
	case schema.Float:
		v.F = float64(float32(double(rng, wild)))
	case schema.Double:
		v.F = double(rng, wild)
	case schema.Decimal:
		v.D = decimal(rng, c.Type, wild)
	case schema.String, schema.Binary:
		v.S = text(rng, name, wild)
	case schema.Date:
		v.I = civil.Day(micros(rng, wild))
		if wild && rng.IntN(10) == 0 {
			v.I = integer(rng, name, 32, wild)
		}
	case schema.Timestamp, schema.TimestampNTZ:
		v.I = micros(rng, wild)
	case schema.Array:
		return predicate.ArrayOf(c.Type, rng.IntN(3), func(i int) predicate.Value {
			return predicate.IntOf(schema.Long, int64(i))
		})
	}
	return v
}

func sign(rng *rand.Rand) int64 { return 1 - 2*rng.Int64N(2) }

func integer(rng *rand.Rand, name string, bits int, wild bool) int64 {
	switch {
	case !wild && (name == "small" || bits == 8):
		return 1 + rng.Int64N(11)
	case !wild && bits == 16:
		return 1 + rng.Int64N(180)
	case !wild:
		return 1 + rng.Int64N(30_000)
	case name == "small" && rng.IntN(50) > 0, rng.IntN(3) == 0:
		return rng.Int64N(25) - 12
	case name == "small": // counts in between would build huge strings
		return pick(rng, []int64{math.MinInt32, math.MaxInt32, 31, 32, 64, 70_000})
	case rng.IntN(2) == 0:
		return int64(rng.Uint64()) >> (64 - bits + rng.IntN(bits))
	}
	near := int64(1)<<pick(rng, []int{7, 15, 24, 31, 32, 53, 62, 63})*sign(rng) + rng.Int64N(3) - 1
	return near << (64 - bits) >> (64 - bits)
}

func double(rng *rand.Rand, wild bool) float64 {
	if !wild {
		return float64(1+rng.IntN(1_000_000)) / 1000
	}
	var f float64
	switch rng.IntN(6) {
	case 0:
		f = pick(rng, []float64{
			0, 0, 0, 1, math.Inf(1), math.NaN(), math.MaxFloat64, math.MaxFloat32, 5e-324, 1e-305,
			700.5, 1025, 1e7, 1e-3,
		})
	case 1:
		f = math.Ldexp(1, rng.IntN(140)-70)
	case 2:
		f = math.Ldexp(rng.Float64(), rng.IntN(140)-70)
	case 3:
		f = float64(integer(rng, "", 64, wild))
	default: // a half at some scale
		f, _ = strconv.ParseFloat(fmt.Sprintf("%d5e%d", rng.Int64N(1<<rng.IntN(52)), rng.IntN(8)-5), 64)
	}
	if rng.IntN(8) == 0 && f != 0 {
		f = math.Nextafter(f, pick(rng, []float64{0, math.Inf(1)}))
	}
	return math.Copysign(f, float64(sign(rng)))
}

func power(digits int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(digits)), nil)
}

func decimal(rng *rand.Rand, t schema.Type, wild bool) decimal128.Num {
	n := big.NewInt(100 + rng.Int64N(100_000))
	if !wild {
		return decimal128.FromBigInt(n.Mul(n, power(max(int(t.Scale)-2, 0))))
	}
	digits := rng.IntN(int(t.Precision) + 1)
	switch rng.IntN(4) {
	case 0:
		n.SetInt64(integer(rng, "", 64, wild))
	case 1:
		n.Mul(power(digits), big.NewInt(pick(rng, []int64{0, 1, 1, 2, 5, 15, 25})))
	case 2:
		n.Lsh(big.NewInt(1), uint(rng.IntN(127)))
	default:
		n.Mod(decimal128.New(rng.Int64(), rng.Uint64()).BigInt(), power(digits))
	}
	if rng.IntN(3) == 0 {
		n.Add(n, big.NewInt(sign(rng)))
	}
	n.Rem(n, power(int(t.Precision)))
	return decimal128.FromBigInt(n.Mul(n, big.NewInt(sign(rng))))
}

func micros(rng *rand.Rand, wild bool) int64 {
	const second, day = 1_000_000, 86_400_000_000
	switch {
	case !wild:
		return 1_500_000_000*second + rng.Int64N(2000*day/second)*second
	case rng.IntN(8) == 0:
		return integer(rng, "", 64, wild)
	case rng.IntN(3) == 0:
		return rng.Int64N(60_000*day) - 40_000*day
	}
	// The first and last year of four digits, 1970, 1980, the end of a month, and two changes of summer time.
	near := pick(rng, []int64{-62167219200, 253402300800, 0, 315619200, 1585699200, 1583650800, 1604210400})
	return near*second + sign(rng)*rng.Int64N(3)*pick(rng, []int64{1, second, 1800 * second, 5 * 3600 * second, day})
}

func text(rng *rand.Rand, name string, wild bool) string {
	switch {
	case name == "digits" && !wild:
		return strconv.FormatFloat(double(rng, wild), 'f', rng.IntN(3), 64)
	case name == "digits" && rng.IntN(2) == 0:
		return pick(rng, []string{
			strconv.FormatInt(integer(rng, "", 64, wild), 10), strconv.FormatFloat(double(rng, wild), 'g', -1, 64),
			decimal(rng, Column("fine").Type, wild).ToString(rng.Int32N(39)), "9223372036854775808",
		})
	case name == "digits":
		return join(rng, "", 4, "0", "1", "5", "99", "00000000000000000000", ".", "-", "+", "e", "E", " ",
			"d", "x", "inf", "NaN", "_", "٣")
	case name == "stamp":
		s := []byte(civil.AppendShortTime(nil, micros(rng, wild), 1_000_000, ' '))
		if wild && rng.IntN(2) == 0 {
			s[rng.IntN(len(s))] = pick(rng, []byte("0123456789-: TZ."))
		}
		if wild && rng.IntN(3) == 0 {
			s = s[:min(len(s), pick(rng, []int{4, 7, 10, 10, 11, 16, 20}))]
		}
		return string(s)
	case wild && rng.IntN(2000) == 0:
		return strings.Repeat("the long ", pick(rng, []int{4000, 70_000}))
	case wild && name == "s":
		return join(rng, "", 4, "a", "e", "the", "A", "Z", "z", "@[`{", " ", " ", "%", "_", `\`, "true", "1", "\x00")
	case wild:
		return join(rng, "", 4, "a", "e", "t", " ", "é", "É", "ß", "Σ", "İ", "ǅ", "ⅷ", "語", "🌼",
			"\xff", "\xc3", "\xf0", "꟎")
	case name == "u":
		return join(rng, " ", 6, "thé", "größe", "Straße", "привет", "東京", "special", "requests", "naïve")
	}
	return join(rng, " ", 6, "the", "a", "special", "Requests", "sleep", "furiously", "among", "pending", "deposits")
}

// join joins up to most pieces. Without a separator, there may be none.
func join(rng *rand.Rand, separator string, most int, pieces ...string) string {
	chosen := make([]string, len(separator)+rng.IntN(most))
	for i := range chosen {
		chosen[i] = pick(rng, pieces)
	}
	return strings.Join(chosen, separator)
}

// Values returns n random values of a column, of which a share is NULL.
func Values(rng *rand.Rand, c *schema.Column, mood Mood, n int, nulls float64) []predicate.Value {
	values := make([]predicate.Value, n)
	for i := range values {
		values[i] = Value(rng, c, mood)
		if rng.Float64() < nulls {
			values[i] = predicate.NullOf(c.Type)
		}
	}
	return values
}

// ArrowType returns the stored form of a type that the forms have.
func ArrowType(t schema.Type) arrow.DataType {
	if t.Kind == schema.Array {
		return arrow.ListOf(arrow.PrimitiveTypes.Int64)
	}
	typ, _ := colstats.ArrowType(t)
	return typ
}

// Array returns values of a type as an array with an offset. The garbage collector frees it.
func Array(t schema.Type, values []predicate.Value) arrow.Array {
	const offset = 3
	b := array.NewBuilder(memory.DefaultAllocator, ArrowType(t))
	b.AppendNulls(offset)
	for _, v := range values {
		cell.Append(b, v)
	}
	return array.NewSlice(b.NewArray(), offset, int64(offset+len(values)))
}
