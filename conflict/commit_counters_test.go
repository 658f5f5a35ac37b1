package conflict

import (
	"encoding/json"
	"expvar"
	"testing"
)

func TestCountersCanBePublished(t *testing.T) {
	var c Counters
	c.Commits.Add(3)
	var published expvar.Var = &c
	var values map[string]int64
	if err := json.Unmarshal([]byte(published.String()), &values); err != nil || values["Commits"] != 3 ||
		len(values) < 20 {
		t.Errorf("%v, %v", values, err)
	}
}
