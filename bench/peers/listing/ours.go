package main

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"runtime"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
)

// A turn has a program's time and answer in one round.
type turn = readrace.Turn[files]

// list opens a log, and lists the files that a read may match.
func list(ctx context.Context, store logstore.Store, sql string) (files, error) {
	snapshot, err := deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	var found files
	for f, err := range conflict.ListFiles(ctx, snapshot, predicate.Env{}, conflict.Read{SQL: sql}) {
		if err != nil {
			return nil, err
		}
		found = append(found, file{f.Path, f.Size, f.PartitionValues, f.DeletionVector})
	}
	return found, nil
}

// serve answers each line of SQL on standard input with a turn: the elapsed time of a single run.
func serve(ctx context.Context, location string) error {
	store, err := minio.Open(ctx, location)
	if err != nil {
		return err
	}
	defer store.Close()
	answers := json.NewEncoder(os.Stdout)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		runtime.GC() // what earlier turns left
		began := time.Now()
		found, err := list(ctx, store, lines.Text())
		if err != nil {
			return err
		}
		if err := answers.Encode(turn{Seconds: time.Since(began).Seconds(), Found: found}); err != nil {
			return err
		}
	}
	return lines.Err()
}
