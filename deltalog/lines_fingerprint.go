package deltalog

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/deltaskip/deltaskip/logstore"
)

// A fingerprint identifies the text that a replay has read from a commit. A replay keeps only line numbers, which would
// select arbitrary lines from the commit of a recreated table.
type fingerprint struct {
	entry logstore.Entry
	sum   uint32
}

// take fills the fingerprint while the commit is being read.
func (f *fingerprint) take(o *openCommit) {
	f.entry = o.entry
	o.reader = io.TeeReader(o.reader, f)
}

// Write adds text to the sum.
func (f *fingerprint) Write(text []byte) (int, error) {
	f.sum = crc32.Update(f.sum, crc32.IEEETable, text)
	return len(text), nil
}

// check returns an error if a commit has another text. The commit's reader stays at the start.
func (f *fingerprint) check(o *openCommit) error {
	if sameFile(o.entry, f.entry) {
		return nil
	}
	// The entry also changes if the table is copied, or if a catalog publishes the commit.
	var text io.Reader = bytes.NewReader(o.text)
	if o.file != nil {
		text = logstore.NewReader(o.file)
	}
	var now fingerprint
	if _, err := io.Copy(&now, text); err != nil {
		return fmt.Errorf("deltalog: %s: %w", o.name, err)
	}
	if now.sum != f.sum {
		return fmt.Errorf("deltalog: %s has changed, so take a new snapshot: %w", o.name, ErrReplaced)
	}
	return nil
}
