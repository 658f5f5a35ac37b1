package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
)

// remoteTable is the table's folder in the bucket.
const remoteTable = "table"

// fromBucket copies a table to a new MinIO server, and compares the reads there.
func (c *comparison) fromBucket(ctx context.Context, table string) ([]row, error) {
	dir, err := os.MkdirTemp(filepath.Dir(table), "minio-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	server, err := minio.Start(dir)
	if err != nil {
		return nil, fmt.Errorf("%w: run ./setup.sh minio", err)
	}
	defer server.Close()
	if err := server.Upload(ctx, table, remoteTable, func(string) bool { return true }); err != nil {
		return nil, err
	}
	if err := filepath.WalkDir(filepath.Join(dir, minio.Bucket), cacheFile); err != nil {
		return nil, err
	}
	address, err := server.Away(c.away, c.gigabits)
	if err != nil {
		return nil, err
	}
	return c.fromAddress(table, address, &server.Meter)
}

// cacheFile reads a file into the system's cache. MinIO's writes bypass the cache, which would delay the first program.
func cacheFile(path string, entry fs.DirEntry, err error) error {
	if err != nil || entry.IsDir() {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(io.Discard, f)
	return err
}

func (c *comparison) fromAddress(table, address string, meter *harness.Meter) ([]row, error) {
	url := fmt.Sprintf("s3://%s/%s", minio.Bucket, remoteTable)
	peers, err := c.StartRemote(meter, peersScript, table, url, "http://"+address)
	if err != nil {
		return nil, err
	}
	defer peers.Close()
	// In this process, deltaskip's goroutines would hold up the goroutines that forward its responses.
	cmd := exec.Command(harness.Self, "-serve", minio.URL(address, remoteTable))
	cmd.Stderr = os.Stderr
	ours, err := harness.Start(cmd)
	if err != nil {
		return nil, err
	}
	defer ours.Kill()
	return compareReads(peers, func(sql string) (t turn, err error) {
		err = ours.Ask(sql, &t)
		return t, err
	})
}
