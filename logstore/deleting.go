package logstore

import (
	"errors"
	"io/fs"
	"runtime"
	"time"
)

// longestDeletionPause ends the doubling pauses of pastDeletion, after about half a second in all.
const longestDeletionPause = 256 * time.Millisecond

// pastDeletion makes a call on a file that another writer may be deleting. Windows denies access to such a file until
// the deletion is complete, and only then reports it as missing. So there, a denied call is repeated for a moment.
func pastDeletion[T any](call func() (T, error)) (T, error) {
	for pause := time.Millisecond; ; pause *= 2 {
		got, err := call()
		if runtime.GOOS != "windows" || !errors.Is(err, fs.ErrPermission) || pause > longestDeletionPause {
			return got, err
		}
		time.Sleep(pause)
	}
}
