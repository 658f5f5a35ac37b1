package rowfile

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"sync"

	"github.com/deltaskip/deltaskip/internal/store/tempfile"
)

// A spool copies a pipe to a temporary file, so that it can be read again. It copies only as far as it is read, so an
// error or a limit ends the command without waiting for the rest of the pipe.
type spool struct {
	pipe io.ReadCloser
	file *tempfile.File

	mu   sync.Mutex // is held while the pipe is copied
	size int64      // of the file
	err  error      // that ended the copying; io.EOF at the end of the pipe
}

// newSpool takes over a pipe. The caller closes the result.
func newSpool(pipe io.ReadCloser) (*spool, error) {
	file, err := tempfile.Create("")
	if err != nil {
		_ = pipe.Close() // it was not read
		return nil, explainCopy(err)
	}
	return &spool{pipe: pipe, file: file}, nil
}

func explainCopy(err error) error {
	if failed, ok := errors.AsType[*os.PathError](err); ok && failed.Op != "read" {
		return fmt.Errorf("copying it to a temporary file: %w; set TMPDIR to a writable directory with enough space",
			err)
	}
	return cutOff(err)
}

// copyUpTo copies until the file has the given size, or all of the pipe.
func (s *spool) copyUpTo(size int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil && s.size < size {
		n, err := io.CopyN(s.file, s.pipe, size-s.size)
		s.size += n
		s.err = explainCopy(err)
	}
	if s.err == io.EOF {
		return nil
	}
	return s.err
}

// copyAll copies the rest of the pipe.
func (s *spool) copyAll() error { return s.copyUpTo(math.MaxInt64) }

// ReadAt implements [io.ReaderAt].
func (s *spool) ReadAt(p []byte, at int64) (int, error) {
	if err := s.copyUpTo(at + int64(len(p))); err != nil {
		return 0, err
	}
	return s.file.ReadAt(p, at)
}

// close closes the pipe and deletes the file. s may be nil.
func (s *spool) close() {
	if s != nil {
		_ = s.pipe.Close() // it was only read
		_ = s.file.Close() // its contents are no longer needed
	}
}
