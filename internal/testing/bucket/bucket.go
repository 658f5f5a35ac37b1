// Package bucket simulates an object store that processes reach, each over a line of its own. It is the simulated store
// of all tests and benchmarks, and of storetest.Distant. In a bubble of testing/synctest its delays take no real time.
//
//	process ── Connection ── Line: round trip, stragglers, bandwidth ──► Bucket: counts ──► memory, or any store
//
// A connection makes the requests that module cloud would: one for every 1,000 files of a listing, one to open a file,
// one for at least 512 KiB of ReadAt, and one for each part of an upload.
package bucket

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Bucket holds the files, and counts the requests of all its connections. The zero Bucket is empty, and in memory.
type Bucket struct {
	setUp sync.Once
	files logstore.Store

	writes, reads           atomic.Int64
	bytesWritten, bytesRead atomic.Int64
}

// Over returns a bucket with the files of a store, which should answer at once.
func Over(files logstore.Store) *Bucket { return &Bucket{files: files} }

func (b *Bucket) store() logstore.Store {
	b.setUp.Do(func() {
		if b.files == nil {
			b.files = memstore.New()
		}
	})
	return b.files
}

// Requests returns how many requests were made at the price of a PUT, which includes listings, and at that of a GET.
// Deleting is free, as on S3.
func (b *Bucket) Requests() (writes, reads int64) { return b.writes.Load(), b.reads.Load() }

// Transferred returns how many bytes were written and read.
func (b *Bucket) Transferred() (written, read int64) {
	return b.bytesWritten.Load(), b.bytesRead.Load()
}

// Bytes returns how many bytes were written, and how many the files have now.
func (b *Bucket) Bytes() (written, held int64) {
	for _, e := range b.entries() {
		held += e.Size
	}
	return b.bytesWritten.Load(), held
}

// Drop deletes the files for which a function returns true, without a request.
func (b *Bucket) Drop(unused func(logstore.Entry) bool) {
	for _, e := range b.entries() {
		if unused(e) {
			_ = b.store().Delete(context.Background(), e.Name) // another process may have been faster
		}
	}
}

func (b *Bucket) entries() (all []logstore.Entry) {
	for e, err := range walk(context.Background(), b.store(), func(string) bool { return false }) {
		if err != nil {
			panic(err) // the test has chosen a store that can't be walked
		}
		all = append(all, e)
	}
	return all
}

// An Op is a kind of request. The values are those of storetest.Op.
type Op string

// The kinds of requests.
const (
	List        Op = "List"
	Get         Op = "Get"
	Open        Op = "Open"
	ReadAt      Op = "ReadAt"
	PutIfAbsent Op = "PutIfAbsent"
	Put         Op = "Put"
	Delete      Op = "Delete"
)

func (op Op) changes() bool { return op == PutIfAbsent || op == Put || op == Delete }

func (b *Bucket) count(op Op, bytes int64) {
	switch op {
	case List, PutIfAbsent, Put:
		b.writes.Add(1)
		b.bytesWritten.Add(bytes)
	case Get, Open, ReadAt:
		b.reads.Add(1)
		b.bytesRead.Add(bytes)
	}
}
