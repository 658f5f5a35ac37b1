// Command listing lets deltaskip, DuckDB, Polars and Delta Kernel list the files that reads may match. The table is in
// use: it has tombstones, and commits after its checkpoint. See ../README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"slices"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

// shapes are the forms of the log. used_log.py describes them.
var shapes = []string{"both", "json", "sidecars", "bare"}

// A comparison has the settings of the command.
type comparison struct {
	*readrace.Options
	adds bool
}

func main() {
	c := &comparison{Options: readrace.Flags(3)}
	flag.BoolVar(&c.adds, "adds", false, "also time deltaskip's SelectFiles, from the disk and from 50 ms away")
	wanted := harness.Pattern("shapes", "read only the logs whose shapes match this regular expression")
	harness.Main(func(ctx context.Context, args []string) error {
		if len(args) != 1 {
			return errors.New("usage: go run ./listing [flags] DIR; -h lists the flags")
		}
		chosen := slices.DeleteFunc(slices.Clone(shapes), func(shape string) bool { return !wanted.MatchString(shape) })
		if len(chosen) == 0 {
			return fmt.Errorf("-shapes matches none of %q", shapes)
		}
		return c.run(ctx, args[0], chosen)
	})
}

func (c *comparison) run(ctx context.Context, dir string, chosen []string) error {
	for _, shape := range chosen {
		write := func(partial string) error { return c.writeLog(partial, shape) }
		if err := readrace.EnsureLog(filepath.Join(dir, shape), write); err != nil {
			return err
		}
	}
	fmt.Println(harness.Conditions())
	for _, shape := range chosen {
		rows, err := c.compareReads(ctx, filepath.Join(dir, shape))
		if err != nil {
			return fmt.Errorf("%s: %w", shape, err)
		}
		fmt.Print("\n", markdown(shape, rows))
	}
	return nil
}

// writeLog generates a checkpoint, lets Spark rewrite it, and adds the later commits.
func (c *comparison) writeLog(table, shape string) error {
	const script = "listing/used_log.py"
	source := filepath.Join(table, "source")
	if err := c.Run(script, "checkpoint", source, shape, fmt.Sprint(c.Files)); err != nil {
		return err
	}
	if err := c.Rewrite(table, source); err != nil {
		return err
	}
	return c.Run(script, "commits", table, shape, fmt.Sprint(c.Files))
}

func (c *comparison) compareReads(ctx context.Context, table string) ([]row, error) {
	peers, err := c.Start("listing/peers.py", table)
	if err != nil {
		return nil, err
	}
	defer peers.Close()
	var rows []row
	for _, r := range peers.Reads {
		log.Printf("%s, in %s", r.Name, table)
		next, err := c.compare(ctx, peers, table, r)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.Name, err)
		}
		rows = append(rows, next)
	}
	return rows, nil
}

func (c *comparison) compare(ctx context.Context, peers *readrace.Peers, table string, r readrace.Read) (row, error) {
	find := func() (paths, error) { return survivors(ctx, table, r.SQL) }
	times, found, err := readrace.Compare(peers, r.Spellings, find)
	if err != nil {
		return row{}, err
	}
	result := row{read: r.Name, files: len(found), times: times}
	if c.adds {
		result.selection, err = measureSelection(ctx, table, r.SQL, found, c.Rounds)
	}
	return result, err
}
