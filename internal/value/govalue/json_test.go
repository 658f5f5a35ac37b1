package govalue

import (
	"encoding/json"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"
	"unicode/utf8"
)

type ownText struct{ text string }

func (o ownText) MarshalText() ([]byte, error) { return []byte(o.text), nil }

type ownJSON struct {
	cycle *ownJSON
	text  string
}

func (o *ownJSON) MarshalJSON() ([]byte, error) { return json.Marshal(o.text) }

type bytesAsText []byte

func (b bytesAsText) MarshalJSON() ([]byte, error) { return json.Marshal(string(b)) }

// attachment writes its own JSON, with its bytes in Base64.
type attachment struct {
	Name   string
	Data   []byte
	digest []byte
}

func (a attachment) MarshalJSON() ([]byte, error) {
	type plain attachment
	return json.Marshal(plain(a))
}

type promoted struct{ Text string }

// holders returns values whose JSON has a text.
func holders(text string) map[string]any {
	type quoted struct {
		Text string `json:",string"`
	}
	cyclic := &ownJSON{text: text}
	cyclic.cycle = cyclic
	list := []string{"", text}
	return map[string]any{
		"string":          text,
		"pointer":         &text,
		"array":           [1]string{text},
		"slices":          [][]string{list[:1], list},
		"key":             map[string]int{text: 1},
		"value":           map[int]any{1: text},
		"embedded":        struct{ *promoted }{&promoted{text}},
		"quoted":          quoted{text},
		"MarshalText":     ownText{text},
		"MarshalText key": map[ownText]int{{text}: 1},
		"MarshalJSON":     []ownJSON{{text: text}},
		"cycle":           cyclic,
		"bytes as text":   bytesAsText(text),
		"beside bytes":    attachment{Name: text, Data: []byte{0xff}},
	}
}

func TestJSONRefusesExactlyInvalidTexts(t *testing.T) {
	type unwritten struct {
		Skipped string `json:"-"`
		private string
	}
	harmless := []any{
		nil, (*ownText)(nil), unwritten{"\xff", "\xff"}, []byte{0xff}, net.IPv4bcast, time.Unix(0, 0),
		json.RawMessage(`"\ufffd"`), &ownJSON{cycle: &ownJSON{text: "\xff"}},
	}
	pieces := []string{"a", `\`, `\ufffd`, "\uFFFD", "<", "\U0001FAE9", "\xc3", "\xa9", "\xed\xa0\x80"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		text := ""
		for range random.IntN(4) {
			text += pieces[random.IntN(len(pieces))]
		}
		for name, holder := range holders(text) {
			for _, value := range []any{holder, []any{harmless, holder}} {
				if got, err := JSON(value); (err == nil) != utf8.ValidString(text) {
					t.Fatalf("%s with %+q: got %s, %v", name, text, got, err)
				}
			}
		}
	}
}

func TestJSONAcceptsOtherBackslashes(t *testing.T) {
	if _, err := JSON(attachment{Name: `C:\ufo`, digest: []byte{0xff}}); err != nil {
		t.Error(err)
	}
}

func TestJSONCallsNoMethodOfAnOmittedField(t *testing.T) {
	value := struct {
		Text    string
		Omitted struct{ *ownText } `json:",omitzero"` // its MarshalText would panic
	}{Text: "\uFFFD"}
	if _, err := JSON(value); err != nil {
		t.Error(err)
	}
}

func TestJSONIsTheSameWithEveryGo(t *testing.T) {
	value := map[string]any{
		"text":    "<\b\x01\u2028\uFFFD\U0001FAE9",
		"numbers": []any{1e21, 1e20, float32(1e-7), 0.1, json.Number("1.50"), time.Second},
		"bytes":   []any{[]byte{1}, [1]byte{1}, []byte(nil)},
		"time":    time.Unix(1, 500).UTC(),
	}
	const want = `{"bytes":["AQ==",[1],null],"numbers":[1e+21,100000000000000000000,1e-7,0.1,1.50,1000000000],` +
		`"text":"\u003c\b\u0001\u2028` + "\uFFFD\U0001FAE9" + `","time":"1970-01-01T00:00:01.0000005Z"}`
	if got, err := JSON(value); err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

// guarded is safe for concurrent use.
type guarded struct {
	mu     sync.Mutex
	counts map[string]int
}

func (g *guarded) MarshalJSON() ([]byte, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return json.Marshal(map[string]int{"\uFFFD": len(g.counts)})
}

// Reading a map during a write would end the process.
func TestJSONReadsNothingBehindALock(t *testing.T) {
	if _, err := JSON(&guarded{counts: map[string]int{"\xff": 1}}); err != nil {
		t.Error(err)
	}
}
