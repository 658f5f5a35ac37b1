package keys

import (
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

var boxOps = bridge.Of[bridge.Boxes[
	predicate.Batch, predicate.Expr, schema.Table, predicate.Env, predicate.Group,
]]()

var sortedOps = bridge.Of[bridge.SortedKeys[predicate.Expr, schema.Column, boxes.Index]]()
