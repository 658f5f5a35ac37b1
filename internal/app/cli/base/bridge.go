package base

import (
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/logstore"
)

var storeOps = bridge.Of[bridge.Stores[logstore.Store]]()
