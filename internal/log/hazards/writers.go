package hazards

import (
	"fmt"
	"strings"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// An Engine is a family of writers that may overwrite commits. All of them use the log stores of Delta on Spark.
type Engine uint8

// The engines. Their releases prove nothing, because settings and libraries choose the log store.
const (
	NoEngine Engine = iota // any other writer
	Spark
	Databricks
	Kernel // for Java
	Standalone
)

// EngineOf returns the engine that the engineInfo of a commit names.
func EngineOf(engineInfo string) Engine {
	switch {
	case strings.HasPrefix(engineInfo, "Apache-Spark/"):
		return Spark
	case strings.HasPrefix(engineInfo, "Databricks-Runtime/"):
		return Databricks
	case strings.HasPrefix(engineInfo, "Kernel-"):
		return Kernel
	case strings.Contains(engineInfo, "Delta-Standalone/"): // follows the name of the connector
		return Standalone
	}
	return NoEngine
}

// MayOverwrite reports whether the writer of a commit may overwrite the commits of others. info may be nil. An entry
// from a listing or a cache doesn't show a conditional write, so only false is certain for such an entry.
func MayOverwrite(version int64, info *action.CommitInfo, entry logstore.Entry) bool {
	if info == nil || entry.Conditional || EngineOf(info.EngineInfo()) == NoEngine {
		return false
	}
	_, isOurs := ParseSafeRun(info.Get(SafeKey), version) // an engine may commit through this module
	return !isOurs
}

// SafeKey names the member of a commitInfo, and of a checksum file, that has a [SafeRun]. Its value is [first,last].
const SafeKey = "deltaskip.safeVersions"

// A SafeRun is the consecutive versions, up to some last one, for which [MayOverwrite] is known to be false. It says
// nothing about the version before them, so a search that skips the run goes on there. The zero value has no versions.
type SafeRun struct {
	length int64
	// bounded means that this process suspects the commit before the run. The run in a later commit can't extend this
	// one then: its writer may have seen the commit that was overwritten.
	bounded bool
}

// First returns the first version of a run that ends with a given one. It is last+1 if the run is empty.
func (r SafeRun) First(last int64) int64 { return last + 1 - r.length }

// After returns the run that ends with the next commit. info may be nil.
func (r SafeRun) After(version int64, info *action.CommitInfo, entry logstore.Entry) SafeRun {
	if MayOverwrite(version, info, entry) {
		return SafeRun{bounded: true}
	}
	r.length++
	if info == nil {
		return r
	}
	stated, ok := ParseSafeRun(info.Get(SafeKey), version)
	if !ok || r.bounded && stated.length >= r.length {
		return r
	}
	return stated // even a shorter one, whose writer may have noticed an overwritten commit
}

// Without returns the part of a run that follows a version whose commit may have been overwritten.
func (r SafeRun) Without(version, last int64) SafeRun {
	if version < r.First(last) || version > last {
		return r
	}
	return SafeRun{length: last - version, bounded: true}
}

// FormatSafeRun returns the value of [SafeKey] for some versions.
func FormatSafeRun(first, last int64) []byte { return fmt.Appendf(nil, "[%d,%d]", first, last) }

// ParseSafeRun parses the value of [SafeKey] in a file of some version. A value that doesn't end with that version was
// copied from another file, and counts as missing.
func ParseSafeRun(value []byte, version int64) (_ SafeRun, ok bool) {
	var ends []int64
	if value == nil || json.Unmarshal(value, &ends) != nil || len(ends) != 2 {
		return SafeRun{}, false
	}
	first, last := ends[0], ends[1]
	if last != version || first < 0 || first > last {
		return SafeRun{}, false
	}
	return SafeRun{length: last + 1 - first}, true
}
