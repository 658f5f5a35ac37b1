package deltalog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// FuzzChunker compares the lines of two commits with those of [action.Texts], wherever chunks and reads end.
func FuzzChunker(f *testing.F) {
	for size := range uint8(24) {
		f.Add([]byte("a\n\n  bc \r\n0123456789abcdef\nlast"), []byte("first\n \n"), size, uint8(0))
		f.Add([]byte{}, []byte("abcd\n0123456789\n0123456789a"), size, size)
	}
	f.Fuzz(func(t *testing.T, first, second []byte, size, maxBytes uint8) {
		var got, want []string
		k := chunker{log: &Log{o: Options{MaxActionBytes: int(maxBytes)}}, size: 1 + int(size), chunk: new(chunk)}
		k.yield = func(c *chunk, _ error) bool {
			for at, text := range c.lines() {
				got = append(got, fmt.Sprintf("%d:%d %s", at.commit, at.line, text))
			}
			c.release()
			return true
		}
		for i, commit := range [][]byte{first, second} {
			failure := k.readCommit(openCommit{index: i, reader: iotest.HalfReader(bytes.NewReader(commit))})
			for text, err := range action.Texts(bytes.NewReader(commit), int(maxBytes)) {
				if err != nil {
					if !errors.Is(failure, action.ErrLimit) || int(k.at.line) != text.Line {
						t.Fatalf("line %d is too long, but the error is %v", text.Line, failure)
					}
					return
				}
				want = append(want, fmt.Sprintf("%d:%d %s", i, text.Line, text.Data))
			}
			if failure != nil {
				t.Fatal(failure)
			}
		}
		if err := k.pass(k.chunk); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, want %q (error: %v)", got, want, err)
		}
	})
}

func TestSizeIn(t *testing.T) {
	for line, want := range map[string]int64{
		`{"add":{"path":"a","size":7,"stats":"{}"}}`:           7,
		`{"remove":{"tags":{"size":"1"},"path":"a","size":7}}`: 7,
		`{"add":null,"remove": {"path":"a", "size": 7}}`:       7,
		`{"remove":{"path":"a","size":null}}`:                  -1,
		`{"remove":{"path":"size"}}`:                           -1,
	} {
		if got := storedadds.SizeIn([]byte(line)); got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}
}
