package backlog

import (
	"runtime"
	"sync"
	"weak"

	"github.com/deltaskip/deltaskip/deltalog"
)

// meters has the meter of each log that is in use. A program creates its index, its committer and its schedule
// separately, and the log is all that they share. A field of the log would have to be part of its API.
var meters sync.Map

// Of returns the meter of a log.
func Of(log *deltalog.Log) *Meter {
	key := weak.Make(log)
	m, known := meters.LoadOrStore(key, new(Meter))
	if !known {
		runtime.AddCleanup(log, meters.Delete, any(key))
	}
	return m.(*Meter)
}
