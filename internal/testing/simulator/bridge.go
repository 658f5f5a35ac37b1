package simulator

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
)

var committerOps = bridge.Of[bridge.Committers[
	conflict.GroupCommitter, deltalog.Head, conflict.CommitOptions, opening.Owner,
]]()
