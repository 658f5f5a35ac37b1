package costs

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// A line describes the way to a remote store.
type line struct {
	trip    time.Duration
	perByte time.Duration // all responses share this bandwidth; 0 means no limit
	early   bool          // files implement logstore.EarlyReader
}

// A remote store delays the ranged reads of a store, and records them. Opening a file and reading its tail are free.
type remote struct {
	logstore.Store
	line

	mu        sync.Mutex
	busyUntil time.Time
	responses map[string][]span // by file
}

// takeResponses returns the responses since the last call.
func (s *remote) takeResponses() map[string][]span {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busyUntil = time.Time{} // a canceled hedge no longer uses the line
	responses := s.responses
	s.responses = map[string][]span{}
	return responses
}

func (s *remote) Open(ctx context.Context, name string) (logstore.File, error) {
	f, _, err := s.OpenTail(ctx, name, 0)
	return f, err
}

func (s *remote) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	local, err := s.Store.Open(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	tail := make([]byte, min(n, local.Size()))
	if _, err := local.ReadAt(tail, local.Size()-int64(len(tail))); err != nil { // an early open may be canceled
		local.Close()
		return nil, nil, err
	}
	f := &remoteFile{File: local, store: s, name: name}
	if s.early {
		return earlyFile{f}, tail, nil
	}
	return f, tail, nil
}

// send records a response, and returns how long it takes to pass the line.
func (s *remote) send(name string, response span) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responses[name] = append(s.responses[name], response)
	wait := max(0, time.Until(s.busyUntil)) + time.Duration(response.bytes())*s.perByte
	s.busyUntil = time.Now().Add(wait)
	return wait
}

type remoteFile struct {
	logstore.File
	store *remote
	name  string
}

func (f *remoteFile) ReadAt(p []byte, offset int64) (int, error) {
	return f.ReadAtContext(context.Background(), p, offset)
}

func (f *remoteFile) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	if err := sleep(ctx, f.store.trip); err != nil {
		return 0, err
	}
	return f.receive(ctx, p, offset)
}

func (f *remoteFile) receive(ctx context.Context, p []byte, offset int64) (int, error) {
	wait := f.store.send(f.name, span{offset, offset + int64(len(p))})
	if err := sleep(ctx, wait); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}

type earlyFile struct{ *remoteFile }

// ReadEarly sends no bytes until there is memory for them. So a response that the reader drops costs only time.
func (f earlyFile) ReadEarly(ctx context.Context, offset, _ int64, memory func() ([]byte, error)) error {
	if err := sleep(ctx, f.store.trip); err != nil {
		return err
	}
	p, err := memory()
	if err != nil {
		return err
	}
	_, err = f.receive(ctx, p, offset)
	return err
}

func sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
