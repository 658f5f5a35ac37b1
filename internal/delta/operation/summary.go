package operation

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// A Summary has the members of a commitInfo from which readers of changes draw conclusions. It is immutable.
type Summary struct {
	name       string
	parameters []byte // JSON; may be nil
	metrics    map[string]string
}

// SummaryOf returns the summary of a commit. info may be nil.
func SummaryOf(info *action.CommitInfo) Summary {
	if info == nil {
		return Summary{}
	}
	return Summary{info.Operation(), info.Get("operationParameters"), info.OperationMetrics()}
}

// Plus returns the summary of one commit that does the work of two. It has what both agree on, and the sums of the
// counts that both report. Other metrics, such as times, don't add up. blind says that both are blind appends.
func (s Summary) Plus(other Summary, blind bool) Summary {
	sum := Summary{name: s.name, metrics: make(map[string]string, len(s.metrics))}
	if bytes.Equal(s.parameters, other.parameters) {
		sum.parameters = s.parameters
	}
	switch {
	case s.name == other.name:
	case blind:
		sum.name = "WRITE"
	default:
		sum.name = "MERGE" // the operation that may do anything to rows
		sum.parameters = nil
	}
	for name := range s.metrics {
		a, hasA := s.count(name)
		b, hasB := other.count(name)
		if hasA && hasB {
			sum.metrics[name] = strconv.FormatUint(a+b, 10)
		}
	}
	return sum
}

// count returns a metric if it is a count. Spark writes counts as strings, and delta-rs as numbers.
func (s Summary) count(name string) (n uint64, ok bool) {
	const bits = 62 // so that the sum of two fits a long
	n, err := strconv.ParseUint(s.metrics[name], 10, bits)
	return n, err == nil && strings.HasPrefix(name, "num")
}

// Describe replaces the operation, the parameters and the metrics of a commitInfo.
func (s Summary) Describe(info *action.CommitInfo) {
	info.SetString("operation", s.name)
	if s.parameters == nil {
		SetParameters(info, map[string]string{})
	} else {
		info.Set("operationParameters", s.parameters)
	}
	if len(s.metrics) == 0 {
		info.Set("operationMetrics", nil)
	} else {
		SetMetrics(info, s.metrics)
	}
}

func (s Summary) parsedParameters() map[string]string {
	var info action.CommitInfo
	info.Set("operationParameters", s.parameters)
	return info.OperationParameters()
}
