package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/deltalog"
)

// An event is a row of the tables of TestMonth.
type event struct {
	ID      int64  `delta:"id"`
	Payload string `delta:"payload"`
}

// A reading is one way to read a table. Each follows a new commit of one row.
type reading struct {
	name     string
	do       string
	returned returned
}

// returned says which rows a reading counts.
type returned int

const (
	noRows returned = iota
	allRows
	newRow
)

var readings = []reading{
	{"Spark opens", "spark_open", noRows},
	{"Spark queries", "spark_query", allRows},
	{"Spark streams the table", "spark_stream", allRows},
	{"Spark streams the next commit", "spark_resume", newRow},
	{"Spark opens, with fast listings", "spark_open_fast", noRows},
	{"Spark queries, with fast listings", "spark_query", allRows},
	{"delta-rs opens", "rs_open", noRows},
	{"delta-rs queries", "rs_query", allRows},
	{"delta-rs reads the next commit", "rs_next", newRow},
}

var unmaintained = deltaskip.Options{NoMaintenance: true}

// compareAges lets the other engines read an aged table, and in turn a new one with the same rows.
func (r *rig) compareAges(ctx context.Context, dir string) error {
	young := "young-" + r.id
	old := "aged-" + filepath.Base(dir) // later runs find its files in the store
	err := withTable(ctx, dir, unmaintained, func(source *deltaskip.Table) error {
		if err := r.copyRows(ctx, source, young); err != nil {
			return err
		}
		return r.copyFiles(ctx, source, dir, old)
	})
	if err != nil {
		return err
	}
	type cell struct{ reading, table string }
	seconds := map[cell][]float64{}
	requests := map[cell][]float64{}
	for round := range options.Rounds + 1 { // the first one warms up
		for _, table := range []string{young, old} {
			for _, how := range readings {
				before := r.requests()
				a, err := r.read(ctx, table, how)
				if err != nil {
					return fmt.Errorf("%s: %s: %w", table, how.name, err)
				}
				made := r.requests() - before
				fmt.Fprintf(os.Stderr, "%s: %s: %.1f s, %d requests\n", table, how.name, a.Seconds, made)
				if round > 0 {
					c := cell{how.name, table}
					seconds[c] = append(seconds[c], a.Seconds)
					requests[c] = append(requests[c], float64(made))
				}
			}
		}
	}
	fmt.Println("| | young | aged |\n|---|---|---|")
	for _, how := range readings {
		fmt.Print("| ", how.name)
		for _, c := range []cell{{how.name, young}, {how.name, old}} {
			fmt.Printf(" | %.1f s, %.0f requests", harness.Median(seconds[c]), harness.Median(requests[c]))
		}
		fmt.Println(" |")
	}
	return nil
}

// requests returns how many requests the other engines have made. deltaskip uses the near address here.
func (r *rig) requests() int64 { return r.server.Meter.Gets.Load() + r.server.Meter.Puts.Load() }

// read appends a row, and checks that a reading counts the right number of rows.
func (r *rig) read(ctx context.Context, name string, how reading) (answer, error) {
	var rows int64
	err := withTable(ctx, minio.URL(r.server.Address, name), unmaintained, func(table *deltaskip.Table) (err error) {
		if _, err := deltaskip.AppendRows(ctx, table, []event{{1, "new"}}); err != nil {
			return err
		}
		rows, err = table.Count(ctx, deltaskip.Query{})
		return err
	})
	if err != nil {
		return answer{}, err
	}
	a, err := r.ask(request{Do: how.do, Table: name})
	if err != nil {
		return a, err
	}
	want := map[returned]int64{allRows: rows, newRow: 1}[how.returned]
	if a.Error != "" || a.Rows != want {
		return a, fmt.Errorf("%d rows, want %d %s", a.Rows, want, a.Error)
	}
	return a, nil
}

// copyRows creates a table with the rows of another, in one commit.
func (r *rig) copyRows(ctx context.Context, source *deltaskip.Table, name string) error {
	store, err := minio.Open(ctx, minio.URL(r.server.Address, name))
	if err != nil {
		return err
	}
	defer store.Close()
	schema, err := source.Schema()
	if err != nil {
		return err
	}
	table, err := deltaskip.Create(ctx, store, schema, deltaskip.Definition{}, unmaintained)
	if err != nil {
		return err
	}
	defer table.Close()
	_, err = table.AppendStream(ctx, deltaskip.AppendOptions{}, source.Scan(ctx, deltaskip.Query{}))
	return err
}

// copyFiles uploads the whole log of a table without deletion vectors, and the data files of its newest version. No
// reader asks for the others.
func (r *rig) copyFiles(ctx context.Context, source *deltaskip.Table, dir, name string) error {
	_, files, err := source.BeginWhere(ctx, deltaskip.Read{SQL: "true"})
	if err != nil {
		return err
	}
	live := map[string]bool{}
	for _, f := range files {
		live[f.Path] = true
	}
	return r.server.Upload(ctx, dir, name, func(file string) bool {
		return live[file] || strings.HasPrefix(file, deltalog.Dir)
	})
}
