package conflict

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"reflect"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/smallfile"
	"github.com/deltaskip/deltaskip/logstore"
)

// A File is a file that Engine.Open has opened, such as an [os.File] or a [bytes.Reader]. If it has a method Close, the
// engine calls it. Seek only serves to find the size.
type File interface {
	io.ReaderAt
	io.Seeker
}

// OpenFrom returns an Engine.Open that opens the files of a table's store. If the store is remote, a check that needs
// many files opens them concurrently, unless you wrap the result in a function of your own.
func OpenFrom(store logstore.Store) func(ctx context.Context, name string) (File, error) {
	return storeOpener{store}.open
}

type storeOpener struct{ store logstore.Store }

func (o storeOpener) open(ctx context.Context, name string) (File, error) {
	f, err := smallfile.Open(ctx, o.store, name)
	if err != nil {
		return nil, err
	}
	return storedFile{io.NewSectionReader(f, 0, f.Size()), f, !logstore.IsLocal(o.store)}, nil
}

// isOpenFrom reports whether a function is a result of [OpenFrom]. These share their code, which no other function has.
func isOpenFrom(open func(ctx context.Context, name string) (File, error)) bool {
	return reflect.ValueOf(open).Pointer() == reflect.ValueOf(storeOpener{}.open).Pointer()
}

// A storedFile is a [logstore.File] as a File.
type storedFile struct {
	*io.SectionReader
	io.Closer
	remote bool
}

// openedFiles presents Engine.Open as the store of a table's data files. Checks only call its method Open.
type openedFiles struct {
	open    func(ctx context.Context, name string) (File, error)
	failure atomic.Pointer[error] // the first one since takeFailure
}

// failed records an error of the caller's store, and returns it. ctx is the one with which the file was opened.
func (o *openedFiles) failed(ctx context.Context, err error) error {
	// A check cancels the reads that it no longer needs, and repeats those that failed ahead of it.
	if ctx.Err() == nil && ctx.Value(aheadKey{}) == nil {
		o.failure.CompareAndSwap(nil, &err)
	}
	return err
}

// recoverTo treats a panic of the caller's store like its errors. Call it with defer.
func (o *openedFiles) recoverTo(ctx context.Context, err *error) {
	if panicked := host.Recovered(recover()); panicked != nil {
		*err = o.failed(ctx, panicked)
	}
}

// takeFailure returns the first error of the caller's store since the last call, or nil.
func (o *openedFiles) takeFailure() error {
	if o.failure.Load() == nil { // all checks of the zero Engine share o, and shouldn't write to it
		return nil
	}
	return *o.failure.Swap(nil)
}

func (o *openedFiles) Open(ctx context.Context, name string) (_ logstore.File, err error) {
	if o.open == nil {
		return nil, fmt.Errorf("%s can't be read, because Engine.Open is nil", name)
	}
	if err := logstore.CheckName(name); err != nil { // the name comes from the log, and must not leave the table
		return nil, err
	}
	defer o.recoverTo(ctx, &err)
	f, err := o.open(ctx, name)
	if err != nil {
		return nil, o.failed(ctx, err)
	}
	if f == nil {
		return nil, fmt.Errorf("%s: Engine.Open returned neither a file nor an error", name)
	}
	opened := &openedFile{File: f, ctx: ctx, files: o, entry: logstore.Entry{Name: name}}
	if opened.entry.Size, err = f.Seek(0, io.SeekEnd); err != nil {
		return nil, errors.Join(o.failed(ctx, err), opened.Close())
	}
	return opened, nil
}

func (*openedFiles) List(context.Context, string, string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) { yield(logstore.Entry{}, errors.ErrUnsupported) }
}

func (*openedFiles) Get(context.Context, string, int64) ([]byte, logstore.Entry, error) {
	return nil, logstore.Entry{}, errors.ErrUnsupported
}

func (*openedFiles) PutIfAbsent(context.Context, string, []byte) error { return errors.ErrUnsupported }
func (*openedFiles) Put(context.Context, string, []byte) error         { return errors.ErrUnsupported }
func (*openedFiles) Delete(context.Context, string) error              { return errors.ErrUnsupported }

// An openedFile is a File as a [logstore.File].
type openedFile struct {
	File
	ctx   context.Context // of the call of Open
	files *openedFiles
	entry logstore.Entry
}

func (f *openedFile) ReadAt(p []byte, offset int64) (n int, err error) {
	defer f.files.recoverTo(f.ctx, &err)
	n, err = f.File.ReadAt(p, offset)
	if err != nil && offset+int64(n) < f.Size() { // even io.EOF is a failure before the end
		return n, f.files.failed(f.ctx, err)
	}
	return n, err
}

func (f *openedFile) Size() int64           { return f.entry.Size }
func (f *openedFile) Entry() logstore.Entry { return f.entry }

func (f *openedFile) Close() (err error) {
	defer host.Recover(&err)
	if closer, ok := f.File.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}
