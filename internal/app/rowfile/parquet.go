package rowfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// batchRows is the number of rows in a batch, unless they are large.
const batchRows = 8192

// A parquetDecoder reads a Parquet file with the types that the file has.
type parquetDecoder struct {
	ctx  context.Context
	data *io.SectionReader
	o    *Options
}

func (d *parquetDecoder) open(known names) (f *datacolumn.File, err error) {
	end := make([]byte, len(parquetMagic))
	if _, err := d.data.ReadAt(end, d.data.Size()-int64(len(end))); err != nil || !begins(end, "PAR") {
		return nil, errors.New("it doesn't end like a Parquet file: it is cut off, or has another format, " +
			"which --format can name")
	}
	err = leaf.Guard(func() error {
		f, err = datacolumn.Open(d.data, d.data.Size(), d.o.Parquet, nil, d.o.Zone)
		return err
	})
	if err != nil {
		return nil, err
	}
	leaves := leavesOf(f.Root)
	if err := d.o.checkColumnCount(len(leaves), known); err != nil {
		return nil, err
	}
	for _, node := range leaves {
		if isStoredAsBytes(node) {
			node.Logical = leaf.Plain // the file is ours alone, and package leaf reads no type that tables lack
		}
	}
	return f, nil
}

func (d *parquetDecoder) describe(c *columns) error {
	f, err := d.open(c.known)
	if err != nil {
		return err
	}
	var fields []arrow.Field
	for _, node := range f.Root.Children {
		_, field := fieldOf(node, meantType)
		fields = append(fields, field)
	}
	return c.addAll(fields)
}

func (d *parquetDecoder) decode(s *arrow.Schema, emit func(arrow.RecordBatch) error) error {
	known := namesOf(s)
	f, err := d.open(known)
	if err != nil {
		return err
	}
	var fields []arrow.Field
	var chosen []*datacolumn.Column
	for _, node := range f.Root.Children {
		if _, ok := known.find(node.Name); !ok && d.o.IgnoreExtra {
			continue
		}
		if err := checkTypes(node); err != nil {
			return err
		}
		if slices.ContainsFunc(leavesOf(node), isGeospatial) {
			d.o.Note("The shapes in column " + node.Name + " are stored as binary values (WKB), " +
				"without their coordinate reference system.")
		}
		t, stored := fieldOf(node, storedType)
		c, err := f.Values(node, t, stored.Type, node.Name)
		if err != nil {
			return err
		}
		_, field := fieldOf(node, meantType)
		if node.Annotation == "UUID" {
			field.Metadata = arrow.NewMetadata([]string{extensionKey}, []string{uuidExtension})
		}
		fields = append(fields, field)
		chosen = append(chosen, c)
	}
	own := arrow.NewSchema(fields, nil)
	decoder := datacolumn.Decoder{File: f, Columns: chosen, Allocator: d.o.Allocator}
	return decoder.Decode(d.ctx, f.AllGroups(), func(stored *datacolumn.Batch) error {
		arrays := make([]arrow.Array, len(stored.Arrays))
		defer datacolumn.Release(arrays)
		for i, a := range stored.Arrays {
			arrays[i] = datacolumn.Relabel(a, fields[i].Type)
		}
		batch := array.NewRecordBatch(own, arrays, int64(stored.Len))
		defer batch.Release()
		return known.emitKnown(batch, d.o, emit)
	})
}

// rowGroupBytes bounds the memory of a Parquet writer.
const rowGroupBytes = 64 << 20

func writeParquet(w io.Writer, s *arrow.Schema, rows Stream) error {
	format, err := encoder.NewFormat(s.Fields(), encoder.Options{Column: encoder.Column{Codec: leaf.CodecZstd}})
	if err != nil {
		return fmt.Errorf("the rows can't be written as Parquet: %w", err)
	}
	out := format.NewWriter(w)
	defer out.Abort()
	err = each(rows, func(batch arrow.RecordBatch) error {
		if err := out.Write(batch.Columns(), int(batch.NumRows())); err != nil || out.Held() < rowGroupBytes {
			return err
		}
		return out.EndRowGroup()
	})
	if err != nil {
		return err
	}
	return out.Close()
}
