package compaction

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
)

var fileOps = bridge.Of[bridge.DataFiles[datafile.Table, action.Add]]()
