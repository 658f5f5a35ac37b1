package conflict

import (
	"errors"
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// tableOfC returns the metaData line of a table with one column, c.
func tableOfC(typ, metadata string) string {
	const format = `{"type":"struct","fields":[{"name":"c","type":%q,"metadata":{%s}}]}`
	return metadataLine(fmt.Sprintf(format, typ, metadata))
}

func TestWhichBoundsCount(t *testing.T) {
	const deltaRS = "delta-rs:py-1.6.6"
	flags := tableOfC("boolean", "")
	for _, tt := range []struct {
		name, table, read, engine, value string
		more                             []string
		want                             Outcome
	}{
		{"booleans of delta-rs", flags, "c", deltaRS, "false", nil, Clear},
		{"negated booleans of delta-rs", flags, "c IS NOT TRUE", deltaRS, "true", nil, Clear},
		{"booleans that match", flags, "c", deltaRS, "true", nil, Conflicting},
		{"booleans as text", flags, "c", deltaRS, `"false"`, nil, Conflicting},
		{"booleans of an unknown writer", flags, "c", "other/1", "false", nil, Conflicting},
		{"booleans that may be copied", flags, "c", deltaRS, "false", []string{`"dataChange":false`}, Conflicting},
		{"a collation under an old name", tableOfC("string", `"__COLLATIONS":{"old":"spark.UTF8_LCASE"}`),
			"c = 'a'", "", `"A"`, nil, Conflicting},
		{"a provider in capitals", tableOfC("string", `"__COLLATIONS":{"c":"SPARK.UTF8_LCASE"}`),
			"c LIKE 'a%'", "", `"A"`, nil, Conflicting},
		{"an unknown type beside a string", tableOfC("timestamp_nanos_ntz", ""),
			"c < '2020-01-01' AND c IN ('2019-01-01', '2018-01-01')", "", `"2026-01-01T00:00:00"`, nil, Conflicting},
	} {
		const format = `{"numRecords":1,"minValues":{"c":%[1]s},"maxValues":{"c":%[1]s},"nullCount":{"c":0}}`
		members := append(tt.more, fmt.Sprintf(`"stats":%q`, fmt.Sprintf(format, tt.value)))
		info := fmt.Sprintf(`{"commitInfo":{"operation":"WRITE","engineInfo":%q}}`, tt.engine)
		w := mustParseWinner(t, 2, info, add("v", members...), add("w", members...))
		if r, err := Check(t.Context(), readsOnly(t, tt.table, Read{SQL: tt.read}), w); r.Outcome != tt.want {
			t.Errorf("%s: %s, %v", tt.name, r.Outcome, err)
		}
	}
}

func TestWinnerWithAManifestIsNeverClear(t *testing.T) {
	w := mustParseWinner(t, 2, `{"commitInfo":{}}`, `{"checkpoint":[{"contentRoot":{"path":"m"}}]}`)
	blind := race{loser: []string{add("n")}}.transaction(t)
	for _, txn := range []*Transaction{readsOnly(t, "", Read{SQL: "id = 1"}), blind} {
		if got := outcomeOf(Check(t.Context(), txn, w)); got != string(FeatureUnknown) {
			t.Error(got)
		}
	}
}

func TestOlderNameOfTimestampNTZ(t *testing.T) {
	names := []string{"timestampWithoutTimezone"}
	txn := race{loser: []string{tableOfC("timestamp_ntz", "")}}.transaction(t)
	txn.Protocol = &action.Protocol{MinReaderVersion: 3, MinWriterVersion: 7}
	txn.Protocol.ReaderFeatures = names
	txn.Protocol.WriterFeatures = names
	mustBeClear(t)(Check(t.Context(), txn))
	if err := deltalog.CheckReadable(txn.Protocol); err != nil {
		t.Error(err)
	}
}

func TestLateTxnIDLeavesTheOutcomeUnknown(t *testing.T) {
	txn := race{loser: []string{add("n")}}.transaction(t)
	own := mustParseWinner(t, 2, string(mustBeClear(t)(Check(t.Context(), txn)).Commit()))
	txn.Describe("WRITE", "test")
	if r, err := Check(t.Context(), txn, own); !errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("%s, %v", r.Outcome, err)
	}
}

// The collector may be an older release, which reads double quotes only as text.
func TestOfferSpellsOutBothMeaningsOfQuotes(t *testing.T) {
	txn := readsOnly(t, tableOfC("string", ""), Read{SQL: `"c" = 'a'`})
	if sql, err := new(Committer).sqlOf(txn.Reads[0], txn); sql != "c = 'a'" {
		t.Errorf("%s, %v", sql, err)
	}
}
