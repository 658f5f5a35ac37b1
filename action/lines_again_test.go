package action_test

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestSecondIterationFails(t *testing.T) {
	const lines = 10_000 // more than the buffer holds, so a first iteration that stops leaves a rest
	file := strings.Repeat(`{"txn":{"appId":"a","version":1}}`+"\n", lines)
	for _, stopAfter := range []int{1, lines + 1} {
		actions := action.All(strings.NewReader(file), 0)
		read := 0
		for _, err := range actions {
			if err != nil {
				t.Fatal(err)
			}
			read++
			if read == stopAfter {
				break
			}
		}
		var results []error
		for _, err := range actions {
			results = append(results, err)
		}
		if len(results) != 1 || results[0] == nil || !strings.Contains(results[0].Error(), "read before") {
			t.Errorf("after %d actions, a second iteration gives %v", read, results)
		}
	}
}
