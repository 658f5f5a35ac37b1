package datafile

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/schema"
)

func init() {
	bridge.Register(bridge.DataFiles[Table, action.Add]{MovedName: (*Table).movedName})
	bridge.Register(bridge.Statistics[Table, schema.Column, arrow.Array]{Text: (*Table).statisticsText})
}
