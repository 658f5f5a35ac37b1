package base

import (
	"errors"
	"testing"
)

func TestOneLineDropsPackageNames(t *testing.T) {
	for text, want := range map[string]string{
		"deltalog: logstore: access denied":           "access denied",
		"records: datafile: row 1: NULL":              "records: row 1: NULL",
		"deltalog: listing the log: logstore: failed": "listing the log: failed",
		"./deltalog: column datafile: NULL":           "./deltalog: column datafile: NULL",
	} {
		if got := OneLine(errors.New(text)); got != want {
			t.Errorf("OneLine(%q) = %q, want %q", text, got, want)
		}
	}
}
