package main

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A table is a Delta table in a local folder. To stay short, it doesn't clean the log, doesn't sync its files, and
// leaves those of lost attempts to VACUUM.
type table struct {
	dir      string
	store    *logstore.Local // for reading, and for checkpoints
	log      *deltalog.Log
	index    *conflict.Index // all committers share it
	metadata *action.Metadata
	link     func(old, new string) error // os.Link, unless a test makes it fail
	memory   memory.Allocator

	schedule   maintenance.Schedule
	background sync.WaitGroup
}

const schema = `{"type":"struct","fields":[` +
	`{"name":"id","type":"long","nullable":true,"metadata":{}},` +
	`{"name":"visits","type":"long","nullable":true,"metadata":{}}]}`

// createTable writes version 0: a table without partitions that is clustered by id. One file has the ids, without
// visits.
func createTable(ctx context.Context, dir string, ids []int64) (*table, error) {
	if err := os.MkdirAll(filepath.Join(dir, "_delta_log"), 0o777); err != nil {
		return nil, err
	}
	t := &table{dir: dir, link: os.Link, memory: memory.DefaultAllocator}
	t.metadata = &action.Metadata{
		ID: rand.Text(), Format: action.Format{Provider: "parquet"}, SchemaString: schema,
		Configuration: map[string]string{"delta.enableDeletionVectors": "true"},
	}
	protocol := &action.Protocol{
		MinReaderVersion: 3, ReaderFeatures: []string{"deletionVectors"},
		MinWriterVersion: 7, WriterFeatures: []string{"deletionVectors", "clustering", "domainMetadata"},
	}
	clustering := &action.DomainMetadata{Domain: "delta.clustering", Configuration: `{"clusteringColumns":[["id"]]}`}
	visits := map[int64]int64{}
	for _, id := range ids {
		visits[id] = 0
	}
	file, err := t.writeRows(visits)
	if err != nil {
		return nil, err
	}
	txn := &conflict.Transaction{ReadVersion: -1, Actions: []action.Action{protocol, t.metadata, clustering, file}}
	txn.Describe("CREATE TABLE AS SELECT", writerName)
	result, err := conflict.Check(ctx, txn)
	if err != nil {
		return nil, err
	}
	if err := t.write(result); err != nil {
		return nil, err
	}
	if t.store, err = logstore.OpenLocal(dir); err != nil {
		return nil, err
	}
	t.log = deltalog.Open(t.store, deltalog.Options{})
	if t.index, err = conflict.OpenIndex(ctx, t.log, conflict.IndexOptions{}); err != nil {
		return nil, errors.Join(err, t.store.Close())
	}
	return t, nil
}

func (t *table) close() error {
	t.background.Wait()
	t.index.Close()
	return t.store.Close()
}

func (t *table) path(name string) string { return filepath.Join(t.dir, filepath.FromSlash(name)) }

// open is Engine.Open.
func (t *table) open(_ context.Context, name string) (conflict.File, error) {
	return os.Open(t.path(name))
}

// write writes the files of a clear result, and then its commit. It fails if the version exists. A hard link makes the
// whole commit appear at once.
func (t *table) write(r conflict.Result) error {
	if err := t.writeVectors(r.Files); err != nil {
		return err
	}
	temporary := t.path("_" + rand.Text())
	defer os.Remove(temporary)
	if err := os.WriteFile(temporary, r.Commit(), 0o666); err != nil {
		return err
	}
	return t.link(temporary, t.path(deltalog.CommitName(r.Version)))
}

// checkpointIfDue writes the checkpoint of a committed version in the background, if the schedule asks for one. A
// failure affects no commit, and a later version gets the checkpoint.
func (t *table) checkpointIfDue(version int64) {
	t.background.Go(func() {
		if _, err := t.schedule.After(context.Background(), t.log, t.metadata, version); err != nil {
			log.Printf("checkpoint of version %d: %v", version, err)
		}
	})
}

// writeVectors writes files of deletion vectors. It leaves those of an earlier attempt alone, because that attempt may
// be committed, and have readers.
func (t *table) writeVectors(files []deletionvector.PackedFile) error {
	for _, f := range files {
		if info, err := os.Stat(t.path(f.Path)); err == nil && info.Size() == int64(len(f.Data)) {
			continue
		}
		if err := os.WriteFile(t.path(f.Path), f.Data, 0o666); err != nil {
			return err
		}
	}
	return nil
}

// commitsFrom returns the commits from a version on.
func (t *table) commitsFrom(version int64) (winners []*conflict.Winner, err error) {
	for ; ; version++ {
		data, err := os.ReadFile(t.path(deltalog.CommitName(version)))
		if errors.Is(err, fs.ErrNotExist) {
			return winners, nil
		}
		if err != nil {
			return nil, err
		}
		winner, err := conflict.ParseWinner(version, data)
		if err != nil {
			return nil, err
		}
		t.index.Supply(winner) // saves the next Begin a round trip
		winners = append(winners, winner)
	}
}
