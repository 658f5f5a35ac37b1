package records

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/base/bridge"
)

func init() {
	bridge.Register(bridge.Structs[arrow.Schema, arrow.RecordBatch]{ReplacingBatch: replacingBatch})
}
