// Command far uploads the logs of tables to an object store on this machine, and makes the store seem 0, 20, 50 and 100
// ms away. See ../README.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/cloud"
)

// upload copies the log of a table to the store, except commits that its checkpoint covers. It does nothing if the
// table is there already.
func upload(ctx context.Context, s *minio.Server, dir, table string) error {
	store, err := cloud.Open(ctx, minio.URL(s.Address, table))
	if err != nil {
		return err
	}
	defer store.Close()
	const last = "_delta_log/_last_checkpoint"
	if _, _, err := store.Get(ctx, last, 1<<20); err == nil {
		return nil
	}
	root := os.DirFS(filepath.Join(dir, table))
	checkpoint := "" // the start of the newest one's name
	var names []string
	err = fs.WalkDir(root, "_delta_log", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && filepath.Base(name)[0] != '.' && name != last {
			names = append(names, name)
			if version, _, ok := strings.Cut(name, ".checkpoint."); ok && filepath.Dir(name) == "_delta_log" {
				checkpoint = max(checkpoint, version)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range append(names, last) { // it comes last, as a sign that all is there
		if filepath.Ext(name) == ".json" && len(filepath.Base(name)) == 25 && name < checkpoint {
			continue
		}
		data, err := fs.ReadFile(root, name)
		if err == nil {
			err = store.Put(ctx, name, data)
		}
		if err != nil {
			return fmt.Errorf("uploading %s: %w", name, err)
		}
	}
	return nil
}

func main() {
	rounds := flag.Int("rounds",
		0, "number of times to run each program on each table; 0 only prints the tables' URLs, and serves them until "+
			"the input ends")
	appends := flag.Int("appends", 0,
		"number of times to repeat each step of a comparison of appends, of which the fastest counts; needs no TABLE")
	away := flag.String("away", "disk,0s,20ms,50ms,100ms",
		"round trips between the store and its clients; disk reads the tables without the store")
	speed := flag.Float64("line",
		0, "speed of the line to the store in Gbit/s; 0 is as fast as the processors can copy")
	id := flag.Int64("id", 50_000_000, "the first of the ids to look for")
	ids := flag.Int64("ids", 1000, "number of ids to look for; a generated file has 1,000")
	where := flag.String("where", "range",
		"the predicate: range (of ids), or pairs or prefix, which only DuckDB is compared on")
	programs := regexp.MustCompile("")
	flag.TextVar(programs, "programs", programs,
		"run only the other programs whose names match this regular expression")
	flag.Parse()
	if flag.NArg() < 1 || flag.NArg() < 2 && *appends <= 0 || *where != "range" && predicates[*where] == "" {
		fmt.Fprintln(os.Stderr, "usage: far [-rounds N] DIR TABLE…\n       far -appends N DIR")
		os.Exit(2)
	}
	var roundTrips []time.Duration
	onDisk := false
	for text := range strings.SplitSeq(*away, ",") {
		if text == "disk" {
			onDisk = true
			continue
		}
		d, err := time.ParseDuration(text)
		if err != nil {
			fmt.Fprintln(os.Stderr, "far: -away:", err)
			os.Exit(2)
		}
		roundTrips = append(roundTrips, d)
	}
	c := &comparison{
		dir: flag.Arg(0), lower: *id, upper: *id + *ids - 1, rounds: *rounds, programs: programs, gigabits: *speed,
		where: *where,
	}
	if err := run(context.Background(), c, flag.Args()[1:], onDisk, roundTrips, *appends); err != nil {
		fmt.Fprintln(os.Stderr, "far:", err)
		os.Exit(1)
	}
}

// run compares the programs on the disk, and then at each distance.
func run(
	ctx context.Context, c *comparison, tables []string, onDisk bool, roundTrips []time.Duration, appends int,
) error {
	if c.rounds > 0 {
		printHeader()
	}
	if c.rounds > 0 && onDisk {
		for _, table := range tables {
			if err := c.run(ctx, "", table, "disk"); err != nil {
				return err
			}
		}
	}
	if len(roundTrips) == 0 {
		return nil
	}
	return serve(ctx, c, tables, roundTrips, appends)
}

// serve uploads tables and serves them at each distance.
func serve(ctx context.Context, c *comparison, tables []string, roundTrips []time.Duration, appends int) error {
	s, err := minio.Start(filepath.Join(c.dir, "store"))
	if err != nil {
		return err
	}
	defer s.Close()
	for _, table := range tables {
		if err := upload(ctx, s, c.dir, table); err != nil {
			return err
		}
	}
	for _, roundTrip := range roundTrips {
		address, err := s.Away(roundTrip, c.gigabits)
		if err != nil {
			return err
		}
		if appends > 0 && roundTrip > 0 { // without a distance, there are no round trips to count
			if err := compareAppends(ctx, address, s.Address, roundTrip, appends); err != nil {
				return err
			}
		}
		for _, table := range tables {
			if c.rounds == 0 {
				fmt.Println(roundTrip, minio.URL(address, table))
			} else if err := c.run(ctx, address, table, roundTrip.String()); err != nil {
				return err
			}
		}
	}
	if c.rounds == 0 && appends <= 0 {
		_, err = io.Copy(io.Discard, os.Stdin)
	}
	return err
}
