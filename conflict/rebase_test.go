package conflict

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

func TestTimestampAfterAWinnerThatEnablesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now().UnixMilli()
		enabling := []string{infoLine("inCommitTimestamp=3"), timestamps, table(propInCommitTimestamps + "=true")}
		stamped := func(timestamp, inCommit int64) string {
			return fmt.Sprintf(`"timestamp":%d,"inCommitTimestamp":%d}`, timestamp, inCommit)
		}
		for heading, want := range map[string]string{
			"WRITE":                     stamped(now, now),
			"timestamp=1":               stamped(1, 4),
			"timestamp=999999999":       stamped(1e9-1, 1e9-1),
			"timestamp=1000000000":      stamped(1e9, now), // seconds
			"timestamp=10000000000":     stamped(1e10, 1e10),
			"timestamp=100000000000000": stamped(1e14, now), // microseconds
		} {
			txn := race{loser: []string{infoLine(heading), add("n")}}.transaction(t)
			result, err := Check(t.Context(), txn, mustParseWinner(t, 2, enabling...))
			if !strings.Contains(string(result.Commit()), want) {
				t.Errorf("%s: %s, %v; want %s", heading, result.Commit(), err, want)
			}
		}
	})
}

// The caller can't mend what another writer has committed.
func TestATimestampFromTheLogIsFollowedInAnyUnit(t *testing.T) {
	const micros int64 = 1e15
	r := race{protocol: timestamps, table: table(propInCommitTimestamps + "=true"), loser: []string{add("n")}}
	txn := r.transaction(t)
	txn.ReadTimestamp = new(micros)
	// As ReadFrom does.
	txn.head = &deltalog.Head{Version: txn.ReadVersion, Protocol: txn.Protocol, Metadata: txn.Metadata}
	txn.filledTimestamp = filledWith(txn.ReadTimestamp)
	result, err := Check(t.Context(), txn)
	if !strings.Contains(string(result.Commit()), fmt.Sprintf(`"inCommitTimestamp":%d`, micros+1)) {
		t.Errorf("%s, %v", result.Commit(), err)
	}
}

func TestATableThatIsCreatedWithTimestampsRecordsNoEnablement(t *testing.T) {
	metadata := table(propInCommitTimestamps + "=true")
	result, err := Check(t.Context(), &Transaction{ReadVersion: -1, Actions: parse(t, timestamps, metadata)})
	if !strings.Contains(string(result.Commit()), metadata) {
		t.Errorf("%s, %v", result.Commit(), err)
	}
}

func TestOnlyTheVersionsOfTypeChangesMove(t *testing.T) {
	const schema = `{"tableVersion":2,"delta.typeChanges":[{"other":2,"tableVersion":%d},{"tableVersion":1}]}`
	if got, _ := moveTypeChanges(fmt.Sprintf(schema, 2), 2, 3); got != fmt.Sprintf(schema, 3) {
		t.Errorf("the schema is %s", got)
	}
	for _, other := range []string{"", "{", fmt.Sprintf(schema, 1)} {
		if got, changed := moveTypeChanges(other, 2, 3); changed || got != other {
			t.Errorf("%q has become %q", other, got)
		}
	}
}

func TestAReplacementRemovesOnlyTheWinnersClustering(t *testing.T) {
	clustering := domain(clusteringDomain, "{}")
	r := race{
		loser:   []string{infoLine("REPLACE TABLE"), table()},
		winners: [][]string{{domain("other", "{}"), clustering, clustering}},
	}
	result, err := checkRace(t, r, Off)
	domains := actionsOfType[*action.DomainMetadata](result.Actions)
	if len(domains) != 1 || domains[0].Domain != clusteringDomain || !domains[0].Removed {
		t.Errorf("%s, %v", result.Commit(), err)
	}
}
