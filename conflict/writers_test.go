package conflict_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A writerCase is a line of a .jsonl file in a folder with tables by other writers.
type writerCase struct {
	Table    string
	Where    string
	Matching []string // files that have a matching row
	Skip     []string // files that a right answer skips
	Why      string
}

// TestTablesOfOtherWriters queries tables whose statistics prove less than they seem to. However the log is read, no
// file with a matching row is skipped, and all files that can be skipped are.
func TestTablesOfOtherWriters(t *testing.T) {
	t.Run("testdata", func(t *testing.T) { askWriterCases(t, filepath.Join("..", "testdata", "writers")) })
	t.Run("corpus", func(t *testing.T) { askWriterCases(t, corpus.Dir(t, "writers")) })
}

func askWriterCases(t *testing.T, dir string) {
	names, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil || len(names) == 0 {
		t.Fatal("no cases in", dir, err)
	}
	var data []byte
	for _, name := range names {
		cases, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		data = append(data, cases...)
	}
	tables := map[string]map[string]*deltalog.Log{}
	for lines := bufio.NewScanner(bytes.NewReader(data)); lines.Scan(); {
		var c writerCase
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		if tables[c.Table] == nil {
			tables[c.Table] = everyForm(t, filepath.Join(dir, c.Table))
		}
		for form, log := range tables[c.Table] {
			t.Run(c.Table+"/"+c.Where+"/"+form, func(t *testing.T) {
				got := mayMatch(t, log, c.Where)
				if form == "winners" {
					got = reached(t, log, c.Where)
				}
				for _, file := range c.Matching {
					if !slices.Contains(got, file) {
						t.Errorf("%s holds a matching row and is left out: %s", file, c.Why)
					}
				}
				for _, file := range c.Skip {
					if slices.Contains(got, file) {
						t.Errorf("%s is kept: %s", file, c.Why)
					}
				}
			})
		}
	}
}

// everyForm returns the log of a table in several forms: as it is; as checkpoints with either form of statistics and no
// commits; and with one winner for each file, after a version 0 without files.
func everyForm(t *testing.T, table string) map[string]*deltalog.Log {
	commits := &storetest.Mem{}
	names, err := filepath.Glob(filepath.Join(table, deltalog.Dir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		addFile(t, commits, deltalog.Dir+"/"+filepath.Base(name), data)
	}
	forms := map[string]*deltalog.Log{"commits": deltalog.Open(commits, deltalog.Options{})}
	snapshot, err := forms["commits"].Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	for name, stats := range map[string]checkpoint.StatsForm{
		"struct": checkpoint.StatsAsStruct, "json": checkpoint.StatsAsJSON,
	} {
		state, err := snapshot.State(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		store := &storetest.Mem{}
		if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{Stats: stats}); err != nil {
			t.Fatal(err)
		}
		forms["checkpoint with "+name] = deltalog.Open(store, deltalog.Options{})
	}
	winners := &storetest.Mem{}
	addFile(t, winners, deltalog.CommitName(0),
		action.Append(append(action.Append(nil, snapshot.Protocol), '\n'), snapshot.Metadata))
	version := int64(0)
	for add, err := range snapshot.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		version++
		changed := *add
		changed.DataChange = true
		addFile(t, winners, deltalog.CommitName(version), action.Append(nil, &changed))
	}
	forms["winners"] = deltalog.Open(winners, deltalog.Options{})
	return forms
}

func addFile(t *testing.T, store *storetest.Mem, name string, data []byte) {
	if err := store.PutIfAbsent(t.Context(), name, data); err != nil {
		t.Fatal(err)
	}
}

// mayMatch returns the files of the newest snapshot that may have a row for which where is TRUE.
func mayMatch(t *testing.T, log *deltalog.Log, where string) (files []string) {
	snapshot, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	table, err := snapshot.Table()
	if err != nil {
		t.Fatal(err)
	}
	expr, err := predicate.Parse(where, predicate.ParseOptions{})
	if err != nil {
		t.Fatal(err)
	}
	bound, err := predicate.Bind(expr, table, predicate.Env{})
	if err != nil {
		t.Fatal(err)
	}
	program, err := vectorized.Compile([]*predicate.Predicate{bound}, vectorized.Options{})
	if err != nil {
		t.Fatal(err)
	}
	batches := snapshot.Batches(t.Context(), program.Layout(), deltalog.BatchOptions{Prune: program.Prune()})
	_, err = program.Scan(t.Context(), batches, func(b *colstats.Batch, _ int64, r vectorized.Result) error {
		for row := range b.Len() {
			if r.May[row/64]>>(row%64)&1 == 1 {
				path, err := b.Path(row)
				if err != nil {
					return err
				}
				files = append(files, strings.Clone(path))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// reached returns the winners' files that conflict with a transaction that read version 0 by where.
func reached(t *testing.T, log *deltalog.Log, where string) (files []string) {
	version := int64(0)
	snapshot, err := log.Snapshot(t.Context(), deltalog.SnapshotOptions{Version: &version})
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	txn := &conflict.Transaction{
		Reads:     []conflict.Read{{SQL: where}},
		Actions:   []action.Action{&action.Remove{Path: "read.parquet", DataChange: true}},
		Isolation: &conflict.Isolation{Level: conflict.Serializable},
	}
	if err := txn.ReadFrom(snapshot); err != nil {
		t.Fatal(err)
	}
	checker, err := conflict.NewChecker(log, conflict.Options{Mode: conflict.Stats})
	if err != nil {
		t.Fatal(err)
	}
	explanation, err := checker.Explain(t.Context(), txn, conflict.Newest)
	if err != nil {
		t.Fatal(err)
	}
	for _, winner := range explanation.Winners {
		if winner.Err != nil || winner.Exempt != "" {
			t.Fatalf("the files of winner %d don't count: %v %s", winner.Version, winner.Err, winner.Exempt)
		}
		for _, file := range winner.Files {
			files = append(files, file.Path)
		}
	}
	result, err := checker.Check(t.Context(), txn, conflict.Newest)
	if err != nil {
		t.Fatal(err)
	}
	if (result.Outcome == conflict.Conflicting) != (len(files) > 0) {
		t.Errorf("the check says %v although %d files are reached", result.Outcome, len(files))
	}
	return files
}
