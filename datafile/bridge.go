package datafile

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
)

func init() { bridge.Register(bridge.DataFiles[Table, action.Add]{MovedName: (*Table).movedName}) }
