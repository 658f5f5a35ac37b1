// Command scan queries TPC-H's table lineitem with deltaskip, delta-rs, Polars and DuckDB. See ../README.md.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/bench/peers/internal/trial"
	"github.com/deltaskip/deltaskip/cloud"
	"github.com/deltaskip/deltaskip/logstore"
)

// A step is a query with several parameters. The first one is timed together with opening the table.
type step struct {
	name       string
	parameters []string
}

var steps = []step{
	{"lookup", []string{"1000003", "70", "2400001", "480001", "2999975", "1600002"}}, // l_orderkey of line 1
	{"q6", []string{"1994", "1993", "1995", "1996", "1997"}},                         // year
	{"all", []string{"", ""}},
}

// An answer is what a program prints.
type answer struct {
	Seconds []float64 `json:"seconds"` // by parameter
	Rows    []string  `json:"rows"`    // by parameter: the number of rows, and the sum of l_extendedprice in cents
}

// A comparison has the settings of the command.
type comparison struct {
	python          string
	rounds          int
	steps, programs *regexp.Regexp
}

const script = "scan/peers.py"

func main() {
	log.SetFlags(0)
	var c comparison
	flag.IntVar(&c.rounds, "rounds", 3, "how often each program runs")
	flag.StringVar(&c.python, "python", ".venv/bin/python", "a Python with the packages of requirements.txt")
	away := flag.Duration("away", 0, "the round trip to an object store; 0 means the disk")
	scale := flag.String("scale", "0.5", "TPC-H's scale factor; 0.5 gives 3 million rows")
	only := flag.String("step", "", "a regular expression for the steps to run")
	programs := flag.String("programs", "", "a regular expression for the programs to run")
	ours := flag.String("ours", "", "with a table and parameters: run this step once in this process")
	profile := flag.String("cpuprofile", "", "with -ours: write a CPU profile to this file")
	flag.Parse()
	var err, errPrograms error
	c.steps, err = regexp.Compile(*only)
	c.programs, errPrograms = regexp.Compile(*programs)
	switch ctx := context.Background(); {
	case err != nil || errPrograms != nil || flag.NArg() == 0:
		err = errors.Join(err, errPrograms, errors.New("usage: scan [options] FOLDER"))
	case *ours != "":
		err = once(ctx, *ours, flag.Arg(0), flag.Args()[1:], *profile)
	default:
		err = c.run(ctx, filepath.Join(flag.Arg(0), "lineitem-"+*scale), *scale, *away)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func (c *comparison) run(ctx context.Context, dir, scale string, away time.Duration) error {
	table, endpoint := filepath.Join(dir, "by-shipdate"), ""
	if _, err := trial.Run(ctx, c.python, "lineitem/peers.py", "generate", scale, dir); err != nil {
		return err
	}
	if _, err := trial.Run(ctx, c.python, script, "write", dir, table); err != nil {
		return err
	}
	if away > 0 {
		server, err := minio.Start(filepath.Join(dir, "minio"))
		if err != nil {
			return err
		}
		defer server.Close()
		if err := upload(ctx, table, minio.URL(server.Address, "by-shipdate")); err != nil {
			return err
		}
		if endpoint, err = server.Away(away, 0); err != nil {
			return err
		}
		table = "by-shipdate"
	}
	for _, s := range steps {
		if !c.steps.MatchString(s.name) {
			continue
		}
		if err := c.compare(ctx, s, endpoint, table); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// upload copies the files of a folder that a store lacks.
func upload(ctx context.Context, dir, url string) error {
	store, err := cloud.Open(ctx, url)
	if err != nil {
		return err
	}
	defer store.Close()
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if _, _, err := store.OpenTail(ctx, name, 1); !errors.Is(err, logstore.ErrNotFound) {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		return store.Put(ctx, name, data)
	})
}

// A contestant has the times of one program in one step.
type contestant struct {
	name         string
	first, later []float64
}

// compare lets the programs take turns, each time in a new process.
func (c *comparison) compare(ctx context.Context, s step, endpoint, table string) error {
	var all []*contestant
	for _, name := range []string{"deltaskip", "deltaskip Where", "delta-rs", "Polars", "DuckDB"} {
		if c.programs.MatchString(name) && (name != "deltaskip Where" || s.name == "lookup") {
			all = append(all, &contestant{name: name})
		}
	}
	rows := ""
	for range c.rounds {
		for _, p := range all {
			a, err := c.ask(ctx, p.name, s, endpoint, table)
			if err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
			if rows != "" && rows != fmt.Sprint(a.Rows) {
				return fmt.Errorf("%s found %s, but %s found %s", p.name, a.Rows, all[0].name, rows)
			}
			rows = fmt.Sprint(a.Rows)
			p.first, p.later = append(p.first, a.Seconds[0]), append(p.later, a.Seconds[1:]...)
		}
	}
	for _, p := range all {
		first, later := trial.Median(p.first), trial.Median(p.later)
		fmt.Printf("%-7s %-16s first %7.1f ms %6.2f times ours    later %7.1f ms %6.2f times ours\n", s.name, p.name,
			1000*first, first/trial.Median(all[0].first), 1000*later, later/trial.Median(all[0].later))
	}
	return nil
}

func (c *comparison) ask(ctx context.Context, program string, s step, endpoint, table string) (a answer, err error) {
	query := s.name
	argv := []string{c.python, script, program, query, endpoint, table}
	if program == "deltaskip" || program == "deltaskip Where" {
		if program != "deltaskip" {
			query = "where"
		}
		if endpoint != "" {
			table = minio.URL(endpoint, table)
		}
		argv = []string{os.Args[0], "-ours", query, table}
	}
	cmd := exec.CommandContext(ctx, argv[0], append(argv[1:], s.parameters...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(out, &a)
}
