package hedge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// A buggy is a store, a file and an upload, in which one method panics.
type buggy struct {
	logstore.Store
	method string
	near   bool
}

func (b buggy) in(method string) error {
	if method == b.method {
		panic(logstore.ErrNotFound) // it must not count as a response
	}
	return nil
}

func (b buggy) number(method string) int {
	_ = b.in(method)
	return 1
}

func (b buggy) List(context.Context, string, string) entries {
	return func(yield func(logstore.Entry, error) bool) {
		for range portionEntries + 1 {
			if !yield(logstore.Entry{}, nil) {
				return
			}
		}
		_ = b.in("List")
	}
}

func (b buggy) Resolver() func(string) (string, error) {
	_ = b.in("Resolver")
	return func(string) (string, error) { return "", b.in("resolve") }
}

func (b buggy) Put(context.Context, string, []byte) error               { return b.in("Put") }
func (b buggy) PutIfAbsent(context.Context, string, []byte) error       { return b.in("PutIfAbsent") }
func (b buggy) Delete(context.Context, string) error                    { return b.in("Delete") }
func (b buggy) Open(context.Context, string) (logstore.File, error)     { return b, b.in("Open") }
func (b buggy) Create(context.Context, string) (logstore.Upload, error) { return b, b.in("Create") }

func (b buggy) Near() bool                        { return b.near }
func (b buggy) Entry() logstore.Entry             { return logstore.Entry{} }
func (b buggy) Size() int64                       { return int64(b.number("Size")) }
func (b buggy) ReadAt([]byte, int64) (int, error) { return 0, b.in("ReadAt") }
func (b buggy) Close() error                      { return b.in("Close") }

type tenantKey struct{}

func (b buggy) ReadAtContext(ctx context.Context, _ []byte, _ int64) (int, error) {
	if ctx.Value(tenantKey{}) == nil {
		return 0, errors.New("no tenant")
	}
	return 0, b.in("ReadAtContext")
}

func (b buggy) Write(p []byte) (int, error) { return len(p), b.in("Write") }
func (b buggy) Commit() error               { return b.in("Commit") }
func (b buggy) Discard()                    {}
func (b buggy) Abort() error                { return nil }
func (b buggy) Held() int                   { return b.number("Held") }
func (b buggy) FirstPartBytes() int         { return b.number("FirstPartBytes") }
func (b buggy) Limit(int64)                 { _ = b.in("Limit") }
func (b buggy) Unconditional()              { _ = b.in("Unconditional") }

// useAll calls each method of a guarded buggy.
func useAll(ctx context.Context, s logstore.Store) error {
	errs := []error{s.Put(ctx, "f", nil), s.PutIfAbsent(ctx, "f", nil), s.Delete(ctx, "f"), s.(io.Closer).Close()}
	note := func(_ any, err error) { errs = append(errs, err) }
	for e, err := range s.List(ctx, "", "") {
		note(e, err)
	}
	note(storekind.ResolverOf(s)("f"))

	f, err := s.Open(ctx, "f")
	if err != nil {
		return err
	}
	p := make([]byte, f.Size())
	note(f.ReadAt(p, 0))
	note(f.(logstore.ContextReaderAt).ReadAtContext(host.NoCaller, p, 0))
	note(nil, f.Close())

	u, err := s.(logstore.Creator).Create(ctx, "f")
	if err != nil {
		return err
	}
	u.(storekind.PartUpload).Limit(1)
	u.(storekind.PartUpload).Unconditional()
	note(u.Write([]byte("two parts")))
	note(nil, u.Commit())
	return errors.Join(errs...)
}

// Invariants 3 and 8.
func TestPanicIsAnErrorWithItsStack(t *testing.T) {
	ctx := context.WithValue(t.Context(), tenantKey{}, true)
	for unknown, methods := range map[bool]string{
		true: "Put PutIfAbsent Delete Commit",
		false: `List Resolver resolve Open Size ReadAt ReadAtContext Close
			Create Write Held FirstPartBytes Limit Unconditional`,
	} {
		for method := range strings.FieldsSeq(methods) {
			for _, near := range []bool{false, true} {
				err := useAll(ctx, Store(buggy{method: method, near: near}))
				hasStack := strings.Contains(fmt.Sprint(err), "buggy.in")
				if !hasStack || isResponse(err) || errors.Is(err, logstore.ErrOutcomeUnknown) != unknown {
					t.Errorf("%s, near %t: %v", method, near, err)
				}
			}
		}
	}
}
