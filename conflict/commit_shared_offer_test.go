package conflict

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
)

func TestOffersHaveExactTexts(t *testing.T) {
	for _, text := range []string{"é", "\uFFFD", `\ufffd`, "\xff", "\uFFFD\xc3"} {
		for i, header := range []offerHeader{
			{Reads: []string{text}},
			{ReadAppIDs: []string{text}},
			{ReadDomains: []string{text}},
			{Env: offeredEnv{Alias: text}},
			{ReadFiles: []offeredFile{{Path: text}}},
			{ReadFiles: []offeredFile{{PartitionValues: map[string]*string{text: nil}}}},
			{ReadFiles: []offeredFile{{PartitionValues: map[string]*string{"p": &text}}}},
		} {
			offered := &offeredTxn{offerHeader: header, info: &action.CommitInfo{}}
			if _, err := offered.encode(false); (err == nil) != utf8.ValidString(text) {
				t.Errorf("header %d with %+q: got %v", i, text, err)
			}
		}
	}
}

func TestOffersAreTheSameWithEveryGo(t *testing.T) {
	const text = "é\U0001FAE9"
	metadata := &action.Metadata{SchemaString: text, Configuration: map[string]string{"b": text, "a": ""}}
	offered := &offeredTxn{info: &action.CommitInfo{}, offerHeader: offerHeader{
		Definition: definitionHash(&action.Protocol{}, metadata),
		Reads:      []string{"s < '" + text + "'"},
		Env:        offeredEnv{Now: time.Unix(1, 0).UTC()},
	}}
	const want = `{"tableId":"","definition":"3dd3740cb46023c7c6066b53c8d990ad","txnIds":null,"readVersion":0,` +
		`"reads":["s \u003c '` + text + `'"],"env":{"now":"1970-01-01T00:00:01Z"},"check":{"isolation":"","mode":""}}`
	if got, err := offered.encode(false); err != nil || !strings.HasPrefix(string(got), want+"\n") {
		t.Errorf("got %s, %v", got, err)
	}
}
