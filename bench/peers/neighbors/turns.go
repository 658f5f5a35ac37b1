package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/conflict"
)

const busyWriters = 4

type row struct {
	ID   int64  `delta:"id"`
	Part string `delta:"part"`
}

// A statement is what another engine does in each trial. In its SQL, {t} is the table and {n} the trial.
type statement struct {
	name   string
	do     string
	sql    string
	paused bool
}

var statements = []statement{
	{name: "INSERT", do: "sql", sql: "INSERT INTO {t} VALUES (2, 'theirs'), (3, 'theirs')"},
	{name: "delta-rs appends", do: "append"},
	{name: "OPTIMIZE", do: "sql", sql: "OPTIMIZE {t} WHERE part = 'theirs'"},
	{name: "MERGE", do: "sql", sql: "MERGE INTO {t} t USING (SELECT 3L AS id) s ON t.part = 'theirs' AND t.id = s.id " +
		"WHEN MATCHED THEN UPDATE SET id = 4"},
	{name: "DELETE", do: "sql", sql: "DELETE FROM {t} WHERE part = 'theirs' AND id = 2"},
	{name: "ALTER", do: "sql", sql: "ALTER TABLE {t} SET TBLPROPERTIES ('trial' = '{n}')"},
	{name: "DELETE of our rows, paused", do: "sql", sql: "DELETE FROM {t} WHERE id = 0", paused: true},
}

// takeTurns lets the other engines run each statement beside busy writers, in a table like the sink's.
func (r *rig) takeTurns(ctx context.Context) error {
	name := "turns-" + r.id
	url := minio.URL(r.far, name)
	store, err := minio.Open(ctx, url)
	if err != nil {
		return err
	}
	defer store.Close()
	d := deltaskip.Definition{PartitionBy: []string{"part"}, Properties: map[string]string{
		conflict.IntervalProperty:        *interval,
		"deltaskip.sharedVersions":       "true",
		"deltaskip.autoVacuum":           "true",
		"delta.autoOptimize.autoCompact": "true",
	}}
	table, err := deltaskip.CreateFor[row](ctx, store, d, deltaskip.Options{})
	if err != nil {
		return err
	}
	defer table.Close()

	// Spark's first statements load its classes, which takes longer than anything that is measured.
	for _, s := range statements {
		if _, err := r.try(ctx, table, name, s, 0); err != nil {
			return err
		}
	}
	var writers []*harness.Session
	for range busyWriters {
		cmd := exec.CommandContext(ctx, harness.Self, "-writer", url)
		cmd.Stderr = os.Stderr
		w, err := harness.Start(cmd)
		if err != nil {
			return err
		}
		defer w.Kill()
		writers = append(writers, w)
	}
	seconds := map[string][]float64{} // of the statements that have committed
	for trial := 1; trial <= options.Rounds; trial++ {
		for _, s := range statements {
			a, err := r.try(ctx, table, name, s, trial)
			if err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "%s trial %d: %s: %.1f s %s\n",
				time.Now().Format(time.TimeOnly), trial, s.name, a.Seconds, a.Error)
			if a.Error == "" {
				seconds[s.name] = append(seconds[s.name], a.Seconds)
			}
		}
	}
	printTurns(seconds)
	return stopWriters(ctx, table, writers)
}

// try runs a statement once. The time of a paused one includes the wait for the pause.
func (r *rig) try(ctx context.Context, table *deltaskip.Table, name string, s statement, trial int) (answer, error) {
	q := request{Do: s.do, Table: name, SQL: strings.ReplaceAll(s.sql, "{n}", fmt.Sprint(trial))}
	if !s.paused {
		return r.ask(q)
	}
	var a answer
	began := time.Now()
	err := table.Pause(ctx, func(ctx context.Context) (err error) {
		if a, err = r.ask(q); err != nil || a.Error != "" {
			return err
		}
		left, err := table.Count(ctx, deltaskip.Where("id = 0"))
		if left > 0 {
			return fmt.Errorf("%d rows were added during the pause", left)
		}
		return err
	})
	a.Seconds = time.Since(began).Seconds()
	return a, err
}

func printTurns(seconds map[string][]float64) {
	fmt.Println("| statement | committed | median | longest |\n|---|---|---|---|")
	for _, s := range statements {
		times := seconds[s.name]
		if len(times) == 0 {
			fmt.Printf("| %s | 0 of %d | | |\n", s.name, options.Rounds)
			continue
		}
		fmt.Printf("| %s | %d of %d | %.1f s | %.1f s |\n",
			s.name, len(times), options.Rounds, harness.Median(times), slices.Max(times))
	}
}

// stopWriters checks that the table has each row that a writer was acknowledged.
func stopWriters(ctx context.Context, table *deltaskip.Table, writers []*harness.Session) error {
	var want int64
	for _, w := range writers {
		var appends int64
		if err := w.Ask("stop", &appends); err != nil {
			return err
		}
		want += appends
	}
	got, err := table.Count(ctx, deltaskip.Where("id = 1"))
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("the table has the rows of %d appends, want %d", got, want)
	}
	fmt.Printf("\nThe table has the rows of all %d appends, in %d versions.\n", want, table.Head().Version)
	return nil
}

// write appends without a pause until it gets any input, and then prints the number of its appends.
func write(ctx context.Context, url string) error {
	var over atomic.Bool
	go func() {
		_, _ = os.Stdin.Read(make([]byte, 1))
		over.Store(true)
	}()
	var appends int64
	err := withTable(ctx, url, deltaskip.Options{}, func(table *deltaskip.Table) error {
		for ; !over.Load(); appends++ {
			if _, err := deltaskip.AppendRows(ctx, table, []row{{0, "ours"}, {1, "ours"}}); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		fmt.Println(appends)
	}
	return err
}
