package conflict

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/predicate"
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

// A collector checks the text of a read. If a text with another meaning passed, it would miss conflicts.
func TestExpressionsThatDifferAnywhereAreNotTheSame(t *testing.T) {
	var texts []string
	for _, form := range []string{"%s", "NOT (%s)", "%s AND c = 1", "c = 1 AND %s", "%s OR c = 1", "c = 1 OR %s"} {
		for _, term := range []string{
			"a = 1", "b = 1", "a = 2", "a < 1", "a = b",
			"a IN (1, 2)", "b IN (1, 2)", "a IN (1, 3)", "a IN (1, 2, 3)",
			"a IS NULL", "b IS NULL", "a + 1 = 1", "a - 1 = 1",
		} {
			texts = append(texts, fmt.Sprintf(form, term))
		}
	}
	parseAll := func() (list []predicate.Expr) {
		for _, text := range texts {
			e, err := predicate.Parse(text, predicate.ParseOptions{})
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, e)
		}
		return list
	}
	copies := parseAll()
	for i, a := range parseAll() {
		for j, b := range copies {
			if got := sameExpr(a, b); got != (i == j) {
				t.Fatalf("%s and %s: got %t", texts[i], texts[j], got)
			}
		}
	}
}
