package datafile

import "testing"

func TestFolderNamesThatWindowsLacks(t *testing.T) {
	for text, want := range map[string]string{
		"<a|b>": "%3Ca%7Cb%3E", "a ": "a%20", "a...": "a..%2E", "1.5 m": "1.5 m",
	} {
		if got := escapeNameOn("windows", text); got != want {
			t.Errorf("%q on Windows: got %q, want %q", text, got, want)
		}
		if got := escapeNameOn("linux", text); got != text {
			t.Errorf("%q on Linux: got %q", text, got)
		}
	}
}
