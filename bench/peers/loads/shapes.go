package main

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A shape is a kind of table of accounts, and the way in which callers choose among them.
type shape struct {
	name      string
	keys      []column
	others    []column
	partition []string
	inOrder   bool // rows are loaded in the order of their numbers, and otherwise scattered
	skewed    bool // a few accounts get most calls
	bySpark   bool // Spark writes the table, which then gets its key and is compacted
}

var (
	usual = []column{balance, owner, country, opened, rate, shortNote}
	wide  = []column{balance, owner, country, opened, rate, longNote}

	shapes = []shape{
		{name: "uuid", keys: []column{uuid}, others: usual},
		{name: "email", keys: []column{email}, others: usual},
		{name: "serial", keys: []column{serial}, others: usual, inOrder: true},
		{name: "zipf", keys: []column{uuid}, others: usual, skewed: true},
		{name: "composite", keys: []column{tenant, withinTenant}, others: usual},
		{name: "wide", keys: []column{uuid}, others: wide},
		{name: "narrow", keys: []column{serial}, others: []column{balance}},
		{name: "dated", keys: []column{day, uuid}, others: usual, partition: []string{"day"}},
		{name: "any-day", keys: []column{uuid}, others: append([]column{day}, usual...), partition: []string{"day"}},
		{name: "spark", keys: []column{uuid}, others: usual, bySpark: true},
		{name: ycsbShape, keys: []column{uuid}, others: append([]column{balance}, ycsbFields...), skewed: true},
	}
)

// An account is a row. Its key follows from its number, and from the number of accounts in the table.
type account struct {
	number, of int64
	balance    int64
}

const (
	openingBalance = 500 // of each account; no load changes the total
	tenants        = 1000
	days           = 30
	firstDay       = 20_000 // since 1970
)

// A column appends the values of accounts to a builder.
type column struct {
	arrow.Field
	fill func(b array.Builder, accounts []account, r *rand.Rand)
}

type builder[T any] interface{ Append(T) }

// columnOf returns a column with a builder of type B.
func columnOf[B builder[T], T any](name string, t arrow.DataType, value func(account, *rand.Rand) T) column {
	return column{
		Name: name, Type: t, Nullable: true,
		fill: func(b array.Builder, accounts []account, r *rand.Rand) {
			for _, a := range accounts {
				b.(B).Append(value(a, r))
			}
		},
	}
}

func texts(name string, value func(account, *rand.Rand) string) column {
	return columnOf[*array.StringBuilder](name, arrow.BinaryTypes.String, value)
}

func longs(name string, value func(account, *rand.Rand) int64) column {
	return columnOf[*array.Int64Builder](name, arrow.PrimitiveTypes.Int64, value)
}

// The columns of keys.
var (
	uuid = texts("id", func(a account, _ *rand.Rand) string { return a.uuid() })

	email = texts("id", func(a account, _ *rand.Rand) string {
		high, low := a.bits()
		domains := [...]string{"@example.com", "@example.org", "@mail.example.net"}
		return strconv.FormatUint(high, 36) + domains[low%uint64(len(domains))]
	})

	serial       = longs("id", func(a account, _ *rand.Rand) int64 { return a.number })
	withinTenant = longs("id", func(a account, _ *rand.Rand) int64 { return a.number / tenants })

	tenant = texts("tenant", func(a account, _ *rand.Rand) string {
		return "tenant-" + strconv.FormatInt(a.number%tenants, 10)
	})

	day = columnOf[*array.Date32Builder]("day", arrow.FixedWidthTypes.Date32,
		func(a account, _ *rand.Rand) arrow.Date32 { return arrow.Date32(firstDay + a.number%days) })
)

// The other columns. All but the balance get new values with each write.
var (
	balance = longs("balance", func(a account, _ *rand.Rand) int64 { return a.balance })
	owner   = longs("owner", func(_ account, r *rand.Rand) int64 { return r.Int64N(10_000_000) })

	country = texts("country", func(_ account, r *rand.Rand) string {
		countries := [...]string{"AR", "CA", "FR", "KE", "KR", "NZ"}
		return countries[r.IntN(len(countries))]
	})

	opened = columnOf[*array.TimestampBuilder]("opened", arrow.FixedWidthTypes.Timestamp_us,
		func(_ account, r *rand.Rand) arrow.Timestamp {
			const year, second = 365 * 24 * 60 * 60, 1_000_000
			return arrow.Timestamp((50*year + r.Int64N(3*year)) * second)
		})

	rate = columnOf[*array.Float64Builder]("rate", arrow.PrimitiveTypes.Float64, func(_ account, r *rand.Rand) float64 {
		return float64(r.IntN(800)) / 100
	})

	shortNote = texts("note", func(_ account, r *rand.Rand) string {
		return "contract " + strconv.FormatUint(r.Uint64(), 16) + " of office " + strconv.Itoa(r.IntN(400))
	})

	longNote = texts("note", func(_ account, r *rand.Rand) string {
		noise := make([]byte, 0, 720)
		for len(noise) < cap(noise) {
			noise = binary.LittleEndian.AppendUint64(noise, r.Uint64())
		}
		return base64.StdEncoding.EncodeToString(noise)
	})
)

// bits returns 128 bits that look random, but ascend with the account's number: each account has an equal part of the
// range. So the rows of any file of a sorted table can be made without making the others.
func (a account) bits() (high, low uint64) {
	noise := rand.NewPCG(uint64(a.number), uint64(a.of))
	part := math.MaxUint64 / uint64(a.of)
	return uint64(a.number)*part + noise.Uint64()%part, noise.Uint64()
}

func (a account) uuid() string {
	high, low := a.bits()
	var raw [16]byte
	binary.BigEndian.PutUint64(raw[:8], high)
	binary.BigEndian.PutUint64(raw[8:], low)
	digits := hex.EncodeToString(raw[:])
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}

// scatter permutes the numbers below n. Neighbors end up far apart.
func scatter(i, n int64) int64 {
	const prime = 2_654_435_761 // larger than any table, so it shares no factor with n
	return i * prime % n
}

// maxRows keeps the product in scatter from overflowing.
const maxRows = 2_000_000_000

func (s shape) columns() []column { return slices.Concat(s.keys, s.others) }

func (s shape) keyNames() (names []string) {
	for _, c := range s.keys {
		names = append(names, c.Name)
	}
	return names
}

func schemaOf(columns []column) *arrow.Schema {
	var fields []arrow.Field
	for _, c := range columns {
		fields = append(fields, c.Field)
	}
	return arrow.NewSchema(fields, nil)
}

// batchOf returns some columns of accounts. The caller releases the batch.
func batchOf(columns []column, accounts []account, r *rand.Rand) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, schemaOf(columns))
	defer b.Release()
	b.Reserve(len(accounts))
	for i, c := range columns {
		c.fill(b.Field(i), accounts, r)
	}
	return b.NewRecordBatch()
}
