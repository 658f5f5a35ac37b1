package history_test

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

func TestACutPredicateProvesNothing(t *testing.T) {
	table, err := schema.Parse(
		`{"type":"struct","fields":[{"name":"s","type":"string","nullable":true,"metadata":{}}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantUnknown := func(name string, info *action.CommitInfo) {
		reads, err := history.EstimateReads(&deltalog.Commit{Info: info}, table, predicate.Env{})
		if err != nil || reads.Source != history.Unknown {
			t.Errorf("%s: it read %.50s: %v", name, reads, err)
		}
	}
	long := strings.Repeat("ä", operation.MaxPredicateBytes)
	for name, sql := range map[string]string{
		"in a string":  "s = 'a' AND s < '" + long + "' OR s = 'b'",
		"in a comment": "s = 'a' -- " + long + "\n OR s = 'b'",
		"in spaces":    "s = 'a'" + strings.Repeat(" ", len(long)) + "OR s = 'b'",
	} {
		for _, parameter := range []string{sql, operation.List(sql)} {
			info := operation.Info("DELETE", map[string]string{"predicate": parameter}, nil)
			wantUnknown(name, info)
			text := info.OperationParameters()["predicate"]
			if _, err := predicate.Parse(text, predicate.ParseOptions{}); err == nil || len(text) >= len(long) {
				t.Errorf("%s: the log has %d bytes, with the syntax error %v", name, len(text), err)
			}
			logged, err := history.ParseLogged(text, table, predicate.Env{})
			if logged == nil || !logged.Cut || logged.Expr.String() != predicate.Lit(true).String() {
				t.Errorf("%s: %+v, %v", name, logged, err)
			}
		}
	}
	bySpark := map[string]string{"predicate": `["s#1 IN (a,b,... 30 more fields)"]`}
	wantUnknown("by Spark", operation.Info("DELETE", bySpark, nil))
}
