package workload

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// A Workload describes a synthetic table. Every field may be zero. Equal workloads produce equal bytes.
type Workload struct {
	Adds       int    // number of files; 0 means 10,000
	Seed       uint64 // random seed
	Columns    int    // number of columns with statistics, 1 to 16; 0 means 16
	Partitions int    // number of distinct values of the partition column p; 0 means unpartitioned
	// Shuffled assigns the ranges of the column id to the files in random order. Otherwise the table is clustered by
	// id: the ids of file i start at i*RowsPerFile.
	Shuffled bool
	// SortBy is the name of a column. Files are sorted by its lower bounds in ascending order, and files without
	// statistics come last. If SortBy is empty, files keep their order. This produces a clustered log of any size
	// without holding it in memory.
	SortBy string
	// DVShare is the fraction of files with a deletion vector and wide bounds. NoStatsShare is the fraction of files
	// without statistics. Both are between 0 and 1.
	DVShare, NoStatsShare float64
	// OldPartitions limits NoStatsShare to the partitions below it, as in a table that began without statistics.
	// 0 means no limit.
	OldPartitions int
	// Wide repeats the columns with the suffix _2. That gives the 32 columns that have statistics by default.
	Wide bool
	// UnorderedKeys gives each object of the statistics a new order of keys, as delta-rs does.
	UnorderedKeys bool
}

// RowsPerFile is the number of rows of each synthetic file, according to its statistics.
const RowsPerFile = 1000

// Epoch is the earliest time in every synthetic table.
var Epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// A column generates the bounds of one file for the statistics. at is the file's position in the order of id. Columns
// whose bounds depend on at are clustered together with id.
type column struct {
	name, typ string
	bounds    func(r *rand.Rand, at int64) (lower, upper string)
}

// columns are the sixteen columns with statistics. They include every type that has bounds.
var columns = [...]column{
	{"id", "long", func(_ *rand.Rand, at int64) (string, string) {
		return decimal(at * RowsPerFile), decimal(at*RowsPerFile + RowsPerFile - 1)
	}},
	{"ts", "timestamp", func(r *rand.Rand, at int64) (string, string) {
		from := Epoch.Add(time.Duration(at)*time.Minute + time.Duration(r.IntN(1000))*time.Millisecond)
		const layout = `"2006-01-02T15:04:05.000Z"`
		return from.Format(layout), from.Add(time.Minute).Format(layout)
	}},
	{"day", "date", func(_ *rand.Rand, at int64) (string, string) {
		day := Epoch.AddDate(0, 0, int(at/1440)).Format(`"2006-01-02"`)
		return day, day
	}},
	{"user", "string", func(r *rand.Rand, _ int64) (string, string) {
		a, b := ordered(r, 1<<40)
		return fmt.Sprintf(`"user-%012x"`, a), fmt.Sprintf(`"user-%012x"`, b)
	}},
	{"country", "string", func(r *rand.Rand, _ int64) (string, string) {
		a, b := ordered(r, int64(len(countries)))
		return strconv.Quote(countries[a]), strconv.Quote(countries[b])
	}},
	{"amount", "decimal(18,2)", func(r *rand.Rand, _ int64) (string, string) {
		a, b := ordered(r, 1e12)
		return fmt.Sprintf("%d.%02d", a/100, a%100), fmt.Sprintf("%d.%02d", b/100, b%100)
	}},
	{"price", "double", func(r *rand.Rand, _ int64) (string, string) {
		a := r.Float64() * 1e4
		return strconv.FormatFloat(a, 'g', -1, 64), strconv.FormatFloat(a+r.Float64()*100, 'g', -1, 64)
	}},
	{"quantity", "integer", integers(1 << 20)},
	{"score", "float", func(r *rand.Rand, _ int64) (string, string) {
		a := r.Float32()
		return strconv.FormatFloat(float64(a), 'g', -1, 32), strconv.FormatFloat(float64(a+r.Float32()), 'g', -1, 32)
	}},
	{"session", "string", func(r *rand.Rand, _ int64) (string, string) {
		// These values exceed the maximum length of a bound. Spark truncates bounds at 32 characters. To a truncated
		// ASCII maximum it appends a tie-breaker.
		a, b := ordered(r, 1<<60)
		return fmt.Sprintf(`"%016x-%015x"`, a, a>>4), fmt.Sprintf("\"%016x-%015x\x7f\"", b, b>>4)
	}},
	{"latitude", "double", degrees(90)},
	{"longitude", "double", degrees(180)},
	{"small", "short", integers(1 << 15)},
	{"tiny", "byte", integers(1 << 7)},
	{"local", "timestamp_ntz", func(r *rand.Rand, at int64) (string, string) {
		from := Epoch.Add(time.Duration(at)*time.Minute + time.Duration(r.IntN(1e6))*time.Second)
		const layout = `"2006-01-02T15:04:05.000"`
		return from.Format(layout), from.Add(time.Hour).Format(layout)
	}},
	{"sequence", "long", integers(1 << 62)},
}

var countries = []string{
	"AR", "AU", "BR", "CA", "CH", "CN", "DE", "ES", "FR", "GB", "IN", "IT", "JP", "KR", "MX", "NG", "US", "VN", "ZA",
}

func decimal(i int64) string { return strconv.FormatInt(i, 10) }

// ordered returns two random numbers below n in ascending order.
func ordered(r *rand.Rand, n int64) (int64, int64) {
	a, b := r.Int64N(n), r.Int64N(n)
	return min(a, b), max(a, b)
}

func integers(n int64) func(*rand.Rand, int64) (string, string) {
	return func(r *rand.Rand, _ int64) (string, string) {
		a, b := ordered(r, n)
		return decimal(a), decimal(b)
	}
}

func degrees(limit float64) func(*rand.Rand, int64) (string, string) {
	return func(r *rand.Rand, _ int64) (string, string) {
		a := (r.Float64()*2 - 1) * limit
		return strconv.FormatFloat(a, 'f', 6, 64), strconv.FormatFloat(min(limit, a+r.Float64()), 'f', 6, 64)
	}
}

// defaults returns w with defaults for its zero fields, or an error that names the invalid field.
func (w Workload) defaults() (Workload, error) {
	if w.Adds == 0 {
		w.Adds = 10_000
	}
	if w.Columns == 0 {
		w.Columns = len(columns)
	}
	switch {
	case w.Adds < 0:
		return w, fmt.Errorf("%d adds: give a positive number", w.Adds)
	case w.Columns < 1 || w.Columns > len(columns):
		return w, fmt.Errorf("%d columns: give 1 to %d", w.Columns, len(columns))
	case w.Partitions < 0:
		return w, fmt.Errorf("%d partitions: give 0 for none or a positive number", w.Partitions)
	case !(w.DVShare >= 0 && w.DVShare <= 1) || !(w.NoStatsShare >= 0 && w.NoStatsShare <= 1):
		return w, fmt.Errorf("shares of files are from 0 to 1, not %v and %v", w.DVShare, w.NoStatsShare)
	}
	if w.SortBy != "" && w.sortColumn() < 0 {
		return w, fmt.Errorf("no statistics column %q to sort by", w.SortBy)
	}
	return w, nil
}

// columns returns the columns with statistics.
func (w Workload) columns() []column {
	all := slices.Clone(columns[:w.Columns])
	if w.Wide {
		for _, c := range columns[:w.Columns] {
			c.name += "_2"
			all = append(all, c)
		}
	}
	return all
}

// sortColumn returns the index of the column SortBy, or -1.
func (w Workload) sortColumn() int {
	return slices.IndexFunc(w.columns(), func(c column) bool { return c.name == w.SortBy })
}

// Files yields the table's add actions in log order. It reuses the action and its partition values, so callers must
// clone an action to keep it.
func (w Workload) Files() (iter.Seq[*action.Add], error) {
	w, err := w.defaults()
	if err != nil {
		return nil, err
	}
	return func(yield func(*action.Add) bool) {
		m := w.maker()
		add := action.Add{DataChange: true}
		for i := range m.order() {
			m.file(&add, i)
			if !yield(&add) {
				return
			}
		}
	}, nil
}

// A maker generates the files of a workload in any order. Each file has its own sequence of random numbers.
type maker struct {
	w       Workload
	columns []column
	at      []int32 // each file's position in the order of id; nil if it equals the file's number
	pcg     *rand.PCG
	rng     *rand.Rand
	stats   []byte
}

func (w Workload) maker() *maker {
	m := &maker{w: w, columns: w.columns(), pcg: rand.NewPCG(w.Seed, 0)}
	m.rng = rand.New(m.pcg)
	if w.Shuffled {
		m.at = make([]int32, w.Adds)
		for i := range m.at {
			m.at[i] = int32(i)
		}
		m.rng.Shuffle(len(m.at), func(i, j int) { m.at[i], m.at[j] = m.at[j], m.at[i] })
	}
	return m
}

// file generates file i.
func (m *maker) file(add *action.Add, i int) {
	w, rng := m.w, m.rng
	m.pcg.Seed(w.Seed, uint64(i)+1)
	at := i
	if m.at != nil {
		at = int(m.at[i])
	}
	name := uuidLike(rng)
	add.Path = fmt.Sprintf("part-%05d-%s-c000.snappy.parquet", i%100_000, name)
	add.PartitionValues = map[string]*string{}
	partition := int(int64(at) * int64(w.Partitions) / int64(w.Adds))
	if w.Partitions > 0 {
		p := strconv.Itoa(partition)
		add.PartitionValues["p"] = &p
		add.Path = "p=" + p + "/" + add.Path
	}
	add.Size = 90<<20 + rng.Int64N(20<<20)
	add.ModificationTime = Epoch.UnixMilli() + int64(i)
	add.DeletionVector, add.Stats = nil, ""
	wide := rng.Float64() < w.DVShare
	if wide {
		offset := int32(1)
		add.DeletionVector = &action.DeletionVector{
			StorageType: "u", PathOrInlineDV: vectorName(rng), Offset: &offset, SizeInBytes: 40, Cardinality: 5,
		}
	}
	isNew := w.OldPartitions > 0 && partition >= w.OldPartitions
	if rng.Float64() >= w.NoStatsShare || isNew {
		m.stats = m.appendStats(m.stats[:0], int64(at), wide)
		add.Stats = string(m.stats)
	}
}

// order yields the numbers of the files in log order.
func (m *maker) order() iter.Seq[int] {
	return func(yield func(int) bool) {
		if m.w.SortBy == "" {
			for i := range m.w.Adds {
				if !yield(i) {
					return
				}
			}
			return
		}
		type keyed struct {
			key [sortKeyBytes]byte
			i   int32
		}
		keys := make([]keyed, m.w.Adds)
		var add action.Add
		for i := range keys {
			m.file(&add, i)
			keys[i] = keyed{sortKey(add.Stats, m.w.SortBy), int32(i)}
		}
		slices.SortFunc(keys, func(a, b keyed) int {
			return cmp.Or(bytes.Compare(a.key[:], b.key[:]), cmp.Compare(a.i, b.i))
		})
		for _, k := range keys {
			if !yield(int(k.i)) {
				return
			}
		}
	}
}

// sortKeyBytes is the number of bytes of a bound that SortBy compares. The common prefixes of the text columns are
// shorter.
const sortKeyBytes = 24

// sortKey returns bytes that have the same order as a column's lower bounds.
func sortKey(stats, column string) (key [sortKeyBytes]byte) {
	_, mins, _ := strings.Cut(stats, `"minValues":{`)
	_, value, ok := strings.Cut(mins, `"`+column+`":`)
	if !ok {
		for i := range key {
			key[i] = 0xff
		}
		return key
	}
	if end := strings.IndexAny(value, ",}"); end >= 0 {
		value = value[:end]
	}
	if text, quoted := strings.CutPrefix(value, `"`); quoted {
		copy(key[:], text)
		return key
	}
	whole, _ := strconv.ParseInt(value, 10, 64) // exact; 0 for numbers with a fraction
	float, _ := strconv.ParseFloat(value, 64)
	bits := math.Float64bits(float)
	if float < 0 {
		bits = ^bits
	} else {
		bits |= 1 << 63
	}
	binary.BigEndian.PutUint64(key[:], bits)
	binary.BigEndian.PutUint64(key[8:], uint64(whole)^1<<63)
	return key
}

// appendStats appends the statistics of the file at position at. By default, the keys have Spark's order.
func (m *maker) appendStats(dst []byte, at int64, wide bool) []byte {
	rng := m.rng
	var lower, upper [2 * len(columns)]string
	order := make([]int, 0, len(lower))
	for i, c := range m.columns {
		lower[i], upper[i] = c.bounds(rng, at)
		order = append(order, i)
	}
	object := func(key string, value func(i int) string) {
		if m.w.UnorderedKeys {
			rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		}
		dst = append(dst, `,"`+key+`":{`...)
		for written, i := range order {
			if written > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, `"`+m.columns[i].name+`":`...)
			dst = append(dst, value(i)...)
		}
		dst = append(dst, '}')
	}
	dst = append(dst, `{"numRecords":`...)
	dst = strconv.AppendInt(dst, RowsPerFile, 10)
	object("minValues", func(i int) string { return lower[i] })
	object("maxValues", func(i int) string { return upper[i] })
	object("nullCount", func(i int) string {
		if i == 0 || rng.IntN(4) > 0 {
			return "0"
		}
		return strconv.Itoa(rng.IntN(RowsPerFile))
	})
	if wide {
		dst = append(dst, `,"tightBounds":false`...)
	}
	return append(dst, '}')
}

func uuidLike(rng *rand.Rand) string {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], rng.Uint64())
	binary.BigEndian.PutUint64(b[8:], rng.Uint64())
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// vectorName returns twenty random characters that are valid in the file name of a deletion vector.
func vectorName(rng *rand.Rand) string {
	const letters = "0123456789abcdefghijklmnopqrstuvwxyz"
	var b [20]byte
	for i := range b {
		b[i] = letters[rng.IntN(len(letters))]
	}
	return string(b[:])
}

// Metadata returns the table's metaData action.
func (w Workload) Metadata() (*action.Metadata, error) {
	w, err := w.defaults()
	if err != nil {
		return nil, err
	}
	var fields []string
	field := func(name, typ string) {
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":{}}`, name, typ))
	}
	var partitions []string
	if w.Partitions > 0 {
		field("p", "integer")
		partitions = []string{"p"}
	}
	for _, c := range w.columns() {
		field(c.name, c.typ)
	}
	configuration := map[string]string{}
	if w.DVShare > 0 {
		configuration["delta.enableDeletionVectors"] = "true"
	}
	created := Epoch.UnixMilli()
	return &action.Metadata{
		ID:               uuidLike(rand.New(rand.NewPCG(w.Seed, 1))),
		Format:           action.Format{Provider: "parquet", Options: map[string]string{}},
		SchemaString:     `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`,
		PartitionColumns: append([]string{}, partitions...),
		Configuration:    configuration,
		CreatedTime:      &created,
	}, nil
}

// Protocol returns the table's protocol action.
func (w Workload) Protocol() *action.Protocol {
	features := []string{"timestampNtz"}
	if w.DVShare > 0 {
		features = append(features, "deletionVectors")
	}
	return &action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}
}
