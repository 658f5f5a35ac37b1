package logstore

import (
	"context"
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// createUnnamed writes an unnamed file, calls written with it, and links it to base in folder dir, so that a killed
// process leaves nothing behind. If the file system or the machine doesn't support this, it returns
// errors.ErrUnsupported and has had no effect.
func createUnnamed(
	ctx context.Context, root *os.Root, dir, base string, data []byte, written func(*os.File) error,
) error {
	f, err := root.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o666)
	if err != nil {
		return errors.ErrUnsupported // whatever the cause, the temporary file either works or fails with the same error
	}
	defer f.Close()
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), written(f), ctx.Err()); err != nil {
		return err
	}
	folder, err := root.Open(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	self := "/proc/self/fd/" + strconv.Itoa(int(f.Fd()))
	err = unix.Linkat(unix.AT_FDCWD, self, int(folder.Fd()), base, unix.AT_SYMLINK_FOLLOW)
	for _, refused := range []error{unix.ENOENT, unix.EXDEV, unix.EPERM, unix.ENOSYS, unix.ENOTSUP} {
		if errors.Is(err, refused) {
			return errors.ErrUnsupported // no /proc, or no hard links: the temporary file will show which
		}
	}
	return published(err)
}
