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
	"regexp"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
	"github.com/deltaskip/deltaskip/logstore"
)

// shapes are the forms of the log. used_log.py describes them.
var shapes = []string{"both", "json", "sidecars", "bare"}

const peersScript = "listing/peers.py"

// A comparison has the settings of the command.
type comparison struct {
	*readrace.Options
	from     *regexp.Regexp
	away     time.Duration
	gigabits float64
}

// A place is where the programs read a table.
type place struct {
	name, caption string
	compare       func(ctx context.Context, table string) ([]row, error)
}

func main() {
	c := &comparison{Options: readrace.Flags(3)}
	c.from = harness.Pattern("from", "read only from the places that match this regular expression: disk, bucket")
	flag.DurationVar(&c.away, "away", 30*time.Millisecond, "round trip between the bucket and its clients")
	flag.Float64Var(&c.gigabits, "line", 1, "Gbit/s between the bucket and its clients; 0 means no limit")
	served := flag.String("serve", "", "only run deltaskip on this table, for each line of SQL on standard input")
	wanted := harness.Pattern("shapes", "read only the logs whose shapes match this regular expression")
	harness.Main(func(ctx context.Context, args []string) error {
		if *served != "" {
			return serve(ctx, *served)
		}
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

// places returns the places that match -from.
func (c *comparison) places() []place {
	all := []place{
		{"disk", "from the disk, in ms of processor time", c.fromDisk},
		{"bucket", fmt.Sprintf("from a bucket (-away %v -line %v), in elapsed ms", c.away, c.gigabits), c.fromBucket},
	}
	return slices.DeleteFunc(all, func(p place) bool { return !c.from.MatchString(p.name) })
}

func (c *comparison) run(ctx context.Context, dir string, chosen []string) error {
	places := c.places()
	if len(places) == 0 {
		return errors.New("-from matches neither disk nor bucket")
	}
	for _, shape := range chosen {
		write := func(partial string) error { return c.writeLog(partial, shape) }
		if err := readrace.EnsureLog(filepath.Join(dir, shape), write); err != nil {
			return err
		}
	}
	fmt.Println(harness.Conditions())
	for _, shape := range chosen {
		for _, p := range places {
			log.Printf("shape %s, from the %s", shape, p.name)
			rows, err := p.compare(ctx, filepath.Join(dir, shape))
			if err != nil {
				return fmt.Errorf("%s, from the %s: %w", shape, p.name, err)
			}
			fmt.Printf("\nShape `%s`, %s:\n\n%s", shape, p.caption, markdown(rows))
		}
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

func (c *comparison) fromDisk(ctx context.Context, table string) ([]row, error) {
	peers, err := c.Start(peersScript, table)
	if err != nil {
		return nil, err
	}
	defer peers.Close()
	store, err := logstore.OpenLocal(table)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	return compareReads(peers, func(sql string) (turn, error) {
		return readrace.Measure(func() (files, error) { return list(ctx, store, sql) })
	})
}

func compareReads(peers *readrace.Peers, ours func(sql string) (turn, error)) ([]row, error) {
	var rows []row
	for _, r := range peers.Reads {
		log.Print(r.Name)
		fastest, err := readrace.Compare(peers, r.Spellings, func() (turn, error) { return ours(r.SQL) })
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.Name, err)
		}
		rows = append(rows, row{r.Name, fastest})
	}
	return rows, nil
}
