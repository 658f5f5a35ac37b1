package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	autoCompact        = "delta.autoOptimize.autoCompact"
	checkpointInterval = "delta.checkpointInterval"
)

// properties returns those of a table that deltaskip changes.
func (s shape) properties() map[string]string {
	return map[string]string{
		"deltaskip.keys":              strings.Join(s.keyNames(), ","),
		"delta.enableDeletionVectors": "true",
		autoCompact:                   "true",
		checkpointInterval:            "100",
	}
}

// loaded returns the folder of a compacted table. It loads the table unless an earlier run has.
func (c *command) loaded(ctx context.Context, s shape, rows int64) (string, error) {
	dir := filepath.Join(c.dir, fmt.Sprint(s.name, "-", rows))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	draft := filepath.Join(c.scratch, "draft")
	log.Printf("loading %s", dir)
	write := s.write
	if s.bySpark {
		write = func(ctx context.Context, dir string, rows int64) error { return c.writeWithSpark(ctx, s, dir, rows) }
	}
	if err := write(ctx, draft, rows); err != nil {
		return "", err
	}
	err := withTable(ctx, draft, func(table *deltaskip.Table) error {
		began := time.Now()
		if _, err := table.Compact(ctx, deltaskip.CompactOptions{}); err != nil {
			return err
		}
		files, err := filesOf(ctx, table)
		if err != nil {
			return err
		}
		took := seconds(time.Since(began).Seconds())
		log.Printf("compacted in %s to %d files with %s", took, len(files), size(bytesOf(files)))
		return errors.Join(checkpoint(ctx, table), keepOnly(draft, files))
	})
	if err != nil {
		return "", err
	}
	return dir, os.Rename(draft, dir)
}

// write creates a table, and appends its rows.
func (s shape) write(ctx context.Context, dir string, rows int64) error {
	number := func(i int64) int64 {
		if s.inOrder {
			return i
		}
		return scatter(i, rows)
	}
	return s.create(ctx, dir, s.properties(), func(table *deltaskip.Table) error {
		_, err := table.AppendStream(ctx, deltaskip.AppendOptions{}, s.batches(rows, rows, number))
		return err
	})
}

// writeWithSpark lets Spark write a table, and then gives it the properties for deltaskip.
func (c *command) writeWithSpark(ctx context.Context, s shape, dir string, rows int64) error {
	source := filepath.Join(c.scratch, "source")
	defer os.RemoveAll(source)
	if err := s.write(ctx, source, rows); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, c.Python, append([]string{script, "write", source, dir}, s.partition...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("writing the table with Spark: %w\n%s", err, out)
	}
	return setProperties(ctx, dir, s.properties())
}

// batches yields n new accounts of a table with that many rows. The i-th one has the number that the function returns.
func (s shape) batches(n, rows int64, number func(i int64) int64) iter.Seq2[arrow.RecordBatch, error] {
	const batchRows = 16 << 10
	return func(yield func(arrow.RecordBatch, error) bool) {
		r := rand.New(rand.NewPCG(uint64(n), uint64(rows)))
		for first := int64(0); first < n; first += batchRows {
			accounts := make([]account, min(batchRows, n-first))
			for i := range accounts {
				accounts[i] = account{number: number(first + int64(i)), of: rows, balance: openingBalance}
			}
			batch := batchOf(s.columns(), accounts, r)
			more := yield(batch, nil)
			batch.Release()
			if !more {
				return
			}
		}
	}
}

// create creates an empty table in a folder, and calls a function with it.
func (s shape) create(ctx context.Context, dir string, p map[string]string, use func(*deltaskip.Table) error) error {
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		return err
	}
	defer store.Close()
	d := deltaskip.Definition{PartitionBy: s.partition, Properties: p}
	table, err := deltaskip.Create(ctx, store, schemaOf(s.columns()), d, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		return err
	}
	defer table.Close()
	return use(table)
}

// withTable calls a function with the table in a folder or at a URL.
func withTable(ctx context.Context, location string, use func(*deltaskip.Table) error) error {
	store, err := minio.Open(ctx, location)
	if err != nil {
		return err
	}
	defer store.Close()
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		return err
	}
	defer table.Close()
	return use(table)
}

// setProperties alters a table, and writes a checkpoint.
func setProperties(ctx context.Context, dir string, properties map[string]string) error {
	if len(properties) == 0 {
		return nil
	}
	return withTable(ctx, dir, func(table *deltaskip.Table) error {
		if _, err := table.SetProperties(ctx, properties); err != nil {
			return err
		}
		return checkpoint(ctx, table)
	})
}

func checkpoint(ctx context.Context, table *deltaskip.Table) error {
	_, err := maintenance.Checkpoint(ctx, deltalog.Open(table.Store(), deltalog.Options{}),
		maintenance.CheckpointOptions{})
	return err
}

func filesOf(ctx context.Context, table *deltaskip.Table) (adds []*deltaskip.Add, err error) {
	_, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "true"})
	for _, f := range files {
		adds = append(adds, f.Add)
	}
	return adds, err
}

func bytesOf(files []*deltaskip.Add) (bytes float64) {
	for _, f := range files {
		bytes += float64(f.Size)
	}
	return bytes
}

// commitFiles adds files to a table, and writes a checkpoint.
func commitFiles(ctx context.Context, table *deltaskip.Table, files []*deltaskip.Add) error {
	txn, err := table.Begin(ctx)
	if err != nil {
		return err
	}
	for _, f := range files {
		added := *f
		added.DataChange = true
		added.ModificationTime = time.Now().UnixMilli() // the commit would look for old files, which lie elsewhere
		txn.Actions = append(txn.Actions, &added)
	}
	if _, err := table.Commit(ctx, txn); err != nil {
		return err
	}
	return checkpoint(ctx, table)
}

// relist replaces the log of a table by one that has the same files, and other properties. Unlike setProperties, it
// lowers the protocol.
func (s shape) relist(ctx context.Context, dir string, properties map[string]string) error {
	var files []*deltaskip.Add
	err := withTable(ctx, dir, func(table *deltaskip.Table) (err error) {
		files, err = filesOf(ctx, table)
		return err
	})
	if err != nil {
		return err
	}
	empty := dir + "-log" // Create warns of a folder that has files
	commit := func(table *deltaskip.Table) error { return commitFiles(ctx, table, files) }
	if err := s.create(ctx, empty, properties, commit); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(dir, logFolder)); err != nil {
		return err
	}
	return os.Rename(filepath.Join(empty, logFolder), filepath.Join(dir, logFolder))
}

const logFolder = "_delta_log"

// keepOnly deletes the other data files of a table, which halves its size on the disk.
func keepOnly(dir string, files []*deltaskip.Add) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == logFolder:
			return fs.SkipDir
		case d.IsDir(), slices.ContainsFunc(files, func(f *deltaskip.Add) bool { return f.Path == name }):
			return nil
		}
		return os.Remove(filepath.Join(dir, name))
	})
}

// audit returns an error unless a table has the given number of accounts, and their total balance.
func audit(ctx context.Context, location string, rows int64) error {
	return withTable(ctx, location, func(table *deltaskip.Table) error {
		var found, total int64
		accounts := deltaskip.Query{Columns: []string{balance.Name}, Where: "balance IS NOT NULL"} // see inserted
		for batch, err := range table.Scan(ctx, accounts) {
			if err != nil {
				return err
			}
			found += batch.NumRows()
			for _, b := range batch.Column(0).(*array.Int64).Int64Values() {
				total += b
			}
		}
		if found != rows || total != rows*openingBalance {
			return fmt.Errorf("the table ends with %d accounts and a total of %d, but should have %d and %d",
				found, total, rows, rows*openingBalance)
		}
		return nil
	})
}
