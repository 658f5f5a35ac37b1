package records

import (
	"database/sql"
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/schema"
)

type audit struct {
	CreatedBy string
	Small     bool // hidden by the row's own field
}

type Extra struct {
	Remark *string
	Rank   int16
}

type address struct {
	City string
	Zip  *int32
}

type localTime time.Time

type everything struct {
	audit
	*Extra
	HTTPStatus uint16
	UserIDs    []uint64
	Small      int8
	Ratio      float32 `json:"share,omitempty"`
	At         time.Time
	Local      localTime `delta:",timestamp_ntz"`
	Day        time.Time `delta:"day,date"`
	Days       []arrow.Date32
	Cents      int64   `delta:"price,decimal(12,2),unscaled"`
	Rate       string  `delta:",decimal(5,3)"`
	Weight     float64 `delta:",decimal(9,2)"`
	Huge       big.Int `delta:",decimal(38,0)"`
	ID         uuid.UUID
	IP         *netip.Addr
	Hash       [2]byte
	Blob       []byte
	Count      sql.NullInt32
	Seen       sql.Null[time.Time]
	Home       address
	Work       *address
	Visits     map[string][]*address
	Point      [2]float64
	Any        any
	Raw        json.RawMessage
	Skipped    chan int `delta:"-"`
}

func TestSchemaOfAStruct(t *testing.T) {
	const want = "created_by:string not null,remark:string,rank:smallint,http_status:int not null," +
		"user_ids:array<decimal(20,0)>,small:tinyint not null,share:float not null,at:timestamp not null," +
		"local:timestamp_ntz not null,day:date not null,days:array<date>,price:decimal(12,2) not null," +
		"rate:decimal(5,3) not null,weight:decimal(9,2) not null,huge:decimal(38,0) not null,id:string not null," +
		"ip:string,hash:binary not null,blob:binary,count:int,seen:timestamp," +
		"home:struct<city:string not null,zip:int> not null,work:struct<city:string,zip:int>," +
		"visits:map<string,array<struct<city:string,zip:int>>>,point:array<double> not null,any:variant,raw:variant"
	s, err := Schema[*everything]()
	if err != nil {
		t.Fatal(err)
	}
	if got := columnsOf(t, s); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func collect[T any](rows func(func(T, error) bool)) (all []T, _ error) {
	for row, err := range rows {
		if err != nil {
			return all, err
		}
		all = append(all, row)
	}
	return all, nil
}

// Invariant 3.
func TestStructsReadBackEqual(t *testing.T) {
	at := time.Date(1969, 12, 31, 23, 59, 59, 999999000, time.UTC)
	full := everything{
		CreatedBy: "é", Extra: &Extra{Rank: -1}, HTTPStatus: 65535, UserIDs: []uint64{math.MaxUint64, 0},
		Small: -128, Ratio: 0.1, At: at, Local: localTime(at), Day: at.Truncate(24 * time.Hour), Days: []arrow.Date32{},
		Cents: -150, Rate: "0.125", Weight: 19.99, Huge: *new(big.Int).Lsh(big.NewInt(1), 100), ID: uuid.Max,
		IP: new(netip.MustParseAddr("::1")), Hash: [2]byte{0xff, 1}, Blob: []byte{},
		Count: sql.NullInt32{Valid: true}, Seen: sql.Null[time.Time]{V: at, Valid: true},
		Home: address{"a", new(int32(0))}, Work: &address{}, Visits: map[string][]*address{"x": {nil, {City: "b"}},
			"": nil},
		Point: [2]float64{math.Inf(1), 5e-324}, Any: map[string]any{"n": json.Number("9007199254740993")},
		Raw: json.RawMessage(`[1.50,null]`),
	}
	rows := []everything{full, {Rate: "0.000", Huge: *big.NewInt(1)}, full}
	got, err := collect(Structs[everything](Batches(rows, nil)))
	if err != nil || !reflect.DeepEqual(got, rows) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, rows)
	}
}

type cell[T any] struct{ V T }

// stored returns the JSON of a value in a column of the given type.
func stored[T any](t *testing.T, v T, typ string) string {
	got := jsonOf(Batches([]cell[T]{{v}}, schemaOf(t, "v:"+typ)))
	return strings.TrimSuffix(strings.TrimPrefix(got, `{"v":`), "}")
}

// loaded returns the JSON of the Go value that a value of a column gives.
func loaded[T any](t *testing.T, value, typ string) string {
	o := JSONOptions{Allocator: arrowtest.Allocator(t)}
	rows, err := collect(Structs[cell[T]](ReadJSON(strings.NewReader(`{"v":`+value+`}`), schemaOf(t, "v:"+typ), o)))
	if err != nil {
		return "error: " + err.Error()
	}
	text, _ := json.Marshal(rows[0].V)
	return string(text)
}

// Invariant 1.
func TestStructsFitOtherTypesExactly(t *testing.T) {
	east := time.FixedZone("east", 3600)
	type lossy struct {
		At  time.Time `delta:",truncate"`
		Day time.Time `delta:",date,truncate"`
	}
	late := time.Date(1969, 1, 1, 0, 30, 0, 1999, east)
	type texts struct {
		A string `delta:",timestamp,truncate"`
		B any    `delta:",truncate"`
	}
	type cents struct {
		N int32 `delta:",decimal(9,2),unscaled"`
	}
	type decimals struct {
		N decimal128.Num `delta:",decimal(9,2)"`
		R *big.Rat       `delta:",decimal(9,3)"`
	}
	type stamped struct {
		time.Time
		By string
	}
	for i, tt := range [][2]string{
		{stored(t, decimals{decimal128.FromI64(-5), big.NewRat(1, 8)}, "struct<n:decimal(9,4)>"),
			`{"n":-0.0500,"r":0.125}`},
		{stored(t, decimals{R: big.NewRat(1, 3)}, "struct<n:int>"), `!column v.r`},
		{loaded[decimals](t, `{"n":0.001}`, "struct<n:decimal(9,4),r:int>"), `!decimal(9,2) can't hold`},
		{stored(t, stamped{time.Unix(0, 0), "x"}, "struct<by:string>"), `{"time":"1970-01-01T00:00:00Z","by":"x"}`},
		{stored(t, 127, "tinyint"), "127"},
		{stored(t, 128, "tinyint"), "!row 0, column v: \"128\" is out of the range of tinyint"},
		{stored(t, 12, "decimal(4,2)"), "12.00"},
		{stored(t, 100, "decimal(2,0)"), "!range"},
		{stored(t, int64(1)<<53, "double"), "9007199254740992.0"},
		{stored(t, int64(4611686018427388000), "double"), "!exactly"},
		{stored(t, uint64(1)<<63, "bigint"), "!range"},
		{stored(t, 0.5, "float"), "0.5"},
		{stored(t, 0.1, "float"), "!exactly"},
		{stored(t, 0.1, "decimal(3,2)"), "0.10"},
		{stored(t, 0.125, "decimal(3,2)"), "!after the point"},
		{stored(t, float64(1<<62), "bigint"), "4611686018427387904"},
		{stored(t, math.NaN(), "bigint"), "!a number"},
		{stored(t, "1.5", "decimal(3,2)"), "1.50"},
		{stored(t, "1", "int"), "!column v: the field has type string, and the column int"},
		{stored(t, "\xff", "string"), "!UTF-8"},
		{stored(t, "\xff", "binary"), `"/w=="`},
		{stored(t, uuid.Nil, "binary"), `"AAAAAAAAAAAAAAAAAAAAAA=="`},
		{stored(t, time.Unix(0, 1), "timestamp"), "!truncate"},
		{stored(t, time.Unix(1<<50, 0), "timestamp"), "!range"},
		{stored(t, time.Date(2026, 1, 1, 0, 0, 0, 0, east), "date"), `"2026-01-01"`},
		{stored(t, time.Unix(1, 0).UTC(), "date"), "!not midnight"},
		{stored(t, time.Unix(1, 0).UTC(), "timestamp_ntz"), `"1970-01-01T00:00:01"`},
		{stored(t, time.Unix(1, 0).In(east), "timestamp_ntz"), "!not in UTC"},
		{stored(t, lossy{late, late}, "struct<AT:timestamp>"),
			`{"AT":"1968-12-31T23:30:00.000001Z","day":"1969-01-01"}`},
		{stored(t, texts{"1970-01-01T00:00:00.0000019Z", time.Unix(0, 1999)}, "struct<b:timestamp>"),
			`{"a":"1970-01-01T00:00:00.000001Z","b":"1970-01-01T00:00:00.000001Z"}`},
		{stored(t, cents{150}, "struct<n:decimal(9,4)>"), `{"n":1.5000}`},
		{stored(t, cents{155}, "struct<n:decimal(9,1)>"), "!column v.n"},
		{stored(t, audit{}, "struct<createdby:string,x:int>"), `{"createdby":"","small":false}`},
		{stored(t, (*int)(nil), "int not null"), "!a value is required"},
		{stored(t, []int(nil), "array<int> not null"), "[]"},
		{stored(t, map[int]bool{2: true, -1: false}, "map<int,boolean>"), `{"-1":false,"2":true}`},
		{stored(t, map[string]int{"1": 1, "1.0": 2}, "map<decimal(3,1),int>"), "!key"},
		{stored(t, address{City: `\ufffd`}, "variant"), `{"City":"\\ufffd","Zip":null}`},
		{stored(t, address{City: "\xff"}, "variant"), "!UTF-8"},
		{stored[any](t, map[string]int{"\xff": 1}, "map<string,int>"), "!UTF-8"},
		{stored[any](t, "\uFFFD", "string"), "\"\uFFFD\""},
		{stored(t, []json.RawMessage{[]byte(`"\ufffd"`)}, "variant"), "[\"\uFFFD\"]"},
		{stored(t, []json.RawMessage{[]byte("\"\xff\"")}, "variant"), "!UTF-8"},

		{loaded[int8](t, "127", "bigint"), "127"},
		{loaded[int8](t, "128", "bigint"), "!row 0, column v: int8 can't hold 128"},
		{loaded[uint](t, "-1", "int"), "!can't hold"},
		{loaded[int](t, "null", "int"), "!use *int"},
		{loaded[*int](t, "null", "int"), "null"},
		{loaded[int](t, "2.00", "decimal(3,2)"), "2"},
		{loaded[int](t, "2.01", "decimal(3,2)"), "!can't hold"},
		{loaded[int64](t, "9223372036854775808", "decimal(20,0)"), "!can't hold"},
		{loaded[int](t, "NaN", "double"), "!can't hold"},
		{loaded[float64](t, "19.99", "decimal(38,18)"), "19.99"},
		{loaded[float64](t, "0.123456789012345678", "decimal(38,18)"), "!can't hold"},
		{loaded[float64](t, "9007199254740993", "bigint"), "!can't hold"},
		{loaded[float32](t, "0.1", "double"), "!can't hold"},
		{loaded[string](t, "1.5", "decimal(3,2)"), `"1.50"`},
		{loaded[string](t, "1", "int"), "!the field has type string, and the column int"},
		{loaded[cents](t, `{"n":1.5}`, "struct<n:decimal(9,4)>"), `{"N":150}`},
		{loaded[time.Time](t, `"1969-12-31"`, "date"), `"1969-12-31T00:00:00Z"`},
		{loaded[[2]int](t, "[1]", "array<int>"), "!length 1"},
		{loaded[[]int](t, "[null]", "array<int>"), "!v.element"},
		{loaded[address](t, "{}", "struct<city:string>"), "!column v.zip: the rows have no such column"},
		{loaded[struct{ *Extra }](t, `{"remark":"x"}`, "struct<remark:string,rank:int>"), "!v.rank: the value is NULL"},
		{loaded[map[string]int](t, `{"a":1}`, "variant"), `{"a":1}`},
		{loaded[int](t, "null", "variant"), "!use *int"},
		{loaded[*int](t, "null", "variant"), "null"},
		{loaded[*cell[int]](t, `{"v":null}`, "struct<v:variant>"), "!column v.v: the value is null"},
		{loaded[any](t, `[1.50]`, "array<decimal(3,2)>"), `[1.50]`},
	} {
		if !matches(tt[0], tt[1]) {
			t.Errorf("case %d:\n got %s\nwant %s", i, tt[0], tt[1])
		}
	}
}

func errorOf[T any]() error {
	_, err := Schema[T]()
	return err
}

// Invariant 5.
func TestTypesThatAreRefused(t *testing.T) {
	type tree struct{ Children []tree }
	type Loop struct {
		*Loop
		A int
	}
	_, nilRow := Batch([]*address{{}, nil})
	_, nilBatch := collect(Structs[address](one(nil)))
	for want, err := range map[string]error{
		"must be a struct":    errorOf[int](),
		"no exported fields":  errorOf[cell[sync.Mutex]](),
		"no type for func()":  errorOf[cell[[]func()]](),
		"tree contains":       errorOf[tree](),
		"Loop contains":       errorOf[Loop](),
		"export it":           errorOf[struct{ *address }](),
		"two fields":          errorOf[struct{ UserID, UserId int }](),
		"row 1 is nil":        nilRow,
		"batch can't be read": nilBatch,
		`the tag has "dat"`: errorOf[struct {
			A time.Time `delta:",dat"`
		}](),
		"the column date": errorOf[struct {
			A bool `delta:",date"`
		}](),
		"unscaled needs": errorOf[struct {
			A int `delta:",unscaled"`
		}](),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if err := errorOf[struct {
		sync.Mutex
		A int
	}](); err != nil {
		t.Error(err)
	}
}

func TestErrorsCountRowsAcrossBatches(t *testing.T) {
	rows := make([]cell[int], batchRows)
	rows[len(rows)-1].V = 300
	_, writing := collect(Batches(rows, schemaOf(t, "v:tinyint")))
	got, reading := collect(Structs[cell[int8]](Batches(rows, nil)))
	for _, err := range []error{writing, reading} {
		if e, ok := errors.AsType[*ValueError](err); !ok || e.Row != batchRows-1 || len(got) != batchRows-1 {
			t.Errorf("got %d rows and %v", len(got), err)
		}
	}
}

// TestRandomRowsReadBackEqual writes values in all of Arrow's representations. Invariant 3.
func TestRandomRowsReadBackEqual(t *testing.T) {
	for seed := range uint64(500) {
		source := randomrows.New(seed)
		sql := source.Type(3)
		if strings.Contains(sql, "void") || strings.Contains(sql, "variant") { // their arrays lack the mark of variants
			continue
		}
		typ, err := schema.ParseType(sql)
		if err != nil {
			t.Fatal(err)
		}
		values := source.Values(typ, 20)
		a := source.Array(typ, values)
		if strings.Count(a.DataType().String(), "float64") < strings.Count(sql, "double") {
			continue // a float's shortest text is another double
		}
		s := arrow.NewSchema([]arrow.Field{{Name: "v", Type: a.DataType(), Nullable: true}}, nil)
		written := jsonOf(one(array.NewRecordBatch(s, []arrow.Array{a}, 20)))
		var got []any
		for batch, err := range ReadJSON(strings.NewReader(written), schemaOf(t, "v:"+sql), JSONOptions{}) {
			for i := 0; err == nil && i < int(batch.NumRows()); i++ {
				got = append(got, randomrows.At(batch.Column(0), i))
			}
			if err != nil {
				t.Errorf("seed %d, %s: %v\n%.200s", seed, sql, err, written)
			}
		}
		if got != nil && randomrows.Text(got) != randomrows.Text(values) {
			t.Errorf("seed %d, %s: wrote\n%s\nand read\n%s", seed, sql, randomrows.Text(values), randomrows.Text(got))
		}
	}
}

// The methods of an embedded type don't speak for the fields around it. Invariant 1.
func TestEmbeddedTypesLoseNoField(t *testing.T) {
	type Stamped struct {
		time.Time
		By string
	}
	type Day struct{ time.Time }
	type outer struct{ Stamped }
	type beside struct {
		time.Time
		address
	}
	type left struct{ ID int }
	type right struct{ ID int }
	type both struct {
		left
		right
		ID int
	}
	type base struct{ UserId int }
	type alike struct {
		base
		UserID int
	}
	at, text := time.Unix(0, 0).UTC(), `"1970-01-01T00:00:00Z"`
	for i, tt := range [][2]string{
		{jsonOf(Batches([]cell[outer]{{outer{Stamped{at, "x"}}}}, nil)), `{"v":{"time":` + text + `,"by":"x"}}`},
		{jsonOf(Batches([]cell[beside]{{beside{at, address{City: "x"}}}}, nil)),
			`{"v":{"time":` + text + `,"city":"x","zip":null}}`},
		{jsonOf(Batches([]cell[struct{ *time.Time }]{{}}, nil)), `{"v":{"time":null}}`},
		{jsonOf(Batches([]cell[Day]{{Day{at}}}, nil)), `{"v":` + text + `}`},
		{jsonOf(Batches([]both{{ID: 1}}, nil)), `{"id":1}`},
		{jsonOf(Batches([]alike{{base{1}, 2}}, nil)), "!column user_id: two fields"},
	} {
		if !matches(tt[0], tt[1]) {
			t.Errorf("case %d:\n got %s\nwant %s", i, tt[0], tt[1])
		}
	}
}

// Invariant 3.
func TestOptionalAndRecursiveTypesReadBackEqual(t *testing.T) {
	type node struct {
		ID   uuid.NullUUID
		Next *node `delta:",variant"`
	}
	rows := []node{{}, {uuid.NullUUID{UUID: uuid.Max, Valid: true}, &node{Next: &node{}}}}
	got, err := collect(Structs[node](Batches(rows, nil)))
	if err != nil || !reflect.DeepEqual(got, rows) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, rows)
	}
	if got := jsonOf(Batches(rows[:1], nil)); got != `{"id":null}` {
		t.Errorf("got %s", got)
	}
}

func TestEqualMapsAreStoredAlike(t *testing.T) {
	type row struct {
		ByNumber map[uint16]bool
		ByID     map[uuid.UUID]bool
		ByFloat  map[float64]bool
	}
	rows := []row{{map[uint16]bool{}, map[uuid.UUID]bool{}, map[float64]bool{}}}
	for i := range 50 {
		rows[0].ByNumber[uint16(i)], rows[0].ByID[uuid.UUID{byte(i)}], rows[0].ByFloat[float64(i)] = true, true, true
	}
	if a, b := jsonOf(Batches(rows, nil)), jsonOf(Batches(rows, nil)); a != b || a[0] != '{' {
		t.Errorf("got %s\nand %s", a, b)
	}
}

// Invariant 1.
func TestVariantWithInvalidUTF8IsRefused(t *testing.T) {
	for part, value := range []any{"ab", map[string]int{"ab": 1}} { // a string is in part 0, a key in part 1
		batch, err := Batch([]cell[any]{{value}})
		if err != nil {
			t.Fatal(err)
		}
		data := batch.Column(0).(*array.Struct).Field(part).(*array.Binary).Value(0)
		data[len(data)-1] = 0xff
		if got := jsonOf(one(batch)); !matches(got, "!UTF-8") {
			t.Errorf("got %s", got)
		}
	}
}
