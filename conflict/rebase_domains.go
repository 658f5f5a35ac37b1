package conflict

import (
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// clusteringDomain holds the columns that a table is clustered by.
const clusteringDomain = "delta.clustering"

// rebaseDomains removes a clustering that the winner gave to a table that the loser replaces. The loser did not see
// that clustering, and neither sets nor removes one. The columns of the clustering may not exist in the new table.
// Other domains survive a replacement, as in Delta.
func rebaseDomains(t *candidate, w *winner) error {
	if !replacesTable(t.operation) {
		return nil
	}
	for _, d := range w.Domains {
		if d.Domain == clusteringDomain && !t.writesDomain(clusteringDomain) {
			removed := *d
			removed.Removed = true
			t.actions = append(t.actions[:len(t.actions):len(t.actions)], action.Action(&removed))
		}
	}
	return nil
}

// replacesTable reports whether an operation replaces a table. Delta names it [CREATE OR ]REPLACE TABLE[ AS SELECT].
func replacesTable(operation string) bool {
	name := strings.TrimSuffix(strings.TrimPrefix(strings.ToUpper(operation), "CREATE OR "), " AS SELECT")
	return name == "REPLACE TABLE"
}
