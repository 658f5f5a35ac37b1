package checkpoint_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet/metadata"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
)

// withFooter returns a copy of a checkpoint whose footer has been edited.
func withFooter(t *testing.T, store logstore.Store, edit func(*metadata.FileMetaData)) logstore.Store {
	const magic, lengthBytes = "PAR1", 4
	data := bytesOf(t, store)
	end := len(data) - len(magic) - lengthBytes
	start := end - int(binary.LittleEndian.Uint32(data[end:]))
	footer, err := metadata.NewFileMetaData(data[start:end], nil)
	if err != nil {
		t.Fatal(err)
	}
	edit(footer)
	var edited bytes.Buffer
	if _, err := footer.WriteTo(&edited, nil); err != nil {
		t.Fatal(err)
	}
	length := binary.LittleEndian.AppendUint32(nil, uint32(edited.Len()))
	return storeWith(t, slices.Concat(data[:start], edited.Bytes(), length, []byte(magic)))
}

func TestOnlyAConfirmedPageIndexPrunes(t *testing.T) {
	kinds := pairsOf([]string{asStruct(statsOf(1, 1)), asStruct(statsOf(9, 9))})
	store := byArrow(t, storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), kinds), 100, pagesOfTwo...)
	p := compile(t, lateTable(t), "id = 9")
	for fault, wantPruned := range map[string]int64{"none": 2, "no null count": 0, "truncated index": 0} {
		edited := withFooter(t, store, func(footer *metadata.FileMetaData) {
			maxima := footer.RowGroups[0].Columns[footer.Schema.ColumnIndexByName("add.stats_parsed.maxValues.id")]
			switch fault {
			case "no null count":
				maxima.MetaData.Statistics.NullCount = nil
			case "truncated index":
				*maxima.ColumnIndexLength /= 2
			}
		})
		var report checkpoint.Report
		got := survivors(t, opened(t, edited), p, checkpoint.Scan{Prune: p.Prune(), Report: &report})
		if len(got) != len(kinds)/2 || report.RowsPruned.Load() != wantPruned {
			t.Errorf("%s: %v survive, and %d rows are pruned", fault, got, report.RowsPruned.Load())
		}
	}
}

func TestMapsWithTheValuesOfAnotherRowGroupAreRefused(t *testing.T) {
	text := arrow.BinaryTypes.String
	store := storeOfKinds(t, group("path", text, "partitionValues", arrow.MapOf(text, text)), []string{
		`"partitionValues":[{"key":"p","value":"a"},{"key":"q","value":"1"}]`,
		`"partitionValues":[{"key":"p","value":"b"}]`,
	})
	store = withFooter(t, byArrow(t, store, 1), func(footer *metadata.FileMetaData) {
		values := footer.Schema.ColumnIndexByName("add.partitionValues.key_value.value")
		footer.RowGroups[0].Columns[values] = footer.RowGroups[1].Columns[values]
	})
	scan := checkpoint.Scan{Layout: compile(t, lateTable(t), "p = 'a'").Layout()}
	if err := iterationError(opened(t, store).Batches(t.Context(), scan)); !errors.Is(err, checkpoint.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
}
