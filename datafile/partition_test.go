package datafile

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore"
)

// Readers find the file of every add action, whatever the name of the file.
func TestPathsLeadToTheirFiles(t *testing.T) {
	check := func(t interface{ Errorf(string, ...any) }, name string) {
		if got, err := action.FileName(filename.Escape(name)); err != nil || got != name {
			t.Errorf("%q has the path %q, which leads to %q, %v", name, filename.Escape(name), got, err)
		}
	}
	check(t, "events:2026.parquet")
	check(t, "p=a%3Ab/x:y.parquet")
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringOf(rapid.RuneFrom([]rune("ab:/%2F3A ?#+ä\u00a0.~=\\"))).Draw(t, "name")
		if logstore.CheckName(name) == nil && !strings.Contains(name, "//") {
			check(t, name)
		}
	})
}

func TestLongColumnNameWithAShortValueIsRefused(t *testing.T) {
	column := strings.Repeat("p", 250)
	table := tableOf(t, "id:int,"+column+":string", []string{column}, nil)
	store, _ := newStore(t)
	_, err := table.Write(t.Context(), store, Options{},
		seq(batchOf(t, table.ArrowSchema(), `[{"`+column+`": "short"}]`)))
	if e, ok := errors.AsType[*RowError](err); !ok || e.Row != 0 || e.Column != column {
		t.Errorf("got %v", err)
	}
}

func TestRandomPrefixesSpreadTheFiles(t *testing.T) {
	properties := map[string]string{"delta.randomizeFilePrefixes": "true", "delta.randomPrefixLength": "3"}
	table := tableOf(t, "id:int,p:string", []string{"p"}, properties)
	store, _ := newStore(t)
	rows := batchOf(t, table.ArrowSchema(), `[{"id": 1, "p": "a"}, {"id": 2, "p": "b"}]`)
	adds, err := table.Write(t.Context(), store, Options{}, seq(rows))
	if err != nil || len(adds) != 2 {
		t.Fatalf("%d files: %v", len(adds), err)
	}
	for _, add := range adds {
		spread := strings.Index(add.Path, "/part-") == 3 && !strings.Contains(add.Path, "=")
		if !spread || add.PartitionValues["p"] == nil {
			t.Errorf("%s has the partition values %v", add.Path, add.PartitionValues)
		}
	}
}

func TestNewFilesHaveASCIINames(t *testing.T) {
	table := tableOf(t, "id:int,ö:string", []string{"ö"}, nil)
	for value, want := range map[string]string{
		"a b":  `^%C3%B6=a%20b/`,
		"Köln": `^%C3%B6=K%C3%B6ln/`,
		"%C3":  `^%C3%B6=%25C3/`,

		strings.Repeat("京", 27): `^%C3%B6=(%E4%BA%AC){27}/`,
		strings.Repeat(" ", 84): `^[0-9a-f]{16}/`,
		strings.Repeat("京", 84): `^[0-9a-f]{16}/`,
	} {
		store, _ := newStore(t)
		adds, err := table.Write(t.Context(), store, Options{},
			seq(batchOf(t, table.ArrowSchema(), `[{"ö": "`+value+`"}]`)))
		if err != nil {
			t.Fatal(err)
		}
		name, err := action.FileName(adds[0].Path)
		if err != nil || !regexp.MustCompile(want).MatchString(name) || *adds[0].PartitionValues["ö"] != value {
			t.Errorf("%s is in %s: %v", value, name, err)
		}
	}
}
