package records

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

func init() {
	bridge.Register(bridge.Structs[arrow.Schema, arrow.RecordBatch]{ReplacingBatch: replacingBatch})
	bridge.Register(func(b *JSONBuilder) *rowbuild.Builder { return b.rows })
}
