// Package spelling writes the same file statistics in the ways of different writers.
package spelling

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// A Writer has the habits of one program. The zero value writes as Spark does.
type Writer struct {
	Shuffled bool // each object has its own order of keys, as delta-rs writes them
	Spaced   bool // a space follows each colon and comma, as Python writes them
	Mapped   bool // the keys are the long physical names of column mapping
	Escapes  bool // the strings of one column contain quotes and backslashes
}

// Columns is the number of columns for which Delta keeps statistics by default.
const Columns = 32

// Name returns the key of a column.
func (w Writer) Name(column int) string {
	if w.Mapped {
		return fmt.Sprintf("col-3f2504e0-4f89-11d3-9a0c-%012x", int64(column+1)*0x305e82c3301)
	}
	return fmt.Sprintf("column_%02d", column)
}

// Type returns the type of a column.
func Type(column int) string { return [...]string{"long", "string", "timestamp", "double"}[column%4] }

// Statistics returns the JSON of a file's statistics. Their values depend only on the file's number and on Escapes.
func (w Writer) Statistics(file uint64) string {
	colon, comma := ":", ","
	if w.Spaced {
		colon, comma = ": ", ", "
	}
	values := rand.New(rand.NewPCG(file, 1))
	order := rand.New(rand.NewPCG(file, 2))
	object := func(value func(column int) string) string {
		members := make([]string, Columns)
		for column := range members {
			members[column] = strconv.Quote(w.Name(column)) + colon + value(column)
		}
		if w.Shuffled {
			order.Shuffle(Columns, func(i, j int) { members[i], members[j] = members[j], members[i] })
		}
		return "{" + strings.Join(members, comma) + "}"
	}
	return "{" + strings.Join([]string{
		`"numRecords"` + colon + "1000000",
		`"minValues"` + colon + object(func(column int) string { return w.bound(values, column, -1) }),
		`"maxValues"` + colon + object(func(column int) string { return w.bound(values, column, 1) }),
		`"nullCount"` + colon + object(func(int) string { return "0" }),
	}, comma) + "}"
}

// bound returns a value of random length. All values with a sign of -1 are below those with 1.
func (w Writer) bound(random *rand.Rand, column int, sign int64) string {
	n := sign * random.Int64N(100<<random.IntN(28))
	switch Type(column) {
	case "long":
		return strconv.FormatInt(n, 10)
	case "double":
		return strconv.FormatFloat(float64(n)/1000, 'f', -1, 64)
	case "timestamp":
		return time.UnixMilli(1767225600000 + n).UTC().Format(`"2006-01-02T15:04:05.000Z"`)
	}
	text := fmt.Sprintf("%c%016x%016x", rune('m'+sign), random.Uint64(), random.Uint64())[:4+random.IntN(28)]
	if w.Escapes && column == 1 {
		text = `{"C:\":"` + text
	}
	return strconv.Quote(text)
}
