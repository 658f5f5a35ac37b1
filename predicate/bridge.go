package predicate

import (
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/schema"
)

func init() {
	bridge.Register(bridge.Boxes[Batch, Expr, schema.Table, Env, Group]{
		Gather:      gatherBoxes,
		Comparisons: (*Batch).comparisons,
		Members:     (*Batch).members,
	})
	bridge.Register(bridge.SortedKeys[Expr, schema.Column, boxes.Index]{Equal: equalToKeys})
	bridge.Register(bridge.Aliases[schema.Table]{Without: withoutAlias})
}
