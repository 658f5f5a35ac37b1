package offerfile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
)

func TestOffersHaveExactTexts(t *testing.T) {
	for _, text := range []string{"é", "\uFFFD", `\ufffd`, "\xff", "\uFFFD\xc3"} {
		for i, header := range []Header{
			{Reads: []string{text}},
			{ReadAppIDs: []string{text}},
			{ReadDomains: []string{text}},
			{Env: Env{Alias: text}},
			{ReadFiles: []ReadFile{{Path: text}}},
			{ReadFiles: []ReadFile{{PartitionValues: map[string]*string{text: nil}}}},
			{ReadFiles: []ReadFile{{PartitionValues: map[string]*string{"p": &text}}}},
		} {
			if _, err := Encode(header, nil, false); (err == nil) != utf8.ValidString(text) {
				t.Errorf("header %d with %+q: got %v", i, text, err)
			}
		}
	}
}

func TestOffersAreTheSameWithEveryGo(t *testing.T) {
	const text = "é\U0001FAE9"
	metadata := &action.Metadata{SchemaString: text, Configuration: map[string]string{"b": text, "a": ""}}
	header := Header{
		Definition: DefinitionHash(&action.Protocol{}, metadata),
		Reads:      []string{"s < '" + text + "'"},
		Env:        Env{Now: time.Unix(1, 0).UTC()},
	}
	const want = `{"tableId":"","definition":"3dd3740cb46023c7c6066b53c8d990ad","txnIds":null,"readVersion":0,` +
		`"reads":["s \u003c '` + text + `'"],"env":{"now":"1970-01-01T00:00:01Z"},"check":{"isolation":"","mode":""}}`
	if got, err := Encode(header, nil, false); err != nil || !strings.HasPrefix(string(got), want+"\n") {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestNamesHaveOneSpelling(t *testing.T) {
	const id = "ac632153-c3ff-4884-a2e4-1e58111c364b"
	const base = "offer-00000000000000000007-" + id
	name, ok := ParseName(base)
	if !ok || name != (Name{From: 7, ID: id}) || name.Last() != 1030 {
		t.Errorf("got %+v, %t", name, ok)
	}
	if got := name.Path(); got != "_delta_log/_deltaskip/offers/"+base {
		t.Errorf("got %s", got)
	}
	for _, other := range []string{
		"offer-7-" + id,
		"offer-00000000000000000000-" + id,
		"offer-09223372036854775807-" + id,
		"offer-00000000000000000007-" + strings.ToUpper(id),
		strings.TrimPrefix(base, "offer-"),
		base + ".tmp",
	} {
		if _, ok := ParseName(other); ok {
			t.Errorf("%s is taken for an offer", other)
		}
	}
}

// part returns a transaction's part of an offer.
func part(t *testing.T, id string, inGroup bool) []byte {
	commit := fmt.Appendf(nil, `{"commitInfo":{"txnId":%q}}`+"\n"+`{"txn":{"appId":"app","version":1}}`+"\n", id)
	data, err := Encode(Header{TxnIDs: []string{id}}, commit, inGroup)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestAnOfferHasOneTransactionOrSeveral(t *testing.T) {
	for want, body := range map[string][]byte{
		"a":  part(t, "a", false),
		"ab": slices.Concat(part(t, "a", true), part(t, "b", true)),
	} {
		all, err := Decode(Seal(body))
		got := ""
		for _, txn := range all {
			got += txn.Info.TxnID()
			if len(txn.Actions) != 1 {
				t.Errorf("%s has the actions %v", txn.Info.TxnID(), txn.Actions)
			}
		}
		if err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestNoPartOfAnOfferIsAnOffer(t *testing.T) {
	data := Seal(slices.Concat(part(t, "a", true), part(t, "b", true)))
	for n := range data {
		if _, err := Decode(data[:n]); err == nil {
			t.Fatalf("the first %d bytes are an offer", n)
		}
	}
}

func TestOffersOfLaterReleasesAreRefused(t *testing.T) {
	body := part(t, "a", false)
	for want, data := range map[string][]byte{
		"has format 2":  bytes.Replace(Seal(body), []byte(`"deltaskipOffer":1`), []byte(`"deltaskipOffer":2`), 1),
		"unknown field": Seal(bytes.Replace(body, []byte(`"check"`), []byte(`"new":1,"check"`), 1)),
	} {
		if _, err := Decode(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
