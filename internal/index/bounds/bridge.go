package bounds

import (
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
)

var factOps = bridge.Of[bridge.KeptFacts[colstats.Batch, colstats.Layout, colstats.Facts, colstats.Keys]]()
