package live

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
)

var committerOps = bridge.Of[bridge.Committers[conflict.GroupCommitter, deltalog.Head]]()
