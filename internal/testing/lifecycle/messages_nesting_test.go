package lifecycle

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

func TestDeepColumnsGetAWarningAndCheckpoints(t *testing.T) {
	for _, levels := range []int{61, 62, 64, 65} {
		t.Run(fmt.Sprint(levels), func(t *testing.T) {
			var typ arrow.DataType = arrow.PrimitiveTypes.Int64
			for range levels - 1 {
				typ = arrow.StructOf(arrow.Field{Name: "a", Type: typ, Nullable: true})
			}
			s := arrow.NewSchema([]arrow.Field{{Name: "a", Type: typ, Nullable: true}}, nil)
			var logged strings.Builder
			store := memstore.New()
			o := deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&logged, nil)), NoMaintenance: true}
			table, err := deltaskip.Create(t.Context(), store, s, deltaskip.Definition{}, o)
			if err != nil {
				t.Fatal(err)
			}
			defer table.Close()
			warning := logged.String()
			if strings.Contains(warning, fmt.Sprint("column a nests ", levels)) != (levels > 61) {
				t.Errorf("the log has %q", warning)
			}

			row := "[" + strings.Repeat(`{"a":`, levels) + "7" + strings.Repeat("}", levels) + "]"
			batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader(row))
			if err != nil {
				t.Fatal(err)
			}
			defer batch.Release()
			_, err = table.Append(t.Context(), batch)
			if (err != nil) != strings.Contains(warning, "No rows can be written") {
				t.Errorf("appending: %v, after the warning %q", err, warning)
			}

			log := deltalog.Open(store, deltalog.Options{})
			if _, err := maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{}); err != nil {
				t.Error(err)
			}
		})
	}
}
