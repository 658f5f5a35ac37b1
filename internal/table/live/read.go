package live

import (
	"context"
	"sync"
)

// A ReadFunc reads a version. Its context ends with the call, or when the version turns out to be old. In that case
// discard is called, unless it is nil.
type ReadFunc func(context.Context, Version) (discard func(), err error)

// Read is [Table.Do] for work that never commits, and so always needs a poll of the log. It polls while read works on
// the version that is known, which saves a round trip. If there is a newer version, it calls read again. It returns
// only after the poll, so a caller that passes on nothing before then gives no answer from an old version.
func (s *State) Read(ctx context.Context, read ReadFunc) error {
	c := &Call{table: s.table}
	known := s.Known()
	c.BeginAt(known.Number, known.Metadata)
	early, cancel := context.WithCancel(ctx)
	defer cancel()
	var current bool
	var failed error
	var polling sync.WaitGroup
	polling.Go(func() {
		current, failed = c.Confirm(ctx)
		if !current {
			cancel()
		}
	})
	discard, err := read(early, known)
	polling.Wait()
	if current {
		return err
	}
	if discard != nil {
		discard()
	}
	if failed != nil {
		return failed
	}
	newest := s.Known()
	newest.Env = known.Env
	_, err = read(ctx, newest)
	return err
}
