package storetest

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

// Trip is how long a [DistantStore] takes to answer a request.
const Trip = 50 * time.Millisecond

// Distant wraps s to behave like an object store that is one [Trip] away. It records the requests, and makes each of
// them wait. Use it in a bubble of testing/synctest, where time passes only while all goroutines wait. Round trips are
// then exact, and requests in parallel take a single one.
//
// Requests are counted as those of module cloud: a listing takes one request for every 1,000 files, opening a file
// takes one, and reads of an open file share requests of at least 512 KiB. Like that module's stores, it has the
// optional methods for distant files: see [logstore.TailOpener], [logstore.Reopener], [logstore.ContextReaderAt] and
// [logstore.EarlyReader].
func Distant(s logstore.Store) *DistantStore {
	d := &DistantStore{store: s}
	d.far = bucket.Over(s).Connect(bucket.Line{Trip: Trip, Timing: bucket.Exact, Sent: d.record})
	return d
}

// A DistantStore counts requests and round trips. [Distant] creates it.
type DistantStore struct {
	store logstore.Store
	far   *bucket.Connection

	mu   sync.Mutex
	sent []Request
}

// Unwrap implements [logstore.Wrapper].
func (s *DistantStore) Unwrap() logstore.Store { return s.store }

// A Request is a request to a [DistantStore].
type Request struct {
	Op    Op
	Name  string // of the file, or the folder for a listing
	Bytes int64  // read or written; 0 for a listing
}

// Trips calls f, and returns how many round trips it took and which requests it sent. Other goroutines must not use the
// store in the meantime.
func (s *DistantStore) Trips(f func()) (trips int, sent []Request) {
	s.mu.Lock()
	s.sent = nil
	s.mu.Unlock()
	began := time.Now()
	f()
	trips = int(time.Since(began) / Trip)
	s.mu.Lock()
	defer s.mu.Unlock()
	return trips, slices.Clone(s.sent)
}

func (s *DistantStore) record(op bucket.Op, name string, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent = append(s.sent, Request{Op(op), name, bytes})
}

// List implements [logstore.Store].
func (s *DistantStore) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return s.far.List(ctx, dir, startAfter)
}

// Get implements [logstore.Store].
func (s *DistantStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	return s.far.Get(ctx, name, limit)
}

// Open implements [logstore.Store].
func (s *DistantStore) Open(ctx context.Context, name string) (logstore.File, error) {
	return s.far.Open(ctx, name)
}

// OpenTail implements [logstore.TailOpener].
func (s *DistantStore) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	return s.far.OpenTail(ctx, name, n)
}

// Reopen implements [logstore.Reopener].
func (s *DistantStore) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	return s.far.Reopen(ctx, e)
}

// PutIfAbsent implements [logstore.Store].
func (s *DistantStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.far.PutIfAbsent(ctx, name, data)
}

// Put implements [logstore.Store].
func (s *DistantStore) Put(ctx context.Context, name string, data []byte) error {
	return s.far.Put(ctx, name, data)
}

// Delete implements [logstore.Store].
func (s *DistantStore) Delete(ctx context.Context, name string) error { return s.far.Delete(ctx, name) }
