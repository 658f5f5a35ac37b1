package compaction

import "github.com/deltaskip/deltaskip/deltalog"

// Log lets compactions find the committer's SharedLimit.
func (e engine) Log() *deltalog.Log { return e.committer.Log() }
