package rowbuild

import (
	"cmp"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
)

// A reading is a text with the value that it stands for. Texts of different kinds have no order.
type reading struct {
	text, kind string
	value      *big.Rat
}

func randomReading(random *rand.Rand) reading {
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	switch kind := pick("number", "number", "instant", "local", "text"); kind {
	case "number":
		text := pick("", "", "-", "+") + pick("0", "9", "10", "009", "99999999999999999999", "100000000000000000000") +
			pick("", "", ".0", ".5", ".05", ".500000000000000000001", ".5e1", "e-1", "e+21")
		value, _ := new(big.Rat).SetString(strings.Replace(text, "009", "9", 1))
		return reading{text, kind, value}
	case "text":
		return reading{kind: kind, text: pick("v9", "v10", "1.9.10", "1.10.0", "12e4", "0f", "0/16B", "1,000", "9:00",
			"01/02/2026", "Jan 2026", "2026-02-30", "2026-10-25 02:50:00 CEST", "2026-01-31 01:00 PM", "NaN",
			"0194b7c2-1f00-7000-8000-000000000009")}
	default:
		nanos := []int64{0, 120e6, 123e6, 123456100, 123456120}[random.IntN(5)]
		at := time.Unix(1792889400+int64(random.IntN(3))*1800, nanos).UTC()
		value := big.NewRat(at.UnixNano(), 1)
		layout := "2006-01-02" + pick("T", " ") + "15:04:05" + pick(".999999999", ".000000000")
		if kind == "instant" {
			at = at.In(time.FixedZone("", 3600*(random.IntN(4)-1)))
			layout += pick("Z07:00", "-0700")
		}
		return reading{at.Format(layout), kind, value}
	}
}

func TestTextsAreOrderedOnlyByOneReading(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 20000 {
		a := randomReading(random)
		b := randomReading(random)
		got, err := CompareTexts(a.text, b.text, nil)
		want := "an error"
		switch {
		case a.text == b.text:
			want = "0"
		case a.kind == b.kind && a.kind != "text":
			want = fmt.Sprint(a.value.Cmp(b.value))
		}
		if err == nil && fmt.Sprint(got) != want || err != nil && want != "an error" {
			t.Fatalf("%q and %q: got %d, %v, want %s", a.text, b.text, got, err, want)
		}
	}
}

func TestZoneOrdersLocalTimesAmongInstants(t *testing.T) {
	berlin, err := civil.LoadZone("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := CompareTexts("2026-01-31T10:30:00", "2026-01-31T10:00:00Z", berlin); got != -1 || err != nil {
		t.Errorf("got %d, %v", got, err)
	}
	if got, err := CompareTexts("2026-10-25T01:00:00Z", "2026-10-25T02:30:00", berlin); err == nil {
		t.Errorf("a repeated hour gives %d", got)
	}
}

func FuzzCompareTexts(f *testing.F) {
	f.Add("9", " 1.0e+1")
	f.Add("2026-01-31T10:00:00.1234561Z", "2026-01-31")
	f.Add("", "x")
	f.Fuzz(func(t *testing.T, a, b string) {
		order, err := CompareTexts(a, b, time.UTC)
		reverse, reverseErr := CompareTexts(b, a, time.UTC)
		if order != -reverse || (err == nil) != (reverseErr == nil) || a == "" && b == "x" && order != -1 {
			t.Errorf("got %d and %d, %v", order, reverse, cmp.Or(err, reverseErr))
		}
	})
}
