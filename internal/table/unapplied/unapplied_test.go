package unapplied_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestCreateWarnsOfAnotherKey(t *testing.T) {
	type wide struct{ A, B int64 }
	type narrow struct{ A, B int32 }
	store := &storetest.Mem{}
	for i, key := range []string{"a", "A", "b", "b"} {
		create := deltaskip.CreateFor[wide]
		if i%2 == 1 { // its values are converted
			create = deltaskip.CreateFor[narrow]
		}
		var log strings.Builder
		o := deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		table, err := create(t.Context(), store, deltaskip.Definition{Keys: []string{key}}, o)
		if err != nil {
			t.Fatal(err)
		}
		table.Close()
		if warned := strings.Contains(log.String(), "deltaskip.keys"); warned != (key == "b") {
			t.Errorf("call %d, key %s: %q", i, key, log.String())
		}
	}
}
