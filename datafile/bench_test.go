package datafile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// BenchmarkStatistics measures the statistics of rows that the encoder does not see, as in AddRows and AddFile.
func BenchmarkStatistics(b *testing.B) {
	kinds := []struct {
		name  string
		typ   schema.Type
		value func(b array.Builder, i int)
	}{
		{"bigint", schema.Type{Kind: schema.Long},
			func(b array.Builder, i int) { b.(*array.Int64Builder).Append(int64(i) * 7919 % 1_000_003) }},
		{"double", schema.Type{Kind: schema.Double},
			func(b array.Builder, i int) { b.(*array.Float64Builder).Append(float64(i*7919%1_000_003) / 7) }},
		{"timestamp", schema.Type{Kind: schema.Timestamp}, func(b array.Builder, i int) {
			b.(*array.TimestampBuilder).Append(arrow.Timestamp(1_767_225_600_000_000 + int64(i)*1000))
		}},
		{"few-strings", schema.Type{Kind: schema.String},
			func(b array.Builder, i int) { b.(*array.StringBuilder).Append(fmt.Sprintf("site-%d", i*7919%97)) }},
		{"many-strings", schema.Type{Kind: schema.String}, func(b array.Builder, i int) {
			b.(*array.StringBuilder).Append(fmt.Sprintf("https://example.com/%d", i*7919%1_000_003))
		}},
		{"decimal", schema.Type{Kind: schema.Decimal, Precision: 10, Scale: 2}, func(b array.Builder, i int) {
			if err := b.AppendValueFromString(fmt.Sprintf("%d.25", i*7919%1_000_003)); err != nil {
				panic(err)
			}
		}},
	}
	var events []*schema.Field
	for _, k := range kinds {
		events = append(events, &schema.Field{Name: k.name, Type: k.typ, Nullable: true})
	}
	const rows = 200_000
	for i := -1; i < len(kinds); i++ {
		name, fields, values := "all", events, kinds
		if i >= 0 {
			name, fields, values = kinds[i].name, events[i:i+1], kinds[i:i+1]
		}
		b.Run("columns="+name, func(b *testing.B) {
			table := newTable(b, fields, nil, nil)
			columns := make([]arrow.Array, len(fields))
			for c, f := range table.fileTypes.Fields() {
				builder := array.NewBuilder(memory.DefaultAllocator, f.Type)
				for row := range rows {
					if row%50 == 49 {
						builder.AppendNull()
					} else {
						values[c].value(builder, row)
					}
				}
				columns[c] = builder.NewArray()
			}
			for b.Loop() {
				s := table.newStatistics()
				s.add(columns, rows, nil)
				s.json()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows/float64(len(columns)), "ns/value")
		})
	}
}

// BenchmarkWrite measures writing batches to a store in memory, by the number of rows in a batch.
func BenchmarkWrite(b *testing.B) {
	table := tableOf(b, "id:bigint,at:timestamp,site:string,x:double,day:date", nil, nil)
	parted := tableOf(b, "id:bigint,at:timestamp,site:string,x:double,day:date", []string{"day"}, nil)
	for _, rows := range []int{1, 1000, 100_000} {
		var text strings.Builder
		for i := range rows {
			fmt.Fprintf(&text,
				`{"id": %d, "at": "2026-01-31T12:00:00Z", "site": "site-%d", "x": %d.5, "day": "2026-01-%02d"}`, i,
				i%97, i, i%10+1)
		}
		batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, table.ArrowSchema(),
			strings.NewReader(text.String()), array.WithMultipleDocs())
		if err != nil {
			b.Fatal(err)
		}
		batches := make([]arrow.RecordBatch, max(1, 1000/rows))
		for i := range batches {
			batches[i] = batch
		}
		for name, t := range map[string]*Table{"": table, "/partitioned": parted} {
			b.Run(fmt.Sprintf("rows=%d%s", rows, name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if _, err := t.Write(b.Context(), &storetest.Mem{}, Options{}, seq(batches...)); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(rows*len(batches)), "ns/row")
			})
		}
	}
}

// BenchmarkGate measures converting and checking ordinary rows, with the column types of TPC-H's lineitem.
func BenchmarkGate(b *testing.B) {
	table := tableOf(b,
		"a:bigint,b:bigint,c:bigint,d:int,e:decimal(15,2),f:decimal(15,2),g:decimal(15,2),h:decimal(15,2),"+
			"i:string,j:string,k:date,l:date,m:date,n:string,o:string,p:string", nil, nil)
	const row = `{"a": 1, "b": 2, "c": 3, "d": 4, "e": "17", "f": "21168.23", "g": "0.04", "h": "0.02", "i": "N", "j": "O",
		"k": 9568, "l": 9538, "m": 9577, "n": "DELIVER IN PERSON", "o": "TRUCK", "p": "regular courts above the deposits"}`
	const rows = 1 << 16
	batch := batchOf(b, table.ArrowSchema(), "["+strings.Repeat(row+",", rows-1)+row+"]")
	b.ReportAllocs()
	for b.Loop() {
		stored, err := table.Conform(batch, nil)
		if err != nil {
			b.Fatal(err)
		}
		stored.Release()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
}
