package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/deltaskip/deltaskip/logstore"
)

// A backend sends the requests to one vendor's store. Names are keys of the bucket. Errors are the vendor's errors, and
// wrap one of logstore's errors if it applies.
type backend interface {
	// list calls yield for each object whose key begins with prefix and doesn't contain delimiter after it. An empty
	// delimiter lists all subfolders. It does so in ascending order, until yield returns false. startAfter is a key or
	// empty. list may omit the object startAfter and all objects before it.
	list(ctx context.Context, prefix, delimiter, startAfter string, yield func(logstore.Entry) bool) error
	stat(ctx context.Context, key string) (logstore.Entry, error)
	// tail returns the last n bytes of an object, or all of a smaller one. It returns no bytes if that takes more than one
	// round trip.
	tail(ctx context.Context, key string, n int64) ([]byte, logstore.Entry, error)
	// read returns n bytes starting at offset, or fewer at the object's end. If n is negative, it returns everything
	// from offset on. It fails if etag is set and differs from the object's ETag.
	read(ctx context.Context, key string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error)
	// readsEarly reports whether unread responses wait in their connections. With HTTP/2 they are put on the heap instead.
	readsEarly() bool
	put(ctx context.Context, key string, data []byte, ifAbsent bool) error
	// begin starts to write an object in parts.
	begin(ctx context.Context, key string) (parts, error)
	delete(ctx context.Context, key string) error
}

// errBusy reports that the server rejected a write because it was processing another request for the same key. The
// caller should repeat the write.
var errBusy = errors.New("another write of the same name is in progress")

// errLater reports a temporary failure of a request that changes nothing. The caller may repeat the request.
var errLater = errors.New("the server cannot answer now")

// final returns err, but as an error after which the request isn't repeated.
func final(err error) error {
	if errors.Is(err, errLater) {
		return errors.New(err.Error())
	}
	return err
}

// objects implements [logstore.Store] for the folder of a table.
type objects struct {
	backend
	prefix string // prefix of keys; empty or ends with a slash
}

// relative makes an entry's name relative to the table's root, and converts its time to UTC so that entries are
// comparable.
func (s *objects) relative(e logstore.Entry) logstore.Entry {
	e.Name, e.ModTime = strings.TrimPrefix(e.Name, s.prefix), e.ModTime.UTC()
	return e
}

// ready returns an error if a request for name must not be sent.
func ready(ctx context.Context, name string) error {
	if err := logstore.CheckName(name); err != nil {
		return err
	}
	return ctx.Err()
}

// List implements [logstore.Store].
func (s *objects) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		if err := ready(ctx, dir); err != nil {
			yield(logstore.Entry{}, err)
			return
		}
		last := startAfter
		stopped := false
		var disorder error
		var begin string // startAfter of the current request
		each := func(e logstore.Entry) bool {
			if disorder = checkListed(e, s.prefix+dir+"/"); disorder != nil {
				return false
			}
			base := e.Name[len(s.prefix+dir+"/"):]
			if e = s.relative(e); e.Name <= begin || base == "" || logstore.CheckName(base) != nil || strings.Contains(base, "/") {
				return true // some stores list the folder's own empty object; names that CheckName rejects are never files of a table
			}
			if e.Name <= last {
				disorder = fmt.Errorf("cloud: the store lists %q after %q", e.Name, last)
				return false
			}
			last = e.Name
			stopped = !yield(e, nil)
			return !stopped
		}
		_, err := again(ctx, func() (struct{}, error) {
			begin = last
			after := ""
			if begin != "" {
				after = s.prefix + begin
			}
			err := s.list(ctx, s.prefix+dir+"/", "/", after, each)
			if stopped || disorder != nil { // errors after the end of the listing don't matter
				err = nil
			}
			return struct{}{}, err
		})
		if err = errors.Join(disorder, err); err != nil && !stopped {
			yield(logstore.Entry{}, fmt.Errorf("cloud: listing %s: %w", dir, err))
		}
	}
}

// checkListed returns an error if an entry can't be from a listing of the keys that begin with prefix.
func checkListed(e logstore.Entry, prefix string) error {
	if !strings.HasPrefix(e.Name, prefix) || e.Size < 0 {
		return fmt.Errorf("cloud: the store lists %q of %d bytes in %q", e.Name, e.Size, prefix)
	}
	return nil
}

// Get implements [logstore.Store].
func (s *objects) Get(ctx context.Context, name string, limit int64) (data []byte, e logstore.Entry, err error) {
	if err := ready(ctx, name); err != nil {
		return nil, e, err
	}
	err = s.readFull(ctx, s.prefix+name, 0, -1, "", func(object logstore.Entry) ([]byte, error) {
		e = s.relative(object)
		if e.Size > limit {
			return nil, fmt.Errorf("%d bytes exceed the limit of %d: %w", e.Size, limit, logstore.ErrTooLarge)
		}
		data = make([]byte, e.Size)
		return data, nil
	})
	switch {
	case errors.Is(err, logstore.ErrTooLarge):
		return nil, e, fmt.Errorf("cloud: %s: %w", name, err)
	case err != nil:
		return nil, logstore.Entry{}, fmt.Errorf("cloud: %s: %w", name, err)
	}
	return data, e, nil
}

// readFull reads n bytes of an object starting at offset, or everything from offset on if n is negative. room allocates
// the memory for them. readFull repeats the request if the response breaks off or stalls, because the vendors' clients
// don't. Reading a log of a thousand commits nearly always meets such a failure. If etag is set, the next request only asks
// for the missing bytes.
func (s *objects) readFull(ctx context.Context, key string, offset, n int64, etag string, room func(logstore.Entry) ([]byte, error)) error {
	have, patience := int64(0), firstPatience
	_, err := again(ctx, func() (struct{}, error) {
		if etag == "" {
			have = 0
		}
		defer func() { patience *= 2 }()
		return struct{}{}, whileMoving(ctx, patience, func(ctx context.Context, moves func()) error {
			rest := n
			if n >= 0 {
				rest -= have
			}
			body, e, err := s.read(ctx, key, offset+have, rest, etag)
			if err != nil {
				return err
			}
			defer body.Close()
			moves()
			dst, err := room(e)
			if err != nil {
				return err
			}
			for have < int64(len(dst)) {
				got, err := body.Read(dst[have:])
				have += int64(got)
				if moves(); err != nil && have < int64(len(dst)) {
					return fmt.Errorf("%w: %w", errLater, unexpected(err))
				}
			}
			return nil
		})
	})
	return err
}

// firstPatience is how long a response may send nothing before the request is repeated.
const firstPatience = 5 * time.Second

var errStalled = fmt.Errorf("%w: the response has stalled", errLater)

// whileMoving calls request, which calls moves when data arrives. If no data arrives for as long as patience, it cancels the
// request.
func whileMoving(ctx context.Context, patience time.Duration, request func(ctx context.Context, moves func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(patience, func() { cancel(errStalled) })
	defer timer.Stop()
	err := request(ctx, func() { timer.Reset(patience) })
	if err != nil && context.Cause(ctx) == errStalled {
		return errStalled
	}
	return err
}

// unexpected returns the error for a response that ends early.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// readTail reads a response with the last n bytes of the object e.
func readTail(body io.Reader, e logstore.Entry, n int64) ([]byte, logstore.Entry, error) {
	tail := make([]byte, min(n, e.Size))
	if _, err := io.ReadFull(body, tail); err != nil {
		return nil, e, fmt.Errorf("%w: %w", errLater, unexpected(err))
	}
	return tail, e, nil
}

// again repeats a request that changes nothing, up to 5 times, as long as it fails with errLater.
func again[T any](ctx context.Context, request func() (T, error)) (T, error) {
	return while(ctx, errLater, 20*time.Millisecond, 5, request)
}

// while sends a request up to tries times, as long as it fails with an error that matches passing. The first wait takes
// about as long as first, later waits take longer.
func while[T any](ctx context.Context, passing error, first time.Duration, tries uint, request func() (T, error)) (T, error) {
	wait := backoff.NewExponentialBackOff()
	wait.InitialInterval, wait.MaxInterval = first, time.Second
	return backoff.Retry(ctx, func() (T, error) {
		got, err := request()
		if err != nil && !errors.Is(err, passing) {
			err = backoff.Permanent(err)
		}
		return got, err
	}, backoff.WithBackOff(wait), backoff.WithMaxTries(tries))
}

// Open implements [logstore.Store].
func (s *objects) Open(ctx context.Context, name string) (logstore.File, error) {
	if err := ready(ctx, name); err != nil {
		return nil, err
	}
	e, err := again(ctx, func() (logstore.Entry, error) { return s.stat(ctx, s.prefix+name) })
	if err != nil {
		return nil, fmt.Errorf("cloud: %s: %w", name, err)
	}
	f := &file{ctx: ctx, objects: s, entry: s.relative(e)}
	return f.public(), nil
}

// OpenTail implements [logstore.TailOpener].
func (s *objects) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	if err := ready(ctx, name); err != nil {
		return nil, nil, err
	}
	var tail []byte
	e, err := again(ctx, func() (e logstore.Entry, err error) {
		tail, e, err = s.tail(ctx, s.prefix+name, n)
		return e, err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("cloud: %s: %w", name, err)
	}
	f := &file{ctx: ctx, objects: s, entry: s.relative(e)}
	if missing := min(n, e.Size) - int64(len(tail)); missing > 0 {
		tail = make([]byte, missing)
		if _, err := f.ReadAtContext(ctx, tail, e.Size-missing); err != nil {
			return nil, nil, err
		}
	}
	return f.public(), tail, nil
}

// PutIfAbsent implements [logstore.Store].
func (s *objects) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.write(ctx, name, data, true)
}

// Put implements [logstore.Store].
func (s *objects) Put(ctx context.Context, name string, data []byte) error {
	return s.write(ctx, name, data, false)
}

func (s *objects) write(ctx context.Context, name string, data []byte, ifAbsent bool) error {
	return s.send(ctx, name, func() error { return s.put(ctx, s.prefix+name, data, ifAbsent) })
}

// send calls put to write an object. It does so again if the server rejected the write because it was busy with the same name.
func (s *objects) send(ctx context.Context, name string, put func() error) error {
	if err := ready(ctx, name); err != nil {
		return err
	}
	_, err := while(ctx, errBusy, 50*time.Millisecond, 10, func() (struct{}, error) { return struct{}{}, put() })
	if err != nil {
		return fmt.Errorf("cloud: writing %s: %w", name, err)
	}
	return nil
}

// Delete implements [logstore.Store].
func (s *objects) Delete(ctx context.Context, name string) error {
	if err := ready(ctx, name); err != nil {
		return err
	}
	if err := s.delete(ctx, s.prefix+name); err != nil {
		return fmt.Errorf("cloud: deleting %s: %w", name, err)
	}
	return nil
}
