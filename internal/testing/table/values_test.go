package table

import (
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/apache/arrow-go/v18/arrow"
	google "github.com/google/uuid"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// A phase is a number in Go, and a word for databases.
type phase int

func (p phase) Value() (driver.Value, error) { return fmt.Sprint("phase ", int(p)), nil }
func (p *phase) Scan(v any) error {
	_, err := fmt.Sscanf(v.(string), "phase %d", p)
	return err
}

// An optionalText embeds a wrapper. Its text can't tell NULL from "".
type optionalText struct{ sql.NullString }

func (o optionalText) MarshalText() ([]byte, error) { return []byte(o.String), nil }
func (o *optionalText) UnmarshalText(text []byte) error {
	o.String, o.Valid = string(text), len(text) > 0
	return nil
}

// A driverTime has more fields than sql.NullTime, as the types of database drivers have.
type driverTime struct {
	Time     time.Time
	Infinity int8
	Valid    bool
}

func (d driverTime) Value() (driver.Value, error) {
	return sql.NullTime{Time: d.Time, Valid: d.Valid}.Value()
}

func (d *driverTime) Scan(v any) error {
	d.Time, d.Valid = v.(time.Time)
	return nil
}

// A maybe has only private fields.
type maybe struct {
	present bool
	n       int64
}

func (m *maybe) Value() (driver.Value, error) {
	return sql.NullInt64{Int64: m.n, Valid: m.present}.Value()
}
func (m *maybe) Scan(v any) error {
	m.n, m.present = v.(int64)
	return nil
}

// A blankIsNull is NULL if it is empty.
type blankIsNull string

func (b blankIsNull) Value() (driver.Value, error) {
	return sql.NullString{String: string(b), Valid: b != ""}.Value()
}

type ownTime time.Time

// A driverList is one text for databases, as the arrays of their drivers are.
type driverList []string

func (l driverList) Value() (driver.Value, error) { return "{" + strings.Join(l, ",") + "}", nil }

// A faultyValue panics unless it is NULL.
type faultyValue struct{ set bool }

func (f faultyValue) Value() (driver.Value, error) {
	if f.set {
		panic("a bug")
	}
	return nil, nil
}

type valueRow[T any] struct{ V T }

// tableOf returns a table with the given values in a column v. Without a type, the column has the one for T.
func tableOf[T any](t *testing.T, columnType string, values ...T) *deltaskip.Table {
	t.Helper()
	columns, err := records.Schema[valueRow[T]]()
	if columnType != "" {
		typ, _ := schema.ParseType(columnType)
		columns, err = schema.ToArrow([]*schema.Field{{Name: "v", Type: typ, Nullable: true}})
	}
	if err != nil {
		t.Fatal(err)
	}
	table, err := deltaskip.InMemory(t.Context(), columns, deltaskip.Definition{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	var rows []valueRow[T]
	for _, v := range values {
		rows = append(rows, valueRow[T]{v})
	}
	if _, err := deltaskip.AppendRows(t.Context(), table, rows); err != nil {
		t.Fatalf("%T in %q: %v", values[0], columnType, err)
	}
	return table
}

func wantRows(t *testing.T, table *deltaskip.Table, want int64, where string, args ...any) {
	t.Helper()
	if got, err := table.Count(t.Context(), deltaskip.Where(where, args...)); got != want || err != nil {
		s, _ := table.Schema()
		t.Errorf("%s with %#v on %s: %d rows, %v; want %d", where, args, s.Field(0).Type, got, err, want)
	}
}

// findsItself stores one value twice and another once, in each type of column, and looks for the first.
func findsItself[T any](t *testing.T, value, other T, columnTypes ...string) {
	t.Helper()
	for _, columnType := range append(columnTypes, "") {
		table := tableOf(t, columnType, value, value, other)
		wantRows(t, table, 2, "v = ?", value)
		wantRows(t, table, 2, "? <=> v", &value)
		wantRows(t, table, 1, "v <> ?", value)
		wantRows(t, table, 1, "v NOT IN (?)", []T{value})
		wantRows(t, table, 2, "array_contains(?, v)", []T{value})
		wantRows(t, table, 2, "array_contains(array(v), ?)", value)
		wantRows(t, table, 2, "CASE v WHEN ? THEN true ELSE false END", value)
	}
}

func TestAParameterFindsTheRowOfItsField(t *testing.T) {
	huge := new(big.Int).Lsh(big.NewInt(1), 100)
	day := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	findsItself(t, net.ParseIP("10.0.0.1"), net.ParseIP("10.0.0.2"), "binary")
	findsItself(t, netip.MustParseAddr("::1"), netip.MustParseAddr("::2"), "binary")
	findsItself(t, uuid.UUID{1}, uuid.UUID{2}, "binary")
	findsItself(t, google.UUID{1}, google.UUID{2}, "binary")
	findsItself(t, google.NullUUID{UUID: google.UUID{1}, Valid: true}, google.NullUUID{Valid: true}, "binary")
	findsItself(t, [2]byte{'a', 'b'}, [2]byte{'a', 'c'}, "string")
	findsItself(t, slog.LevelWarn, slog.LevelInfo, "int")
	findsItself(t, phase(1), phase(2), "string")
	findsItself(t, time.Nanosecond, 2*time.Nanosecond, "decimal(20,0)")
	findsItself(t, ownTime(day), ownTime(day.AddDate(0, 0, 1)), "date", "timestamp_ntz")
	findsItself(t, huge, new(big.Int).Add(huge, big.NewInt(1)), "decimal(38,0)")
	findsItself(t, big.NewRat(1, 10), big.NewRat(1, 5), "float", "decimal(3,2)")
	findsItself(t, json.Number("1.5"), json.Number("1.25"), "decimal(3,2)")
	findsItself(t, "12345678901234567890.01", "12345678901234567890.02", "decimal(22,2)")
	findsItself(t, float32(19.99), float32(20), "decimal(4,2)", "double")
	findsItself(t, maybe{true, 1}, maybe{true, 2}, "double")
	findsItself(t, driverTime{Time: day, Valid: true}, driverTime{Valid: true}, "date")
	findsItself(t, sql.Null[net.IP]{V: net.IPv6loopback, Valid: true}, sql.Null[net.IP]{V: net.IPv6zero, Valid: true})

	wantRows(t, tableOf(t, "", big.NewInt(9), big.NewInt(10)), 1, "v > ?", big.NewInt(9))
	wantRows(t, tableOf(t, "timestamp_ntz", day), 1, "v + ? > v", time.Hour)
	wantRows(t, tableOf(t, "", driverList{"a"}, driverList{"b"}), 1, "v = ?", driverList{"a"})
	wantRows(t, tableOf(t, "string", driverList{"a"}, driverList{"b"}), 1, "v = ?", driverList{"a"})
}

func TestAPanicOfTheMethodValueHasItsStack(t *testing.T) {
	table := tableOf(t, "boolean", faultyValue{})
	_, asField := deltaskip.AppendRows(t.Context(), table, []valueRow[faultyValue]{{faultyValue{true}}})
	_, asParameter := table.Count(t.Context(), deltaskip.Where("v = ?", faultyValue{true}))
	for _, err := range []error{asField, asParameter} {
		if err == nil || !strings.Contains(err.Error(), "values_test.go") {
			t.Errorf("no stack: %v", err)
		}
	}
}

// storesNull checks that the zero value of T is NULL, and that both values come back.
func storesNull[T any](t *testing.T, value T, want arrow.Type) {
	t.Helper()
	var null T
	table := tableOf(t, "", null, value)
	if s, _ := table.Schema(); s.Field(0).Type.ID() != want {
		t.Errorf("%T has a column of type %s, want %s", value, s.Field(0).Type, want)
	}
	wantRows(t, table, 1, "v IS NULL AND v <=> ?", null)
	wantRows(t, table, 1, "v = ?", value)
	got := structsOf[valueRow[T]](t, table, deltaskip.Query{Ordered: true})
	if !reflect.DeepEqual(got, []valueRow[T]{{null}, {value}}) {
		t.Errorf("%T came back as %v", value, got)
	}
}

func TestNullableWrappersStoreNull(t *testing.T) {
	storesNull(t, sql.NullString{Valid: true}, arrow.STRING)
	storesNull(t, sql.Null[uint64]{V: 1 << 63, Valid: true}, arrow.DECIMAL128)
	storesNull(t, google.NullUUID{Valid: true}, arrow.STRING)
	storesNull(t, optionalText{sql.NullString{Valid: true}}, arrow.STRING)
	storesNull(t, driverTime{Time: time.Unix(5, 0).UTC(), Valid: true}, arrow.TIMESTAMP)
	storesNull(t, maybe{present: true}, arrow.INT64)
	storesNull(t, blankIsNull("a"), arrow.STRING)

	// A table that has a struct column for such a type keeps taking its fields.
	table := tableOf(t, "struct<time:timestamp,infinity:tinyint,valid:boolean>", driverTime{Valid: true})
	wantRows(t, table, 1, "v.valid")
}

func TestAddColumnsForFindsTheColumnsOfFields(t *testing.T) {
	type line struct {
		UnitPrice *int64
		Tax       *int64
	}
	type order struct {
		OrderID *int64
		Lines   []line
		Note    *string
	}
	old, _ := schema.ParseType("struct<OrderID:int,lines:array<struct<UnitPrice:bigint>>>")
	columns, _ := schema.ToArrow(old.Nested.Fields)
	table, err := deltaskip.InMemory(t.Context(), columns, deltaskip.Definition{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()

	fresh, _ := records.Schema[order]()
	for _, twin := range fresh.Fields()[:2] {
		_, err := table.AddColumns(t.Context(), twin)
		if !errors.Is(err, deltaskip.ErrInvalidDefinition) || !strings.Contains(err.Error(), "AddColumnsFor") {
			t.Errorf("adding %s returned %v", twin, err)
		}
	}
	for _, commits := range []bool{true, false} {
		done, err := deltaskip.AddColumnsFor[order](t.Context(), table)
		if err != nil || (done.TxnID != "") != commits {
			t.Fatal(done, err)
		}
	}
	after, _ := table.Schema()
	fields, _ := schema.FromArrow(after)
	got := schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: fields}}.String()
	if want := "struct<OrderID:int,lines:array<struct<UnitPrice:bigint,tax:bigint>>,note:string>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if _, err := table.AddColumns(t.Context(), after.Field(0), fresh.Field(0)); err != nil {
		t.Errorf("both columns were passed: %v", err)
	}
}
