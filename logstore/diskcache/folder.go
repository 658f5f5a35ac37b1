package diskcache

import (
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A folder holds segments (segment.go) and notes (note.go). The time of change of each shows when it was last used.
type folder struct {
	path      string // absolute
	root      atomic.Pointer[os.Root]
	limit     int64        // bytes
	shrinking sync.Mutex   // held while a shrink runs
	logger    *slog.Logger // may be nil
	warned    atomic.Bool

	opening sync.Mutex // held while root is replaced; protects closed
	closed  bool
}

// open creates the folder if it is missing, and opens it in place of old, unless another goroutine has done so.
func (f *folder) open(old *os.Root) error {
	f.opening.Lock()
	defer f.opening.Unlock()
	if f.closed || f.root.Load() != old {
		return nil
	}
	if err := os.MkdirAll(f.path, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(f.path)
	if err != nil {
		return err
	}
	f.root.Store(root)
	if old != nil {
		old.Close() // its users miss blocks that are gone anyway
	}
	return nil
}

// extension ends the names of all files that a shrink may delete.
const extension = ".blocks"

// use opens a file of the folder for reading, and renews its time of use.
func (f *folder) use(name string) (*os.File, error) {
	file, err := f.root.Load().OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the flag spares os four system calls
	if err != nil {
		return nil, err
	}
	if info, err := file.Stat(); err == nil && time.Since(info.ModTime()) > touchAfter {
		now := time.Now()
		_ = f.root.Load().Chtimes(name, now, now)
	}
	return file, nil
}
