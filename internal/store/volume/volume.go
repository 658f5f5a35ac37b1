// Package volume recognizes a full disk.
package volume

import (
	"errors"
	"runtime"
	"syscall"
)

// IsFull reports whether a write has failed for lack of space, inodes or quota.
func IsFull(err error) bool {
	const windowsDiskFull = syscall.Errno(112) // ERROR_DISK_FULL
	if runtime.GOOS == "windows" && errors.Is(err, windowsDiskFull) {
		return true
	}
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
