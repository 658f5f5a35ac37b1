package simulator

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/internal/engine/opening"
)

var committerOps = bridge.Of[bridge.Committers[
	conflict.GroupCommitter, deltalog.Head, conflict.CommitOptions, opening.Owner,
]]()
