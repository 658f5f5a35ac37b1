package main

import (
	"regexp"
	"strings"
	"testing"
)

const (
	passes = `{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:3: detail\n"}
{"Action":"pass","Package":"p","Test":"TestA"}
`
	skips = `{"Action":"output","Package":"p","Test":"TestB","Output":"    a_test.go:9: no browser\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"--- SKIP: TestB (0.00s)\n"}
{"Action":"skip","Package":"p","Test":"TestB"}
`
	panics = `{"Action":"output","Package":"p","Test":"TestC","Output":"panic: boom\n"}
{"Action":"output","Package":"p","Output":"FAIL\tp\t0.1s\n"}
{"Action":"fail","Package":"p"}
`
	timed = `{"Action":"pass","Package":"m/p","Test":"TestQuick","Elapsed":0.5}
{"Action":"pass","Package":"m/p","Test":"TestSlow/case","Elapsed":11}
{"Action":"pass","Package":"m/p","Test":"TestSlow","Elapsed":12}
`
	ends = `{"Action":"output","Package":"p","Output":"PASS\n"}
{"Action":"output","Package":"p","Output":"ok  \tp\t0.1s\n"}
{"Action":"pass","Package":"p"}
`
)

func TestTally(t *testing.T) {
	const withSkip = "ok  \tp\t0.1s\ntests and subtests: 1 passed, 0 failed, 1 skipped\n     1 × no browser\n"
	tests := []struct {
		name, input, needed, output string
		fails                       bool
	}{
		{"a skip is counted", passes + skips + ends, "Python", withSkip, false},
		{"a needed test can't skip", passes + skips + ends, "browser", withSkip, true},
		{"no tests are a failure", "", "Python", "tests and subtests: 0 passed, 0 failed, 0 skipped\n", true},
		{
			"the slowest test comes first", timed, "Python",
			"the slowest tests:\n  12.0 s p.TestSlow\n   0.5 s p.TestQuick\n" +
				"tests and subtests: 3 passed, 0 failed, 0 skipped\n", false,
		},
		{
			"a panic is shown", passes + panics, "Python",
			"panic: boom\nFAIL\tp\t0.1s\ntests and subtests: 1 passed, 0 failed, 0 skipped\n", true,
		},
	}
	for _, tt := range tests {
		var out strings.Builder
		err := run(strings.NewReader(tt.input), &out, regexp.MustCompile(tt.needed))
		if out.String() != tt.output || (err != nil) != tt.fails {
			t.Errorf("%s: got %q and the error %v", tt.name, out.String(), err)
		}
	}
}
