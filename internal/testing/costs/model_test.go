package costs

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

const (
	days      = 100 // values of the partition column
	dayColumn = -1  // stands for the partition column among the numbers of data columns
	rankWidth = 1 << 20

	otherFields = 4 // of an add; they cost about as much to write as so many columns
)

// A model describes the files of a table. All fields of an add follow from the file's number, so the model takes no
// memory, and a checkpoint can be written column by column.
type model struct {
	seed       uint64
	files      int // in the checkpoint
	laterFiles int // added by later commits, which also remove about as many
	columns    int
	folders    int // in each path; they cost memory, but compress well

	texts, structs bool // the forms of statistics in the checkpoint
	typedDays      bool // the checkpoint has partitionValues_parsed
	sortedDays     bool
	sortedValues   bool
	nulls          bool // every second file has a NULL in each column
	rowIDs         bool
	tags           bool // each file has a tag, which no reader of rows needs
	lastLacksText  bool // the last file of the checkpoint has only a struct

	// One in so many files has a deletion vector, or lacks its struct. Zero means none.
	vectorEvery, onlyTextEvery int
}

func newModel(seed uint64) *model {
	m := &model{seed: seed}
	r := m.random("model")
	m.columns = oneOf(r, 1, 1, 2, 4, 9, 16, 32, 32)
	m.texts = r.IntN(3) > 0
	m.structs = !m.texts || r.IntN(2) == 0
	m.typedDays = r.IntN(3) > 0
	m.sortedDays = r.IntN(2) == 0
	m.sortedValues = r.IntN(2) == 0
	m.nulls = r.IntN(3) == 0
	m.rowIDs = r.IntN(2) == 0
	m.laterFiles = oneOf(r, 0, 3, 300)
	m.vectorEvery = oneOf(r, 0, 0, 3, 5000)
	m.folders = oneOf(r, 0, 0, 5)
	m.files = oneOf(r, 40_000, 500_000, 1_000_000) / (m.columns + otherFields)
	m.tags = m.random("tags").IntN(2) == 0
	switch m.shape() {
	case longShape:
		m.columns = 1
		m.files = 250_000
		m.folders = 60
		m.laterFiles = 3
		m.tags = false
	case wideShape:
		m.columns = 32
		m.files = 40_000
		m.structs = true
		m.texts = false
		m.tags = true
	}
	m.files = scaled(m.files)
	if m.texts && m.structs {
		m.onlyTextEvery = oneOf(r, 0, 0, 7000)
	}
	return m
}

// Some costs show only if several extremes meet, which independent choices rarely bring about. So two of every few
// seeds have a fixed shape.
const (
	longShape = 1 // the paths of all files take more memory than a scan may hold
	wideShape = 2 // whole adds need many large dictionaries
	shapes    = 8
)

func (m *model) shape() uint64 { return m.seed % shapes }

// random returns a separate source for each purpose, so that a subtest makes the same choices when it runs alone.
func (m *model) random(purpose string) *rand.Rand {
	return rand.New(rand.NewPCG(m.seed, uint64(crc32.ChecksumIEEE([]byte(purpose)))))
}

// These fields of noise don't collide with the numbers of columns.
const (
	pathField = 100 + iota
	sizeField
	vectorField
	structField
	removalField
	tagField
)

// noise returns a random number that is fixed for a field of a file. It is not negative.
func (m *model) noise(file, field int) int64 {
	source := rand.NewPCG(m.seed<<8+uint64(field), uint64(file))
	return int64(source.Uint64() >> 1)
}

func (m *model) oneIn(n, file, field int) bool { return n > 0 && m.noise(file, field)%int64(n) == 0 }

func (m *model) hasVector(file int) bool { return m.oneIn(m.vectorEvery, file, vectorField) }

func (m *model) hasStruct(file int) bool {
	return m.structs && !m.oneIn(m.onlyTextEvery, file, structField)
}

func (m *model) lacksText(file int) bool { return m.lastLacksText && file == m.files-1 }

func (m *model) isRemoved(file int) bool {
	return m.laterFiles > 0 && file < m.files && m.oneIn(m.files/m.laterFiles, file, removalField)
}

// rank returns the day of a file, or the number of the interval of rankWidth that holds its values of a column.
func (m *model) rank(file, column int) int64 {
	switch {
	case column == dayColumn && m.sortedDays:
		return int64(file * days / m.files % days)
	case column == dayColumn:
		return m.noise(file, column) % days
	case m.sortedValues:
		return int64(file % m.files)
	}
	return m.noise(file, column) % int64(m.files)
}

func (m *model) minimum(file, column int) int64 {
	return m.rank(file, column)*rankWidth + m.noise(file, column)%(rankWidth/2)
}

func (m *model) maximum(file, column int) int64 { return m.minimum(file, column) + rankWidth/4 }

func (m *model) nullCount(file, _ int) int64 {
	if m.nulls {
		return int64(file % 2)
	}
	return 0
}

func (m *model) size(file int) int64    { return 1 + m.noise(file, sizeField)%(1<<30) }
func (m *model) records(file int) int64 { return 100 + m.size(file)%1000 }

func columnName(column int) string { return "c" + strconv.Itoa(column) }

// isString reports whether a column has strings. Queries use only the other columns, which have longs.
func isString(column int) bool { return column%4 == 3 }

func (m *model) appendString(dst []byte, file, column int) []byte {
	return strconv.AppendInt(dst, m.noise(file, column), 16)
}

func (m *model) appendPath(dst []byte, file int) []byte {
	for range m.folders {
		dst = append(dst, "directory/"...)
	}
	dst = m.appendString(dst, file, pathField)
	dst = m.appendString(dst, file, sizeField)
	return append(dst, ".parquet"...)
}

// A statistic is a member of the statistics that has a value for each column.
type statistic struct {
	name    string
	isBound bool
	value   func(m *model, file, column int) int64
}

var statistics = []statistic{
	{name: "minValues", isBound: true, value: (*model).minimum},
	{name: "maxValues", isBound: true, value: (*model).maximum},
	{name: "nullCount", value: (*model).nullCount},
}

func (m *model) appendStats(dst []byte, file int) []byte {
	dst = append(dst, `{"numRecords":`...)
	dst = strconv.AppendInt(dst, m.records(file), 10)
	for _, s := range statistics {
		dst = append(dst, `,"`+s.name+`":{`...)
		for column := range m.columns {
			dst = append(dst, `"c`...)
			dst = strconv.AppendInt(dst, int64(column), 10)
			dst = append(dst, `":`...)
			if s.isBound && isString(column) {
				dst = append(dst, '"')
				dst = m.appendString(dst, file, column)
				dst = append(dst, '"')
			} else {
				dst = strconv.AppendInt(dst, s.value(m, file, column), 10)
			}
			dst = append(dst, ',')
		}
		dst[len(dst)-1] = '}'
	}
	return append(dst, '}')
}

func (m *model) appendTag(dst []byte, file int) []byte { return m.appendString(dst, file, tagField) }

func (m *model) appendVectorID(dst []byte, file int) []byte {
	return fmt.Appendf(dst, "%020d", m.noise(file, vectorField))
}

// These fields of an add only have to differ from each other, and among neighbors.
func modificationTime(file int) int64 { return int64(file / 100) }
func baseRowID(file int) int64        { return int64(file) * 2000 }
func commitVersion(file int) int64    { return int64(file % 2) }
func vectorOffset(file int) int64     { return int64(1 + file%1000) }
func vectorBytes(file int) int64      { return int64(34 + file%11) }
func deletedRows(file int) int64      { return int64(1 + file%7) }

// briefAdd returns the add of a file without its statistics and tags.
func (m *model) briefAdd(file int) *action.Add {
	day := strconv.FormatInt(m.rank(file, dayColumn), 10)
	add := &action.Add{
		Path:             string(m.appendPath(nil, file)),
		PartitionValues:  map[string]*string{"day": &day},
		Size:             m.size(file),
		ModificationTime: modificationTime(file),
	}
	if m.rowIDs {
		add.BaseRowID = new(baseRowID(file))
		add.DefaultRowCommitVersion = new(commitVersion(file))
	}
	if m.hasVector(file) {
		add.DeletionVector = &action.DeletionVector{
			StorageType:    "u",
			PathOrInlineDV: string(m.appendVectorID(nil, file)),
			Offset:         new(int32(vectorOffset(file))),
			SizeInBytes:    int32(vectorBytes(file)),
			Cardinality:    deletedRows(file),
		}
	}
	return add
}

func (m *model) add(file int) *action.Add {
	add := m.briefAdd(file)
	add.Stats = string(m.appendStats(nil, file))
	if m.tags {
		add.Tags = map[string]*string{"origin": new(string(m.appendTag(nil, file)))}
	}
	return add
}

// A term keeps the files whose rank in a column is in [from, to).
type term struct {
	column   int
	from, to int64
}

// A query is a conjunction. Only its first term can be on the partition column.
type query []term

// newQuery returns a query that keeps up to about most files, or one day.
func (m *model) newQuery(r *rand.Rand, most int) query {
	files := int64(m.files)
	width := min(oneOf(r, 1, 5, files/100, files/8, files, files), int64(most))
	from := oneOf(r, r.Int64N(files-width+1), files-width)
	day := from * days / files
	oneDay := term{column: dayColumn, from: day, to: day + 1}
	allDays := term{column: dayColumn, to: days}
	values := term{from: from, to: from + width}
	if r.IntN(4) == 0 {
		if width == files {
			return query{allDays}
		}
		return query{oneDay}
	}
	q := oneOf(r, query{values}, query{values}, query{oneDay, values})
	columns := oneOf(r, 1, min(3, m.columns), m.columns)
	for column := 1; column < columns; column++ {
		if !isString(column) {
			q = append(q, term{column: column, from: files / 200, to: files})
		}
	}
	return q
}

// allValues returns a query that needs statistics, and keeps every file.
func (m *model) allValues() query { return query{{to: int64(m.files)}} }

func (q query) usesDay() bool        { return len(q) > 0 && q[0].column == dayColumn }
func (q query) usesStatistics() bool { return len(q) > len(q.onDay()) }

// onDay returns the part of the query that partition values decide.
func (q query) onDay() query {
	if q.usesDay() {
		return q[:1]
	}
	return nil
}

func (q query) sql() string {
	var terms []string
	for _, t := range q {
		if t.column == dayColumn {
			terms = append(terms, fmt.Sprintf("day BETWEEN %d AND %d", t.from, t.to-1))
			continue
		}
		name := columnName(t.column)
		terms = append(terms, fmt.Sprintf("%s BETWEEN %d AND %d", name, t.from*rankWidth, t.to*rankWidth-1))
	}
	return strings.Join(terms, " AND ")
}

func (m *model) matches(q query, file int) bool {
	for _, t := range q {
		if rank := m.rank(file, t.column); rank < t.from || rank >= t.to {
			return false
		}
	}
	return true
}

// survivors returns the live files that match a query, in log order.
func (m *model) survivors(q query) (files []int) {
	for file := range m.files + m.laterFiles {
		if m.matches(q, file) && !m.isRemoved(file) {
			files = append(files, file)
		}
	}
	return files
}
