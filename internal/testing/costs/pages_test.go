package costs

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"strings"

	"github.com/apache/arrow-go/v18/parquet/file"
)

// A span is the bytes [from, to) of a file.
type span struct{ from, to int64 }

func (s span) bytes() int64 { return s.to - s.from }

func (s span) overlap(other span) int64 { return max(0, min(s.to, other.to)-max(s.from, other.from)) }

type rowGroup struct {
	file   string
	number int
	rows   []int // see table.parts
	chunks []*chunk
}

type chunk struct {
	span
	group    *rowGroup
	leaf     string // its path, without "add."
	repeated bool
	pages    []*page
}

func (c *chunk) String() string {
	name := path.Base(strings.TrimPrefix(c.group.file, checkpointPrefix))
	return fmt.Sprintf("%s in row group %d of %s (%d pages, %d bytes)",
		c.leaf, c.group.number, name, len(c.pages), c.bytes())
}

type page struct {
	span             // includes the header
	unpacked         int64
	firstRow, endRow int // within the row group
}

func (p *page) isDictionary() bool { return p.endRow == 0 }

// readGroups finds all pages of a Parquet file by their headers.
func readGroups(name string, data []byte, rows []int) (groups []*rowGroup) {
	reader := must(file.NewParquetReader(bytes.NewReader(data)))
	defer reader.Close()
	footer := reader.MetaData()
	for number := range reader.NumRowGroups() {
		stored := footer.RowGroup(number)
		g := &rowGroup{file: name, number: number, rows: rows[:stored.NumRows()]}
		rows = rows[stored.NumRows():]
		for i := range stored.NumColumns() {
			leaf := footer.Schema.Column(i)
			c := &chunk{group: g, leaf: strings.TrimPrefix(leaf.Path(), "add.")}
			c.repeated = leaf.MaxRepetitionLevel() > 0
			column := must(stored.ColumnChunk(i))
			c.from = column.DataPageOffset()
			if column.HasDictionaryPage() {
				c.from = column.DictionaryPageOffset()
			}
			c.to = c.from + column.TotalCompressedSize()
			c.pages = readPages(data, c.span)
			g.chunks = append(g.chunks, c)
		}
		groups = append(groups, g)
	}
	return groups
}

// These are the ids of fields in parquet.thrift: of PageHeader, and of both versions of DataPageHeader.
const (
	unpackedSizeID = 2
	packedSizeID   = 3
	dataHeaderID   = 5
	dataHeaderV2ID = 8
	valueCountID   = 1
)

func readPages(data []byte, chunk span) (pages []*page) {
	row := 0
	for at := chunk.from; at < chunk.to; {
		rest := bytes.NewBuffer(data[at:chunk.to])
		header := readStruct(rest)
		end := chunk.to - int64(rest.Len()) + header[packedSizeID].number
		// Each row has one value, even in the map.
		rows := header[dataHeaderID].fields[valueCountID].number + header[dataHeaderV2ID].fields[valueCountID].number
		p := &page{span: span{at, end}, unpacked: header[unpackedSizeID].number, firstRow: row, endRow: row + int(rows)}
		pages = append(pages, p)
		row = p.endRow
		at = end
	}
	return pages
}

type thriftValue struct {
	number int64
	fields map[byte]thriftValue
}

// readStruct reads as much of Thrift's compact protocol as page headers use.
func readStruct(r *bytes.Buffer) map[byte]thriftValue {
	const (
		stop       = 0
		trueType   = 1
		falseType  = 2
		int32Type  = 5
		int64Type  = 6
		binaryType = 8
		structType = 12
	)
	fields := map[byte]thriftValue{}
	var id byte
	for {
		head := must(r.ReadByte())
		id += head >> 4
		switch kind := head & 0xf; kind {
		case stop:
			return fields
		case trueType, falseType:
		case int32Type, int64Type:
			fields[id] = thriftValue{number: must(binary.ReadVarint(r))}
		case binaryType:
			r.Next(int(must(binary.ReadUvarint(r))))
		case structType:
			fields[id] = thriftValue{fields: readStruct(r)}
		default:
			panic(fmt.Sprint("a page header has the Thrift type ", kind))
		}
	}
}
