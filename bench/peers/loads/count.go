package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/datafile"
)

// The files of a sorted table are alike, and a call for one key reads one of them. So a table of any size needs only
// one file for counting: its log lists all files with their true bounds, and the calls choose keys of the file that
// exists. A request for any other file fails the count.

// sampleCalls is the number of calls that are counted. Their keys are spread evenly over the file, so that each is in
// another row group. In a large table, too, two calls hardly ever share one.
const sampleCalls = 7

// A cost is the mean traffic of one kind of call in a table of some size.
type cost struct {
	call string
	rows int64
	cold harness.Traffic // of opening the table, and making the first call
	warm harness.Traffic // of a later call, which finds the log and the file's footer in memory
}

// countedCalls are in an order in which each may keep the properties of those before it.
var countedCalls = []load{
	{name: "lookup", call: lookup},
	{name: "upsert", call: upsert},
	{name: "upsert with change data", call: upsert, properties: changeData},
}

// count prints the costs of calls for each size of the table, and draws them unless picture is empty.
func (c *command) count(ctx context.Context, picture string) error {
	printHead(c.out, "call", "rows", "files", "table", "cold: GET", "PUT", "read", "written",
		"warm: GET", "PUT", "read", "written")
	var costs []cost
	for _, rows := range c.sizes {
		dir := filepath.Join(c.scratch, "sample")
		files, sample, err := writeSample(ctx, dir, rows, c.fileRows)
		if err != nil {
			return err
		}
		for _, l := range countedCalls {
			if err := setProperties(ctx, dir, l.properties); err != nil {
				return err
			}
			cold, warm, err := c.costOf(ctx, dir, l.call, sample)
			if err != nil {
				return fmt.Errorf("%s in %d rows: %w", l.name, rows, err)
			}
			costs = append(costs, cost{call: l.name, rows: rows, cold: cold, warm: warm})
			table := []string{l.name, harness.Amount(float64(rows)), fmt.Sprint(len(files)), size(bytesOf(files))}
			printRow(c.out, slices.Concat(table, trafficCells(cold), trafficCells(warm))...)
		}
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	if picture == "" {
		return nil
	}
	return draw(picture, costs)
}

// costOf counts whole sessions, from opening the table to closing it. So the counts include work in the background.
func (c *command) costOf(ctx context.Context, dir string, call call, sample []account) (
	cold, warm harness.Traffic, err error,
) {
	all, err := c.session(ctx, dir, call, sample)
	if err != nil {
		return cold, warm, err
	}
	n := float64(len(sample))
	for i, a := range sample {
		alone, err := c.session(ctx, dir, call, []account{a})
		if err != nil {
			return cold, warm, err
		}
		cold = cold.Plus(alone)
		if i == 0 {
			warm = all.Minus(alone).Per(n - 1)
		}
	}
	return cold.Per(n), warm, nil
}

// session opens a new copy of a table, and makes a call for each account. It returns the traffic of it all.
func (c *command) session(ctx context.Context, dir string, call call, accounts []account) (harness.Traffic, error) {
	copied := filepath.Join(c.scratch, "session")
	defer os.RemoveAll(copied)
	if err := harness.Link(dir, copied); err != nil {
		return harness.Traffic{}, err
	}
	store, err := newRemote(copied, c.line)
	if err != nil {
		return harness.Traffic{}, err
	}
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{})
	if err != nil {
		return harness.Traffic{}, err
	}
	r := rand.New(rand.NewPCG(1, 1))
	for _, a := range accounts {
		err = errors.Join(err, call(ctx, table, shapes[0], []account{a}, r))
	}
	table.Close()
	return store.Traffic(), err
}

// writeSample writes the log of a sorted table of UUIDs, and the file in its middle. It returns all files of the log,
// and some accounts of the file that exists.
func writeSample(ctx context.Context, dir string, rows, fileRows int64) (
	files []*deltaskip.Add, sample []account, err error,
) {
	s := shapes[0]
	n := (rows + fileRows - 1) / fileRows
	start := func(file int64) int64 { return file * rows / n }
	first, end := start(n/2), start(n/2+1)
	for i := range int64(sampleCalls) {
		number := first + (end-first)*(2*i+1)/(2*sampleCalls)
		sample = append(sample, account{number: number, of: rows, balance: openingBalance})
	}
	properties := s.properties()
	last := map[string]string{checkpointInterval: properties[checkpointInterval]}
	delete(properties, checkpointInterval)
	delete(properties, autoCompact) // it would read files that don't exist
	err = s.create(ctx, dir, properties, func(table *deltaskip.Table) error {
		written, err := writeSorted(ctx, table, s, rows, first, end)
		if err != nil {
			return err
		}
		for file := range n {
			add, err := similar(written, rows, start(file), start(file+1))
			if err != nil {
				return err
			}
			files = append(files, add)
		}
		files[n/2] = written
		return commitFiles(ctx, table, files)
	})
	if err != nil {
		return nil, nil, err
	}
	// Readers fetch the newest commit. In a table that is in use, that isn't one which adds all files.
	return files, sample, setProperties(ctx, dir, last)
}

// writeSorted writes the accounts from first to end, exclusive, with the writer that compactions use.
func writeSorted(ctx context.Context, table *deltaskip.Table, s shape, rows, first, end int64) (*deltaskip.Add, error) {
	txn, err := table.Begin(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := datafile.NewStored(txn.Protocol, txn.Metadata)
	if err != nil {
		return nil, err
	}
	w := stored.NewSortedMover(ctx, table.Store(), datafile.Options{}, &deltaskip.Add{})
	defer w.Abort()
	for batch := range s.batches(end-first, rows, func(i int64) int64 { return first + i }) {
		if err := w.Write(batch); err != nil {
			return nil, err
		}
	}
	adds, err := w.Close()
	if err != nil {
		return nil, err
	}
	if len(adds) != 1 {
		return nil, fmt.Errorf("%d rows make %d files: lower -file-rows", end-first, len(adds))
	}
	return adds[0], nil
}

// similar describes a file that doesn't exist, with the accounts from first to end, exclusive. Only its name, its
// number of rows and the bounds of its keys differ from those of the model.
func similar(model *deltaskip.Add, rows, first, end int64) (*deltaskip.Add, error) {
	var stats struct {
		NumRecords  int64          `json:"numRecords"`
		MinValues   map[string]any `json:"minValues"`
		MaxValues   map[string]any `json:"maxValues"`
		NullCount   map[string]any `json:"nullCount"`
		TightBounds bool           `json:"tightBounds"`
	}
	decoder := json.NewDecoder(strings.NewReader(model.Stats))
	decoder.UseNumber()
	if err := decoder.Decode(&stats); err != nil {
		return nil, err
	}
	least := account{number: first, of: rows}.uuid()
	stats.NumRecords = end - first
	stats.MinValues[uuid.Name] = least
	stats.MaxValues[uuid.Name] = account{number: end - 1, of: rows}.uuid()
	text, err := json.Marshal(stats)
	add := *model
	add.Path = "part-00000-" + least + "-c000.zstd.parquet"
	add.Stats = string(text)
	return &add, err
}
