package scan_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// This file draws tables, and remembers what was written.

// idsPerFile is more than the rows of a file. An id is the number of its file times this, plus its position.
const idsPerFile = 100_000

// A randomTable has the column id, the partition column p, and a column for each of kinds.
type randomTable struct {
	random *rand.Rand
	kinds  []columnKind
	fields []*schema.Field
	schema *schema.Table
	files  []*randomFile
	large  bool // some values are
}

// A randomFile is a data file with what was written. Its maps are by the name of a column.
type randomFile struct {
	writtenFile
	keys   map[string][]int
	values map[string][]any
	arrays map[string]arrow.Array // the values in the table's types
}

// eachRandomTable runs a test for some tables. Tests with different streams get different tables.
func eachRandomTable(t *testing.T, stream uint64, tables int, test func(*testing.T, *randomTable)) {
	for number := range uint64(tables) {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			random := rand.New(rand.NewPCG(allcases.Seed(), stream<<32+number))
			test(t, drawTable(t, random, number%6 == 5))
		})
	}
}

func drawTable(t *testing.T, random *rand.Rand, large bool) *randomTable {
	table := &randomTable{random: random, kinds: slices.Clone(usualColumns), large: large}
	for _, i := range random.Perm(len(otherColumns))[:4] {
		table.kinds = append(table.kinds, otherColumns[i])
	}
	table.fields = []*schema.Field{newField(t, "id", "bigint"), newField(t, "p", "int")}
	for _, kind := range table.kinds {
		field := newField(t, kind.name, kind.sqlType)
		field.Nullable = !oneIn(random, 4)
		table.fields = append(table.fields, field)
	}
	table.schema = parseSchema(t, table.fields, "p")
	table.addFile(t, pick(random, 700, 3000, 8193, 9000, 18_000))
	if !large && oneIn(random, 2) {
		table.addFile(t, pick(random, 1, 64, 65, 1500))
	}
	return table
}

func (table *randomTable) addFile(t *testing.T, rows int) {
	random := table.random
	f := &randomFile{keys: map[string][]int{}, values: map[string][]any{}, arrays: map[string]arrow.Array{}}
	f.rows = rows
	f.deleted = drawVector(random, rows)

	partition := pick(random, 0, 1, 2, nullKey)
	f.keys["p"] = slices.Repeat([]int{partition}, rows)
	f.partition = map[string]*string{"p": nil}
	if partition != nullKey {
		f.partition["p"] = new(fmt.Sprint(partition))
	}
	for row := range rows {
		f.keys["id"] = append(f.keys["id"], len(table.files)*idsPerFile+row)
	}

	stored := []*schema.Field{table.field("id")}
	for _, kind := range table.kinds {
		field := *table.field(kind.name)
		if field.Nullable && oneIn(random, 15) { // the file lacks the column
			f.keys[kind.name] = slices.Repeat([]int{nullKey}, rows)
			continue
		}
		f.keys[kind.name] = drawKeys(random, rows, field.Nullable)
		if table.large && (strings.Contains(kind.sqlType, "string") || kind.sqlType == "binary") {
			enlarge(random, f.keys[kind.name])
		}
		if kind.earlierType != "" && oneIn(random, 2) {
			field.Type = newField(t, kind.name, kind.earlierType).Type
		}
		stored = append(stored, &field)
	}

	for _, field := range table.fields {
		f.values[field.Name] = valuesOf(field.Type, f.keys[field.Name])
		f.arrays[field.Name] = arrayOf(arrowSchema(t, field).Field(0).Type, f.values[field.Name])
	}
	format := drawFormat(random, rows)
	t.Logf("%s: %d rows, %d deleted, %+v", nameOfFile(len(table.files)), rows, f.deleted.Cardinality(), format)
	f.data = format.write(t, random, f.storedRows(t, stored))
	table.files = append(table.files, f)
}

// storedRows returns the rows as the data file has them.
func (f *randomFile) storedRows(t *testing.T, fields []*schema.Field) arrow.RecordBatch {
	s := arrowSchema(t, fields...)
	var columns []arrow.Array
	for i, field := range fields {
		column := f.arrays[field.Name]
		if earlier := s.Field(i).Type; !arrow.TypeEqual(earlier, column.DataType()) {
			column = arrayOf(earlier, valuesOf(field.Type, f.keys[field.Name]))
		}
		columns = append(columns, column)
	}
	return array.NewRecordBatch(s, columns, int64(f.rows))
}

func arrowSchema(t *testing.T, fields ...*schema.Field) *arrow.Schema {
	s, err := schema.ToArrow(fields)
	must(t, err)
	return s
}

// drawVector returns no rows, a few, most, or long ranges.
func drawVector(random *rand.Rand, rows int) *deletionvector.Vector {
	stretch := 1 + random.IntN(rows/2+1)
	includes := pick(random,
		func(int) bool { return false },
		func(int) bool { return false },
		func(int) bool { return oneIn(random, 300) },
		func(int) bool { return oneIn(random, 2) },
		func(int) bool { return !oneIn(random, 100) },
		func(row int) bool { return row/stretch%2 == 0 },
	)
	var positions []int64
	for row := range rows {
		if includes(row) {
			positions = append(positions, int64(row))
		}
	}
	return deletionvector.Of(positions...)
}

func (table *randomTable) field(name string) *schema.Field {
	return table.fields[slices.IndexFunc(table.fields, func(f *schema.Field) bool { return f.Name == name })]
}

func (table *randomTable) store(t *testing.T) logstore.Store {
	var files []writtenFile
	for _, f := range table.files {
		files = append(files, f.writtenFile)
	}
	return storeTable(t, table.fields, []string{"p"}, files...)
}
