// Package operation describes commits as Delta on Spark does, so that DESCRIBE HISTORY shows the same for ours.
package operation

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// Info returns the commitInfo of an operation such as "MERGE". parameters may be nil.
func Info(name string, parameters map[string]string, metrics map[string]int64) *action.CommitInfo {
	info := &action.CommitInfo{}
	info.SetString("operation", name)
	if parameters != nil {
		SetParameters(info, parameters)
	}
	texts := make(map[string]string, len(metrics))
	for name, n := range metrics {
		texts[name] = strconv.FormatInt(n, 10)
	}
	SetMetrics(info, texts)
	return info
}

// ReadsMetric is a metric that Spark lacks: the read requests that the writer has sent to a distant store since its
// last change of rows.
const ReadsMetric = "numReadRequests"

// SetMetrics sets the operationMetrics of a commit.
func SetMetrics(info *action.CommitInfo, metrics map[string]string) {
	info.Set("operationMetrics", object(metrics))
}

// SetParameters sets the operationParameters of a commit. It cuts a long predicate.
func SetParameters(info *action.CommitInfo, parameters map[string]string) {
	if text := parameters["predicate"]; len(text) > MaxPredicateBytes {
		parameters = maps.Clone(parameters)
		parameters["predicate"] = cutPredicate(text)
	}
	info.Set("operationParameters", object(parameters))
}

// SetUserMetadata adds a user's text to a commit, unless it is empty.
func SetUserMetadata(info *action.CommitInfo, text string) {
	if text != "" {
		info.SetString("userMetadata", text)
	}
}

// List returns the value of a parameter that is a list, such as "predicate".
func List(items ...string) string { return JSON(append([]string{}, items...)) }

// JSON returns strings, and lists and maps of them, as JSON that people can read. [json.Marshal] would write the < of a
// predicate as \u003c, and engines show parameters as they are stored.
func JSON(v any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // such values always marshal
	return strings.TrimSuffix(text.String(), "\n")
}

// PreservesRowIDs says in a commit that every row which it updates or moves keeps its id, if the table has row tracking
// (Delta protocol, "Writer Requirements for Row Tracking").
func PreservesRowIDs(info *action.CommitInfo, m *action.Metadata) {
	if m.Enabled("delta.enableRowTracking") {
		SetTag(info, "delta.rowTracking.preserved")
	}
}

// SetTag gives a commit its only tag, with the value "true".
func SetTag(info *action.CommitInfo, name string) {
	info.Set("tags", object(map[string]string{name: "true"}))
}

func object(m map[string]string) []byte { return []byte(JSON(m)) }

// ChangesRows reports whether some actions add or remove a file with dataChange.
func ChangesRows(actions []action.Action) bool {
	return slices.ContainsFunc(actions, func(a action.Action) bool {
		add, _ := a.(*action.Add)
		remove, _ := a.(*action.Remove)
		return add != nil && add.DataChange || remove != nil && remove.DataChange
	})
}
